/** Loaded before every test file. */
import { appendFileSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import fc from "fast-check";
import { afterAll, beforeAll, expect, vi } from "vitest";
import { repositoryRoot } from "./support/binaries.ts";
import { testSeed } from "./support/scale.ts";

// By default, fast-check takes its seed from the clock, and creates lists of at most ten elements.
fc.configureGlobal({ seed: testSeed, defaultSizeToMaxWhenMaxSpecified: true });

/** `toEqual` compares bytes one by one, which is slow. With the result undefined, it does its own comparison. */
function areSameBytes(a: unknown, b: unknown): true | undefined {
  if (!(a instanceof Uint8Array) || !(b instanceof Uint8Array) || a.constructor !== b.constructor) return undefined;
  return Buffer.compare(a, b) === 0 || undefined;
}

expect.addEqualityTesters([areSameBytes]);

/** The CPU time of this process, and of its children that have ended. */
function cpuSeconds(): number {
  const fields = readFileSync("/proc/self/stat", "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

const costsFile = process.env["TEST_COSTS_FILE"];
if (costsFile !== undefined && process.platform === "linux") {
  const path = relative(repositoryRoot, expect.getState().testPath ?? "");
  beforeAll(() => {
    const [cpu, wall] = [cpuSeconds(), process.uptime()];
    return () => {
      const cost = { cpu: cpuSeconds() - cpu, wall: process.uptime() - wall };
      appendFileSync(costsFile, `${JSON.stringify([path, cost])}\n`);
    };
  });
}

// `quorate start` notes its default directory in the home of the user.
const stateHome = join(tmpdir(), `quorate-state-${process.pid}`);
process.env["XDG_STATE_HOME"] = stateHome;
afterAll(() => rmSync(stateHome, { recursive: true, force: true }));

// The next file may run in the same process.
afterAll(() => void vi.useRealTimers().restoreAllMocks().unstubAllEnvs().unstubAllGlobals());
