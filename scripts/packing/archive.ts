/**
 * Writes the archive for machines without Node, and its checksum. Arguments: the root of the repository, the folder for
 * both files, and `--node` with the folder of another Node than the running one.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { type NodeBuild, runningNode, unpackedNode, UnusableNodeError } from "./node-build.ts";

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

/** With `exec`, the started process is the member itself. Only a link to the launcher needs another program than the shell. */
const launcherOf = (command: string): string => `#!/bin/sh
self=$0
if [ -L "$self" ]; then self=$(readlink -f "$self"); fi
case $self in */*) lib=\${self%/*}/../lib ;; *) lib=../lib ;; esac
exec "$lib/node" "$lib/bin/${command}.mjs" "$@"
`;

function fill(folder: string, root: string, node: NodeBuild): void {
  const copy = (from: string, to: string = from): void =>
    cpSync(resolve(root, from), join(folder, to), {
      recursive: true,
      filter: (path) => !/(\.map|\/\.cache)$/.test(path),
    });
  copy(node.licence, "licenses/NODE-LICENSE");
  copy("packages/cli/dist/THIRD-PARTY-LICENSES.txt", "licenses/THIRD-PARTY-LICENSES.txt");
  copy(node.executable, "lib/node");
  // Some ways to unpack or copy a Node drop its mode.
  chmodSync(join(folder, "lib/node"), 0o755);
  for (const part of ["bin", "dist"]) copy(`packages/cli/${part}`, `lib/${part}`);
  for (const path of ["LICENSE", "NOTICE", "README.md", "CHANGELOG.md", "docs", "deploy"]) copy(path);
  mkdirSync(join(folder, "bin"));
  for (const command of ["quorate", "quoratectl", "quorateutl"])
    writeFileSync(join(folder, "bin", command), launcherOf(command), { mode: 0o755 });
}

const usage = "usage: npm run dist [-- [--node UNPACKED-NODE] [FOLDER]]";

function readArguments(): { root: string; folder: string; nodeFolder: string | undefined } {
  try {
    const { values, positionals } = parseArgs({ options: { node: { type: "string" } }, allowPositionals: true });
    const [root = ".", folder = join(root, "dist"), ...more] = positionals;
    return more.length > 0 || values.node === "" ? fail(usage) : { root, folder, nodeFolder: values.node };
  } catch {
    return fail(usage);
  }
}

/** @param range of `engines` in package.json, such as `>=20.19`. */
function chooseNode(folder: string | undefined, range: string): NodeBuild {
  try {
    const node = folder === undefined ? runningNode() : unpackedNode(folder);
    const oldest = range.replace(">=", "");
    if (node.version.localeCompare(oldest, "en", { numeric: true }) < 0)
      fail(`${node.executable} is Node ${node.version}, but Quorate needs ${oldest} or later.`);
    return node;
  } catch (error) {
    if (error instanceof UnusableNodeError) fail(error.message);
    throw error;
  }
}

/** Root unpacks files with their owners and modes. The builder's ID may belong to any user there. */
function pack(stage: string, name: string, archive: string): void {
  execFileSync("chmod", ["-R", "go=rX", name], { cwd: stage });
  // The tar of macOS lacks --owner. By default, it also packs extended attributes, and a file ._NAME for each file with some.
  const isBsd = execFileSync("tar", ["--version"], { encoding: "utf8" }).startsWith("bsdtar");
  const flags = isBsd ? ["--uid=0", "--gid=0", "--no-xattrs"] : ["--owner=0", "--group=0"];
  const env = { ...process.env, COPYFILE_DISABLE: "1" };
  execFileSync("tar", [...flags, "--numeric-owner", "-czf", archive, name], { cwd: stage, env });
}

const { root, folder, nodeFolder } = readArguments();
if (process.platform === "win32") fail("The launchers of the archive need a POSIX shell. On Windows, use npm pack.");
const { version, engines } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
  version: string;
  engines: { node: string };
};
const node = chooseNode(nodeFolder, engines.node);
const name = `quorate-${version}-${node.system}`;
const stage = mkdtempSync(join(tmpdir(), "quorate-dist-"));
const archive = resolve(folder, `${name}.tar.gz`);
process.once("exit", () => rmSync(stage, { recursive: true, force: true }));
fill(join(stage, name), root, node);
mkdirSync(dirname(archive), { recursive: true });
pack(stage, name, archive);
writeFileSync(
  `${archive}.sha256`,
  `${createHash("sha256").update(readFileSync(archive)).digest("hex")}  ${name}.tar.gz\n`,
);
console.log(archive);
console.error(
  `It contains Node v${node.version}.${Number.parseInt(node.version, 10) < 24 ? " Node 24 needs less CPU after a start." : ""}`,
);
