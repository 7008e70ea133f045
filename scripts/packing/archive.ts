/**
 * Writes the archive for machines without Node, and its checksum. Arguments: the root of the repository, and the folder
 * for both files.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";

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

function nodeLicence(node: string): string {
  const advice = "Run this command with a Node from nodejs.org.";
  const shared = Object.entries(process.config.variables).find(
    ([name, value]) => name.startsWith("node_shared") && String(value) === "true",
  );
  if (shared !== undefined) fail(`${node} needs libraries of this machine (${shared[0]}). ${advice}`);
  const places = ["../LICENSE", "../share/doc/nodejs/LICENSE", "../share/doc/node/LICENSE"];
  return (
    places.map((path) => join(dirname(node), path)).find(existsSync) ?? fail(`${node} has no LICENSE file. ${advice}`)
  );
}

function fill(folder: string, root: string): void {
  const node = realpathSync(process.execPath);
  const copy = (from: string, to: string = from): void =>
    cpSync(resolve(root, from), join(folder, to), {
      recursive: true,
      filter: (path) => !/(\.map|\/\.cache)$/.test(path),
    });
  copy(nodeLicence(node), "licenses/NODE-LICENSE");
  copy("packages/cli/dist/THIRD-PARTY-LICENSES.txt", "licenses/THIRD-PARTY-LICENSES.txt");
  copy(node, "lib/node");
  for (const part of ["bin", "dist"]) copy(`packages/cli/${part}`, `lib/${part}`);
  for (const path of ["LICENSE", "NOTICE", "README.md", "docs", "deploy"]) copy(path);
  mkdirSync(join(folder, "bin"));
  for (const command of ["quorate", "quoratectl", "quorateutl"])
    writeFileSync(join(folder, "bin", command), launcherOf(command), { mode: 0o755 });
}

const [root = ".", typed = join(root, "dist"), ...more] = process.argv.slice(2);
if (more.length > 0 || typed.startsWith("-")) fail("usage: npm run dist [-- FOLDER]");
if (process.platform === "win32") fail("The launchers of the archive need a POSIX shell. On Windows, use npm pack.");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { version: string };
const name = `quorate-${version}-${process.platform}-${process.arch}`;
const stage = mkdtempSync(join(tmpdir(), "quorate-dist-"));
const archive = resolve(typed, `${name}.tar.gz`);
process.once("exit", () => rmSync(stage, { recursive: true, force: true }));
fill(join(stage, name), root);
mkdirSync(dirname(archive), { recursive: true });
// Root unpacks files with their owners and modes. The builder's ID may belong to any user there.
execFileSync("chmod", ["-R", "go=rX", name], { cwd: stage });
execFileSync("tar", ["--owner=0", "--group=0", "--numeric-owner", "-czf", archive, name], { cwd: stage });
writeFileSync(
  `${archive}.sha256`,
  `${createHash("sha256").update(readFileSync(archive)).digest("hex")}  ${name}.tar.gz\n`,
);
console.log(archive);
console.error(
  `It contains Node ${process.version}.${Number.parseInt(process.versions.node, 10) < 24 ? " Node 24 needs less CPU after a start." : ""}`,
);
