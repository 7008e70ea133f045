import { MemoryDisk } from "@quorate/base/testing";
import { etcdVersion, etcdVersionLine, quorateVersion } from "@quorate/config/version";
import { expect, test } from "vitest";
import { runCtl } from "./ctl/main.ts";
import { FakeIo } from "./testing/fake-io.ts";
import { runUtl } from "./utl/main.ts";

async function run(program: string, ...args: string[]) {
  const io = new FakeIo({});
  const code = await (program === "quoratectl" ? runCtl(args, io) : runUtl(args, io, new MemoryDisk()));
  return { code, out: io.output.toString(), err: io.errors };
}

test.each([
  ["quoratectl", "etcdctl"],
  ["quorateutl", "etcdutl"],
])("%s prints the lines of %s and then Quorate's version, for version and for --version", async (program, tool) => {
  const out = `${tool} version: ${etcdVersion}\nAPI version: ${etcdVersionLine}\nQuorate version: ${quorateVersion}\nGit SHA: Not provided\n`;
  for (const args of [["version"], ["--version"], ["-w", "simple", "--version"]])
    expect(await run(program, ...args)).toEqual({ code: 0, out, err: "" });
});

test.each([
  ["comp", "compaction"],
  ["u list", "user list"],
  ["t", "txn"],
  ["auth e", "auth enable"],
  ["doc", "doctor"],
])("the abbreviation '%s' means %s, as for etcdctl if that has such a command", async (words, command) => {
  const { out } = await run("quoratectl", ...words.split(" "), "--help");
  expect(out).toContain(`NAME:\n  ${command} - `);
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
