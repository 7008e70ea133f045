import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { scaled, testSeed } from "../support/scale.ts";
import { attempt } from "./engine/attempt.ts";
import { Corpus } from "./engine/corpus.ts";
import { Fuzzer } from "./engine/fuzzer.ts";
import { firstInputs } from "./inputs.ts";
import { fuzz } from "./main.ts";
import { targets } from "./targets/index.ts";

/** These targets run a whole member for each input. */
const costly = new Set(["services", "posts", "uploads"]);

/** Replaces the fuzzer's clocks for one test. Returns a function that advances them. */
function virtualTime(): (ms: number) => void {
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  vi.spyOn(process, "cpuUsage").mockImplementation(() => ({ user: 1000 * nowMs, system: 0 }));
  onTestFinished(() => void vi.restoreAllMocks());
  return (ms) => {
    nowMs += ms;
  };
}

describe("the parsers of data from the network and from files", () => {
  test.each(targets)(
    "$name: known inputs and their changes cause no exception, difference or large allocation",
    async (target) => {
      const changes = costly.has(target.name) ? scaled(20, 200) : scaled(200, 5000);
      const fuzzer = new Fuzzer(target, testSeed, { limitsTime: false });
      await fuzzer.begin(firstInputs(target));
      await fuzzer.run((count) => count === changes);
      expect(
        [...fuzzer.findings.values()].map(({ text, input }) => [text, Buffer.from(input).toString("hex")]),
      ).toEqual([]);
      expect(fuzzer.executions).toBe(fuzzer.inputs.length + changes);
    },
  );
});

test("the fuzzer reports a slow parser, unless its limit of time is off", async () => {
  const pass = virtualTime();
  const target = { name: "slow", seeds: () => [], run: () => pass(60) };
  expect(await attempt(target, new Uint8Array(1))).toMatchObject({ place: "slow" });
  expect(await attempt(target, new Uint8Array(1), { limitsTime: false })).toBeUndefined();
});

test("the fuzzer finds a parser that leaves memory behind", async () => {
  const pass = virtualTime();
  const kept: Uint8Array[] = [];
  const target = {
    name: "leaky",
    seeds: () => [new Uint8Array(1)],
    run: () => {
      kept.push(new Uint8Array(1_000_000));
      pass(4);
    },
  };
  const corpus = mkdtempSync(join(tmpdir(), "fuzz-"));
  const lines: string[] = [];
  const { findings } = await fuzz({ targets: [target], minutes: 0.01, seed: 1, corpus, keep: false }, (line) =>
    lines.push(line),
  );
  rmSync(corpus, { recursive: true });
  expect([findings, lines.at(-1)]).toEqual([1, expect.stringMatching(/leaky: \d+ inputs have left \d+ MiB/)]);
});

test("a corpus returns the inputs that were stored, also empty ones and those with line ends", () => {
  const folder = mkdtempSync(join(tmpdir(), "fuzz-"));
  const corpus = new Corpus(join(folder, "new"), "target");
  const inputs = [Uint8Array.of(), Uint8Array.of(10, 13, 255)];
  for (const input of inputs) corpus.add(input);
  const added = corpus.read();
  corpus.replace([Uint8Array.of(1), Uint8Array.of(1)]);
  const replaced = corpus.read();
  rmSync(folder, { recursive: true });
  expect([added, replaced]).toEqual([inputs, [Uint8Array.of(1)]]);
});
