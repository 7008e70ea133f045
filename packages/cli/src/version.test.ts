import { MemoryDisk } from "@quorate/base/testing";
import { expect, test } from "vitest";
import * as server from "@quorate/server";
import { runCtl } from "./ctl/main.ts";
import { FakeIo } from "./testing/fake-io.ts";
import { runUtl } from "./utl/main.ts";
import { etcdVersion, etcdVersionLine, quorateVersion, serverVersionText } from "./version.ts";

test("the command line tools have the same versions as the server", () => {
  expect(etcdVersion).toBe(server.etcdVersion);
  expect(etcdVersionLine).toBe(server.etcdVersionLine);
  expect(quorateVersion).toBe(server.quorateVersion);
});

test("quorate --version prints the server's text without loading the server", () => {
  for (const arch of ["x64", "arm64"]) {
    const text = server.versionText({ nodeVersion: "v20.19.0", platform: "linux", arch });
    expect(serverVersionText("v20.19.0", "linux", arch)).toBe(text);
  }
});

async function run(program: string, ...args: string[]) {
  const io = new FakeIo({});
  const code = await (program === "quoratectl" ? runCtl(args, io) : runUtl(args, io, new MemoryDisk()));
  return { code, out: io.output.toString(), err: io.errors };
}

test.each([
  ["quoratectl", "etcdctl"],
  ["quorateutl", "etcdutl"],
])("%s prints the lines of %s and then Quorate's version, for version and for --version", async (program, tool) => {
  const out = `${tool} version: ${etcdVersion}\nAPI version: ${etcdVersionLine}\nQuorate version: ${quorateVersion}\n`;
  for (const args of [["version"], ["--version"], ["-w", "simple", "--version"]])
    expect(await run(program, ...args)).toEqual({ code: 0, out, err: "" });
});

test("a command of quoratectl refuses --version, and does not print the version instead of running", async () => {
  expect(await run("quoratectl", "put", "k", "v", "--version")).toMatchObject({
    code: 1,
    err: expect.stringContaining("unknown flag: --version"),
  });
});

test.each(["quoratectl", "quorateutl"])("the help of %s shows Quorate's version after etcd's", async (program) => {
  expect((await run(program, "--help")).out).toContain(
    `\nVERSION:\n  ${etcdVersion}\n\nAPI VERSION:\n  ${etcdVersionLine}\n\nQUORATE VERSION:\n  ${quorateVersion}\n`,
  );
});
