/** The files for machines without Node, and their archive. */
import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { NodeBuild } from "./node-build.ts";
import { checksumLine, manifestOf, newStage } from "./support.ts";

export const commands: readonly string[] = ["quorate", "quoratectl", "quorateutl"];

/**
 * With `exec`, the started process is the member itself. Only a link to the launcher needs another program than the shell.
 *
 * The launcher tells the program about `nohup`, which Node hides. A shell cannot trap a signal that was ignored at its
 * start, so only then does the variable outlast the signal.
 *
 * @param lines may change `$lib`, the folder with Node and the bundles.
 */
export const launcherOf = (command: string, lines: string = ""): string => `#!/bin/sh
self=$0
if [ -L "$self" ]; then self=$(readlink -f "$self"); fi
case $self in */*) lib=\${self%/*}/../lib ;; *) lib=../lib ;; esac
export _QUORATE_NOHUP=$$
trap 'unset _QUORATE_NOHUP' HUP; kill -HUP $$; trap - HUP
${lines}exec "$lib/node" "$lib/bin/${command}.mjs" "$@"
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
  for (const command of commands) writeFileSync(join(folder, "bin", command), launcherOf(command), { mode: 0o755 });
}

/** Root unpacks files with their owners and modes. The builder's ID may belong to any user there. */
export function packFolder(stage: string, name: string, archive: string): void {
  execFileSync("chmod", ["-R", "go=rX", name], { cwd: stage });
  // The tar of macOS lacks --owner. By default, it also packs extended attributes, and a file ._NAME for each file with some.
  const isBsd = execFileSync("tar", ["--version"], { encoding: "utf8" }).startsWith("bsdtar");
  const flags = isBsd ? ["--uid=0", "--gid=0", "--no-xattrs"] : ["--owner=0", "--group=0"];
  const env = { ...process.env, COPYFILE_DISABLE: "1" };
  execFileSync("tar", [...flags, "--numeric-owner", "-czf", archive, name], { cwd: stage, env });
}

/** Writes the archive and its checksum into `folder`. Returns the path of the archive. */
export function writeArchive(root: string, node: NodeBuild, folder: string): string {
  const name = `quorate-${manifestOf(root).version}-${node.system}`;
  const stage = newStage();
  const archive = resolve(folder, `${name}.tar.gz`);
  fill(join(stage, name), root, node);
  mkdirSync(folder, { recursive: true });
  packFolder(stage, name, archive);
  writeFileSync(`${archive}.sha256`, checksumLine(archive));
  return archive;
}
