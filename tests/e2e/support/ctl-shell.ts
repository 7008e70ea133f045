import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { ownBinary, runProgram, type Scope } from "../../support/index.ts";

/** Returns a user's shell in a new folder, with quoratectl in its path. */
export function ctlShell(scope: Scope, variables: Record<string, string>) {
  const cwd = scope.dir();
  const bin = scope.dir("bin");
  symlinkSync(ownBinary("quoratectl"), join(bin, "quoratectl"));
  const env = { PATH: `${bin}:${process.env["PATH"]}`, ...variables };
  const sh = async (script: string, code = 0, input = "") => {
    const result = await runProgram("bash", ["-e", "-o", "pipefail", "-c", script], {
      cwd,
      env,
      input,
      timeoutMs: 90_000,
    });
    expect(result.code, `${script}\n${result.stdout.slice(-2000)}${result.stderr}`).toBe(code);
    return result;
  };
  return { sh, write: (name: string, keys: object) => writeFileSync(join(cwd, name), JSON.stringify(keys)) };
}
