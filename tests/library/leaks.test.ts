import { join } from "node:path";
import { expect, test } from "vitest";
import { runProgram } from "../support/index.ts";
import { clusterOfTest } from "./support.ts";

test("10,000 connects, watches and aborts leave no handle, listener or memory, and the process ends", {
  timeout: 300_000,
}, async () => {
  const { endpoints } = await clusterOfTest();
  const args = ["--expose-gc", join(import.meta.dirname, "leaks.mjs"), endpoints.join(), "10000"];
  const { code, stdout, stderr } = await runProgram(process.execPath, args, { timeoutMs: 280_000 });
  expect([code, stderr]).toEqual([0, ""]);
  const { grownBytes, listeners, handles } = JSON.parse(stdout);
  // The client itself listens to its session.
  expect([listeners, handles]).toEqual([[0, 1], []]);
  expect(grownBytes).toBeLessThan(2_000_000);
});
