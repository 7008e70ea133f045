import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { Corpus } from "./engine/corpus.ts";
import { Fuzzer } from "./engine/fuzzer.ts";
import { firstInputs } from "./inputs.ts";
import { fuzz } from "./main.ts";
import { targets } from "./targets/index.ts";

const changedMs = 700;

describe("the parsers of data from the network and from files", () => {
  test.each(targets)(
    "$name: known inputs and their changes cause no exception, difference or long work",
    async (target) => {
      const fuzzer = new Fuzzer(target, 1);
      await fuzzer.begin(firstInputs(target));
      await fuzzer.run(performance.now() + changedMs);
      expect(
        [...fuzzer.findings.values()].map(({ text, input }) => [text, Buffer.from(input).toString("hex")]),
      ).toEqual([]);
      expect(fuzzer.executions).toBeGreaterThan(fuzzer.inputs.length);
    },
  );
});

test("the fuzzer finds a parser that leaves memory behind", async () => {
  const kept: Uint8Array[] = [];
  const target = {
    name: "leaky",
    seeds: () => [new Uint8Array(1)],
    run: () => void kept.push(new Uint8Array(1_000_000)),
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
