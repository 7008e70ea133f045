import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { Fuzzer } from "./engine/fuzzer.ts";
import { addToTotals } from "./engine/totals.ts";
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

test("the totals of the fuzzer add up the runs of each target", () => {
  const folder = mkdtempSync(join(tmpdir(), "fuzz-"));
  const file = join(folder, "totals.json");
  for (const target of ["b", "a", "b"]) addToTotals(file, target, { cpuSeconds: 60.9, executions: 5 });
  const totals: unknown = JSON.parse(readFileSync(file, "utf8"));
  rmSync(folder, { recursive: true });
  expect(totals).toEqual({ a: { cpuSeconds: 60, executions: 5 }, b: { cpuSeconds: 120, executions: 10 } });
});
