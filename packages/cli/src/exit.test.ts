import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { transformSync } from "esbuild";
import { expect, test } from "vitest";

const source = transformSync(readFileSync(new URL("exit.ts", import.meta.url)), { loader: "ts" }).code;

test.each([
  ["without handles ends by itself", 'process.once("beforeExit", () => console.log("ran"))'],
  [
    "with a handle ends too, after pending work",
    'setInterval(() => {}, 1000); setTimeout(() => console.log("ran"), 1)',
  ],
])("a process %s", (_what, work) => {
  const args = ["--input-type=module", "-e", `${source}; ${work}; endProcess(3)`];
  const ended = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 30_000 });
  expect(ended).toMatchObject({ status: 3, stdout: "ran\n" });
});
