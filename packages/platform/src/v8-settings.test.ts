import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { runInOwnProcess } from "../../../tests/support/own-process.ts";
import { heapGrowthPercent, semiSpaceBound } from "./v8-settings.ts";

const mib = 1024 ** 2;
const gib = 1024 * mib;

test.each(["heap-growing-percent", "semi-space-growth-factor"])("the running Node knows V8's setting %s", (name) => {
  expect(execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" })).toContain(`  --${name} (`);
});

test.each([
  ["a small heap in a half empty process", 512, true, 250, 25, 200],
  ["a process near its limit", 512, true, 340, 25, 0],
  ["a large heap", 512, true, 200, 100, 0],
  ["unknown resident memory", 512, true, undefined, 1, 0],
  ["a large limit", 1024, true, 900, 100, 200],
  ["a large limit and a small heap", 1024, true, 900, 25, 500],
  ["a light load", 4096, false, 150, 25, 30],
  ["a light load and a large heap", 4096, false, 400, 200, 200],
])("the growth of the heap with %s", (_, limit, isBusy, resident, heap, percent) => {
  const facts = { limitBytes: limit * mib, isBusy, residentBytes: resident && resident * mib, heapBytes: heap * mib };
  expect(heapGrowthPercent(facts)).toBe(percent);
});

test.each([
  [gib / 2, true, 8 * mib],
  [4 * gib, true, Number.POSITIVE_INFINITY],
  [4 * gib, false, 4 * mib],
  [gib / 5, false, gib / 5 / 64],
])("with %d bytes, and busy: %s, a semi-space may have %s bytes", (limit, isBusy, bytes) => {
  expect(semiSpaceBound(limit, isBusy)).toBe(bytes);
});

test.each([
  ["stops growing at the bound", gib / 4, [], /^[1-4]$/],
  ["grows under a heavy load", 8 * gib, [], /^\d\d$/],
  ["follows the operator's option", gib / 4, ["--max-semi-space-size=16"], /^16$/],
])("the young generation of the running Node %s", (_, limitBytes, nodeOptions, mebibytes) => {
  const contents = `import { getHeapSpaceStatistics } from "node:v8";
    import { tuneV8 } from "./v8-settings.ts";
    tuneV8(${limitBytes});
    for (const kept = []; kept.length < 300; await new Promise(setImmediate)) kept.push(Array.from({ length: 5000 }, (_, i) => ({ i })));
    const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
    process.stdout.write(String(Math.round((space.space_used_size + space.space_available_size) / 2 ** 20)));`;
  expect(String(runInOwnProcess(contents, import.meta.dirname, nodeOptions))).toMatch(mebibytes);
});
