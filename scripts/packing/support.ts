/** What the programs for archives and releases share. */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";

export function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

/** Runs a program in `cwd`, and returns its output. If it fails, this process ends with its errors. */
export function outputOf(cwd: string, command: string, ...args: string[]): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, encoding: "utf8", timeout: 600_000 });
  return status === 0 ? stdout : fail(`${command} ${args.join(" ")} has failed:\n${error?.message ?? stderr}`);
}

export interface Manifest {
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly engines: { readonly node: string };
}

export const manifestOf = (root: string): Manifest =>
  JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Manifest;

/** Returns an empty folder, which is deleted when this process ends. */
export function newStage(): string {
  const stage = mkdtempSync(join(tmpdir(), "quorate-dist-"));
  process.once("exit", () => rmSync(stage, { recursive: true, force: true }));
  return stage;
}

export const sha256Of = (path: string): string => createHash("sha256").update(readFileSync(path)).digest("hex");

/** Returns the line of a file for `sha256sum -c`. */
export const checksumLine = (path: string): string => `${sha256Of(path)}  ${basename(path)}\n`;
