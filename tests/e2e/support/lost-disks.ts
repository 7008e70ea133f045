import { cpSync, rmSync } from "node:fs";
import { expect } from "vitest";
import { ctl, ctlOk, type Scope, ServerCluster, type ServerMember, waitFor } from "../../support/index.ts";

export const quick = ["--heartbeat-interval=50", "--election-timeout=500"];

/** Starts three members, and writes the key `before`. */
export async function startThree(scope: Scope, flags: readonly string[] = []) {
  const cluster = await ServerCluster.start(scope, { program: "quorate", flags: [...quick, ...flags] });
  const [m1, m2, m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
  await put(m1, "before");
  for (const member of cluster.members) await expectKey(member, "before");
  return { cluster, m1, m2, m3 };
}

export const at = (member: ServerMember) => ({ endpoints: [member.clientUrl] });

/** Writes a key whose value is its name. An election may be running. */
export async function put(member: ServerMember, key: string): Promise<void> {
  const run = (...words: string[]): Promise<string> => ctlOk([...words, "--command-timeout=1s"], at(member));
  let attempts = 0;
  await waitFor(`${member.name} to write ${key}`, async () => {
    // An attempt that timed out may have been applied, and the tests count revisions.
    const isWritten = attempts++ > 0 && (await run("get", key)) !== "";
    return isWritten || (await run("put", key, key));
  });
}

export async function valueAt(member: ServerMember, key: string): Promise<string> {
  const read = async () => [await ctlOk(["get", key, "--print-value-only", "--command-timeout=1s"], at(member))];
  return (await waitFor(`${member.name} to read ${key}`, read)).join().trim();
}

export async function expectKey(member: ServerMember, key: string): Promise<void> {
  expect(await valueAt(member, key)).toBe(key);
}

/** Checks for three election timeouts that no member takes a write, or has had a leader. */
export async function expectNoLeader(...members: ServerMember[]): Promise<void> {
  const flags = ["--command-timeout=1500ms", "--dial-timeout=1500ms"];
  const outcomes = await Promise.all(members.map((member) => ctl(["put", "never", "1", ...flags], at(member))));
  for (const { code } of outcomes) expect(code).not.toBe(0);
  for (const member of members) expect(member.process.output).not.toContain("elected leader");
}

export const wipe = (member: ServerMember): void => rmSync(member.dataDir, { recursive: true });

/** Copies the data directory of a stopped member. Returns the function that puts a copy of this copy in its place. */
export function copyOf(member: ServerMember): (how?: "replaced" | "overwritten") => void {
  const copy = `${member.dataDir}.copy`;
  cpSync(member.dataDir, copy, { recursive: true, preserveTimestamps: true });
  return (how = "replaced") => {
    if (how === "replaced") wipe(member);
    cpSync(copy, member.dataDir, { recursive: true, preserveTimestamps: true });
  };
}

/** Waits until a member has stopped by itself. Returns its last words. */
export async function stopsWith(member: ServerMember, code: number): Promise<string> {
  expect((await member.process.waitForExit()).code, member.process.tail()).toBe(code);
  return String(member.process.logLines().findLast(({ level }) => level === "fatal")?.["error"]);
}

export async function memberIds(member: ServerMember): Promise<string[]> {
  const lines = (await ctlOk(["member", "list"], at(member))).trim().split("\n");
  return lines.map((line) => line.split(",", 1).join());
}
