/** `npm run dist` with the Node of another system. Each Node here has only the header of a program, so it cannot run. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, expect, test } from "vitest";
import { repositoryRoot, runProgram, Scope } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const program = join(scope.dir(), "archive.mjs");
const { version } = JSON.parse(readFileSync(join(repositoryRoot, "package.json"), "utf8"));

beforeAll(async () => {
  const entryPoints = [join(repositoryRoot, "scripts/packing/archive.ts")];
  await build({ entryPoints, outfile: program, bundle: true, platform: "node", format: "esm" });
});

/** The first bytes of the builds of nodejs.org. */
const headers = {
  "linux-arm64": Buffer.from("7f454c460201010300000000000000000200b700", "hex"),
  "linux-x64": Buffer.from("7f454c4602010103000000000000000002003e00", "hex"),
  "darwin-arm64": Buffer.from("cffaedfe0c000001000000000200000015000000", "hex"),
};

const versionHeader = (...numbers: number[]): string =>
  ["MAJOR", "MINOR", "PATCH"].map((part, at) => `#define NODE_${part}_VERSION ${numbers[at]}\n`).join("");

/** @param changes the content of some files. A file without content is left out. */
function unpackedNode(changes: Record<string, string | Buffer | undefined>): string {
  const folder = join(scope.dir(), "a node");
  const files = {
    "bin/node": headers["linux-arm64"],
    LICENSE: "the licence of that Node",
    "include/node/config.gypi": '{ "variables": { "node_shared": "false", "node_shared_zlib": "false" } }',
    "include/node/node_version.h": versionHeader(26, 16, 0),
    ...changes,
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    if (content !== undefined) writeFileSync(join(folder, name), content);
  }
  return folder;
}

const dist = (...args: string[]) => runProgram(process.execPath, [program, repositoryRoot, ...args]);

test.each(Object.entries(headers))(
  "the archive with a Node for %s has that name, Node and licence",
  async (system, header) => {
    const out = scope.dir();
    const { code, stdout, stderr } = await dist("--node", unpackedNode({ "bin/node": header }), out);
    expect([code, stderr]).toEqual([0, "It contains Node v26.16.0.\n"]);
    expect(basename(stdout.trim())).toBe(`quorate-${version}-${system}.tar.gz`);
    await runProgram("tar", ["-xzf", stdout.trim(), "-C", out, "--strip-components=1"]);
    expect(readFileSync(join(out, "lib/node"))).toEqual(header);
    expect(statSync(join(out, "lib/node")).mode & 0o111).not.toBe(0);
    expect(readFileSync(join(out, "licenses/NODE-LICENSE"), "utf8")).toBe("the licence of that Node");
  },
);

test.each([
  ["no program", { "bin/node": undefined }, "has no bin/node"],
  ["a script as its program", { "bin/node": "#!/bin/sh\n" }, "is no program for Linux or macOS"],
  ["no licence", { LICENSE: undefined }, "has no LICENSE file"],
  ["shared libraries", { "include/node/config.gypi": '{ "node_shared_zlib": "true" }' }, "(node_shared_zlib)"],
  ["no version", { "include/node/node_version.h": "" }, "names no version"],
  ["an old version", { "include/node/node_version.h": versionHeader(26, 14, 1) }, "is Node 26.14.1, but Quorate needs"],
])("a Node with %s is refused, and no archive is written", async (_, changes, message) => {
  const out = scope.dir();
  expect(await dist("--node", unpackedNode(changes), out)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(message),
  });
  expect(readdirSync(out)).toEqual([]);
});

test.each(["--node", "--node=", "--nod=x", "a b"])("npm run dist -- %s prints the usage", async (line) => {
  expect(await dist(...line.split(" "))).toMatchObject({ code: 1, stderr: expect.stringMatching(/^usage: /) });
});
