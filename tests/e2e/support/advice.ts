import { expect } from "vitest";
import { ownBinary, type Outcome, runProgram, type ServerMember, waitFor } from "../../support/index.ts";

/** Runs `quoratectl` with the words of `line` against one member. */
export const quoratectl = (at: ServerMember, line: string): Promise<Outcome> =>
  runProgram(ownBinary("quoratectl"), ["--endpoints", at.clientUrl, "--command-timeout=20s", ...line.split(" ")]);

/** Runs a command that must succeed, and returns its output. */
export async function accepted(at: ServerMember, line: string): Promise<string> {
  const { code, stdout, stderr } = await quoratectl(at, line);
  expect(code, `${line}\n${stderr}`).toBe(0);
  return stdout;
}

/** Runs a command that must fail with a text that matches `pattern`, and returns the text. */
export async function refused(at: ServerMember, line: string, pattern: RegExp): Promise<string> {
  const { code, stderr } = await quoratectl(at, line);
  expect(stderr, line).toMatch(pattern);
  expect(code).toBe(1);
  return stderr;
}

/** Pastes the first command `member VERB` of an advice into a shell. Returns its output. */
export async function follow(advice: string, verb: string): Promise<string> {
  const [, words] = new RegExp(`\`quoratectl( [^\`]*member ${verb}[^\`]*)\``).exec(advice) ?? [];
  if (words === undefined) throw new Error(`no command "member ${verb}" in: ${advice}`);
  const { code, stdout, stderr } = await runProgram("/bin/sh", ["-c", `"$0"${words}`, ownBinary("quoratectl")]);
  expect(code, `${words}\n${stderr}`).toBe(0);
  return stdout;
}

/** Waits for a line in the log of a member, and returns its fields. */
export function logged(member: ServerMember, message: string): Promise<Record<string, unknown>> {
  return waitFor(`${member.name} to log "${message}"`, () =>
    member.process.logLines().find(({ msg }) => msg === message),
  );
}
