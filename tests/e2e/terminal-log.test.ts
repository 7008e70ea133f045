/** What `quorate start` prints in a terminal, which `script` of util-linux provides. */
import { join } from "node:path";
import { shellCommand } from "@quorate/api";
import { afterAll, describe, expect, test } from "vitest";
import { freePorts, ownBinary, realBinary, repositoryRoot, runProgram, Scope } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const script = process.platform === "linux" ? realBinary("script") : undefined;

async function machine() {
  const cwd = scope.dir("terminal");
  const [peerPort, clientPort] = await freePorts(2);
  const access = ["--peers", `127.0.0.1:${peerPort}`, "--cluster-key", "key.pem"];
  const clientUrl = `https://127.0.0.1:${clientPort}`;
  const args = ["start", "--name", "m1", "--data-dir", "m1", ...access, "--listen-client-urls", clientUrl];
  const env = { XDG_STATE_HOME: cwd, SHELL: "/bin/sh" };
  const inTerminal = (more: string[] = [], variables = {}) => {
    const command = shellCommand(
      process.execPath,
      join(repositoryRoot, "packages/cli/bin/quorate.mjs"),
      ...args,
      ...more,
    );
    const line = ["-qefc", `exec ${command}`, "/dev/null"];
    return scope.spawn({ name: "m1", command: script as string, args: line, cwd, env: { ...env, ...variables } });
  };
  /** Runs the last command in back quotes. */
  const follow = (output: string) => {
    const [name, ...words] = (output.split("`").at(-2) as string).split(" ");
    return runProgram(ownBinary(name as "quoratectl"), words, { cwd });
  };
  return { cwd, env, access, args, clientUrl, inTerminal, follow };
}

describe.skipIf(script === undefined)("quorate start", () => {
  test("in a terminal, the printed steps lead from a missing key file to a serving member", async () => {
    const { cwd, access, clientUrl, inTerminal, follow } = await machine();
    const failed = inTerminal();
    expect((await failed.waitForExit()).code).toBe(1);
    expect(failed.output).toMatch(/Error: failed to start\s+--cluster-key: key\.pem does not exist/);
    expect((await follow(failed.output)).code).toBe(0);

    const member = inTerminal();
    await member.waitForOutput(/This machine waits for its cluster\.[^]*`quorate init`/);
    for (const fact of [/Name +m1\r/, `${join(cwd, "m1")}\r`, clientUrl]) expect(member.output).toMatch(fact);
    expect((await runProgram(ownBinary("quorate"), ["init", ...access], { cwd })).code).toBe(0);
    await member.waitForOutput(/Serving clients at [^]*member status`/);
    expect(await follow(member.output.replace(/(?<=member status`)[^]*/, ""))).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("m1"),
    });
    expect(member.output).not.toMatch(/[{}]|etcd server|not recommended|share a port|default name/);
    await member.stop();
  });

  test.each([
    [["--log-format", "json"], {}],
    [[], { ETCD_LOG_LEVEL: "info" }],
  ])("in a terminal, the log is JSON with the flags %j and the variables %j", async (flags, variables) => {
    const failed = (await machine()).inTerminal(flags, variables);
    await failed.waitForExit();
    const entries = failed.output.trim().split("\r\n");
    expect(entries.map((line) => JSON.parse(line).msg)).toContain("starting an etcd server");
  });

  test("into a pipe, the log is JSON, and a missing key file is no failed discovery", async () => {
    const { cwd, env, args } = await machine();
    const { code, stderr } = await runProgram(ownBinary("quorate"), args, { cwd, env });
    const entries = stderr.trim().split("\n");
    expect([code, entries.map((line) => JSON.parse(line)).at(-1)]).toMatchObject([
      1,
      { level: "fatal", msg: "failed to start", error: expect.stringContaining("key.pem does not exist") },
    ]);
  });
});
