import { spawnSync } from "node:child_process";
import { scopes } from "@quorate/explore";
import { cleanEnvironment, repositoryRoot, scaled } from "../support/index.ts";

/** A large scope ends within an hour. */
export const timeout = scaled(5, 60) * 60_000;

export const scopesOfThisScale = scopes.filter(({ size }) => scaled(size === "small", true));

/** Runs `npm run explore`, and returns its exit code and its output. */
export function explore(...args: string[]): { status: number | null; output: string } {
  const command = ["--max-old-space-size=8192", "scripts/explore.mjs", ...args];
  const options = { cwd: repositoryRoot, env: cleanEnvironment(), encoding: "utf8", timeout } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, command, options);
  return { status, output: stdout + stderr };
}
