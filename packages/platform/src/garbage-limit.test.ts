import { expect, test } from "vitest";
import { runInOwnProcess } from "../../../tests/support/own-process.ts";
import { isCollectionDue } from "./garbage-limit.ts";
import { anonymousBytes, residentBytes } from "./process-facts.ts";

const mib = 2 ** 20;

test.each([
  ["more than 128 MiB left", 383, 80, 200, false],
  ["less left, and garbage within a 32nd of the limit", 384, 80, 16, false],
  ["more garbage than that", 384, 80, 17, true],
  ["a 32nd of the limit, although nothing is left", 600, 80, 16, false],
  ["more garbage than that, although nothing is left", 600, 80, 17, true],
  ["a heap that V8 marks in time, as under large puts alone", 500, 29, 200, false],
  ["a heap whose collection would take too long", 500, 193, 200, false],
])("a process with 512 MiB decides on a pause for its garbage: %s", (_, used, heap, grown, isDue) => {
  const facts = { usedBytes: used * mib, heapBytes: heap * mib, grownBytes: grown * mib };
  expect(isCollectionDue({ limitBytes: 512 * mib, ...facts })).toBe(isDue);
});

test.each([
  [256, 159, false],
  [256, 160, true],
  [4096, 3900, false],
  [4096, 4000, true],
])("a process with %d MiB that uses %d MiB, and has much garbage, pauses: %s", (limit, used, isDue) => {
  const facts = { limitBytes: limit * mib, usedBytes: used * mib, heapBytes: 80 * mib, grownBytes: 200 * mib };
  expect(isCollectionDue(facts)).toBe(isDue);
});

test.runIf(process.platform === "linux")("the used memory leaves out the pages of Node's program", () => {
  expect(residentBytes() - anonymousBytes()).toBeGreaterThan(10 * mib);
});

test("the running Node frees old buffers near the memory limit, long before V8 would", () => {
  const program = (setUp) => `import { limitGarbage } from "./garbage-limit.ts";
    globalThis.heap = Array.from({ length: 48 }, () => new Array(${mib / 8}).fill(0.5));
    const turn = () => new Promise(setImmediate);
    let buffers = Array.from({ length: 8 }, () => Buffer.alloc(${mib}));
    const dead = new WeakRef(buffers[0]);
    const allocate = async () => {
      for (let i = 0; i < 300; i++, await turn()) globalThis.young = Array.from({ length: 5000 }, (_, i) => ({ i }));
    };
    await allocate();
    await allocate();
    ${setUp};
    await allocate();
    buffers = [Buffer.alloc(${2 * mib})];
    await allocate();
    process.stdout.write(JSON.stringify([dead.deref() === undefined, buffers.length, typeof gc]));`;
  const run = (setUp) => runInOwnProcess(program(setUp), import.meta.dirname);
  expect(run(`limitGarbage(${32 * mib})`)).toEqual([true, 1, "undefined"]);
  expect(run("")).toEqual([false, 1, "undefined"]);
});
