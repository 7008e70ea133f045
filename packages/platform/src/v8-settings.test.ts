import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { v8Settings } from "./v8-settings.ts";

const gib = 1024 ** 3;

test("the running Node knows each setting of V8 that a member changes", () => {
  const known = execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  const settings = v8Settings(gib, process.version, []);
  expect(settings).not.toEqual([]);
  for (const setting of settings) expect(known).toContain(`  ${setting.split("=")[0]} (`);
});

test("a member with little memory keeps the heap small, and the options of the operator stay", () => {
  expect(v8Settings(gib / 2, "v22.1.0", [])).toEqual([]);
  expect(v8Settings(gib / 2, "v24.1.0", [])).toEqual(["--scavenger-max-new-space-capacity-mb=4"]);
  expect(v8Settings(gib, "v20.19.0", ["--heap_growing_percent=30"])).toEqual(["--interrupt-budget=12000"]);
});
