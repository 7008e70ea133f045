/** The command of `npm run fuzz`. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { attempt, cpuMs } from "./engine/attempt.ts";
import { Corpus } from "./engine/corpus.ts";
import type { Coverage } from "./engine/coverage.ts";
import { hashOf } from "./engine/cuts.ts";
import { type Finding, Fuzzer } from "./engine/fuzzer.ts";
import { MemoryWatch } from "./engine/memory.ts";
import { minimised, shortest } from "./engine/minimise.ts";
import type { Target } from "./engine/target.ts";
import { committedCorpus, firstInputs } from "./inputs.ts";
import { root } from "./root.ts";

export interface FuzzOptions {
  readonly targets: readonly Target[];
  /** For each target. */
  readonly minutes: number;
  readonly seed: number;
  /** Directory of further inputs. New ones are stored there. */
  readonly corpus: string;
  /** Replaces the committed inputs by the shortest ones that reach the same code. */
  readonly keep: boolean;
}

export interface FuzzResult {
  readonly findings: number;
  /** Tells whether an input of any target has reached the branch. */
  hasReached(branch: number): boolean;
}

type Print = (line: string) => void;

/** Runs each target. */
export async function fuzz(options: FuzzOptions, print: Print): Promise<FuzzResult> {
  let count = 0;
  const coverages: Coverage[] = [];
  for (const target of options.targets) {
    const corpus = new Corpus(options.corpus, target.name);
    const fuzzer = new Fuzzer(target, options.seed);
    await fuzzer.begin([...firstInputs(target), ...corpus.read()]);
    const memory = new MemoryWatch();
    const branchesBefore = fuzzer.coverage.branches;
    const startedMs = cpuMs();
    const endMs = performance.now() + options.minutes * 60_000;
    await fuzzer.run(
      () => performance.now() >= endMs,
      (input) => corpus.add(input),
    );
    const { executions, coverage, inputs, findings } = fuzzer;
    const cpuSeconds = (cpuMs() - startedMs) / 1000;
    coverages.push(coverage);
    print(
      `${target.name.padEnd(16)} ${executions} executions in ${cpuSeconds.toFixed(0)} s of CPU time, ` +
        `${coverage.branches} branches (${coverage.branches - branchesBefore} new), ${inputs.length} inputs, ${findings.size} findings`,
    );
    for (const finding of findings.values()) await report(target, finding, print);
    const fault = memory.fault(executions);
    if (fault !== undefined) print(`\nFOUND in ${target.name}: ${fault}\n`);
    if (options.keep) committedCorpus(target).replace(await shortest(target, inputs));
    count += findings.size + Number(fault !== undefined);
  }
  return { findings: count, hasReached: (branch) => coverages.some((coverage) => coverage.hasReached(branch)) };
}

/** Stores the shortest input that still fails, and prints how to repeat it. */
async function report(target: Target, finding: Finding, print: Print): Promise<void> {
  const input = await minimised(target, finding.input, finding);
  const folder = join(root, "node_modules/.cache/fuzz/findings");
  mkdirSync(folder, { recursive: true });
  const file = join(folder, `${target.name}-${hashOf(input).toString(16)}`);
  writeFileSync(file, input);
  print(`\nFOUND in ${target.name}, ${input.length} bytes:\n${finding.text}`);
  print(`repeat with: npm run fuzz -- --target ${target.name} --replay ${relative(root, file)}\n`);
}

/** Runs one input. Returns the number of findings: 0 or 1. */
export async function replay(target: Target, file: string, print: Print): Promise<number> {
  const failure = await attempt(target, new Uint8Array(readFileSync(file)));
  print(failure === undefined ? `${target.name} accepts ${file}` : failure.text);
  return failure === undefined ? 0 : 1;
}

export { targets } from "./targets/index.ts";
