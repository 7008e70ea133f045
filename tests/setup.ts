/** Loaded before every test file. */
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, afterEach, expect, vi } from "vitest";
import { noteOwnWarnings, throwOnWarnings } from "./support/node-warnings.ts";
import { testSeed } from "./support/scale.ts";

// Hooks run in reverse order, so these come after a file has stopped its programs.
afterEach(throwOnWarnings);
afterAll(throwOnWarnings);
afterAll(noteOwnWarnings());

// By default, fast-check takes its seed from the clock, and creates lists of at most ten elements.
fc.configureGlobal({ seed: testSeed, defaultSizeToMaxWhenMaxSpecified: true });

/** `toEqual` compares bytes one by one, which is slow. With the result undefined, it does its own comparison. */
function areSameBytes(a: unknown, b: unknown): true | undefined {
  if (!(a instanceof Uint8Array) || !(b instanceof Uint8Array) || a.constructor !== b.constructor) return undefined;
  return Buffer.compare(a, b) === 0 || undefined;
}

expect.addEqualityTesters([areSameBytes]);

// `quorate start` notes its default directory in the home of the user.
const stateHome = join(tmpdir(), `quorate-state-${process.pid}`);
process.env["XDG_STATE_HOME"] = stateHome;
afterAll(() => rmSync(stateHome, { recursive: true, force: true }));

// The next file may run in the same process.
afterAll(() => void vi.useRealTimers().restoreAllMocks().unstubAllEnvs().unstubAllGlobals());
