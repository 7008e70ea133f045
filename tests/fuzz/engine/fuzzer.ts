import { setImmediate } from "node:timers/promises";
import { SeededRandom } from "@quorate/base";
import { type AttemptOptions, attempt, type Failure } from "./attempt.ts";
import { Coverage } from "./coverage.ts";
import { hashOf } from "./cuts.ts";
import { lengthened, type Material, mutated, toBytes } from "./mutate.ts";
import type { Target } from "./target.ts";

/** An input that fails. */
export interface Finding extends Failure {
  readonly input: Uint8Array;
}

const longTimes = 16;
/** One input in so many is long. */
const longEvery = 1000;
/** Node frees some memory only between two turns of the event loop, for example that of zlib. */
const inputsPerTurn = 200;
/** A target with this number of different findings is stopped. */
const findingsMax = 10;

/**
 * Feeds a target with changed inputs. Inputs that reach new code are changed further.
 *
 * The same seed and the same first inputs give the same sequence of inputs.
 */
export class Fuzzer {
  readonly target: Target;
  readonly inputs: Uint8Array[] = [];
  readonly coverage: Coverage = new Coverage();
  readonly findings: Map<string, Finding> = new Map();
  executions = 0;
  readonly #random: SeededRandom;
  readonly #material: Material;
  readonly #options: AttemptOptions;

  constructor(target: Target, seed: number, options: AttemptOptions = {}) {
    this.#options = options;
    this.target = target;
    this.#random = new SeededRandom(seed ^ hashOf(toBytes(target.name)));
    const words = (target.words ?? []).map(toBytes);
    this.#material = { inputs: this.inputs, words, bytesMax: target.bytesMax ?? 4096 };
  }

  /** Runs an input, and keeps it if it reaches new code. Returns whether it does. */
  async take(input: Uint8Array): Promise<boolean> {
    this.executions += 1;
    this.coverage.start();
    const failure = await attempt(this.target, input, this.#options);
    if (failure !== undefined) {
      if (!this.findings.has(failure.place)) this.findings.set(failure.place, { ...failure, input });
      return false;
    }
    if (!this.coverage.hasNew()) return false;
    this.inputs.push(input);
    return true;
  }

  /** Runs the first inputs. Without coverage, all are kept. */
  async begin(inputs: readonly Uint8Array[]): Promise<void> {
    // Short inputs come first, so that a long one is kept only if it adds something.
    for (const input of inputs.toSorted((a, b) => a.length - b.length)) {
      if (!(await this.take(input)) && globalThis.branchHits === undefined) this.inputs.push(input);
    }
    if (this.inputs.length === 0) this.inputs.push(new Uint8Array(0));
  }

  /** Runs changed inputs until `isOver`, which gets their number so far. `onNew` gets those that reach new code. */
  async run(isOver: (count: number) => boolean, onNew: (input: Uint8Array) => void = () => undefined): Promise<void> {
    for (let count = 0; !isOver(count) && this.findings.size < findingsMax; count++) {
      const input = this.#next();
      if (await this.take(input)) onNew(input);
      if (this.executions % inputsPerTurn === 0) await setImmediate();
    }
  }

  #next(): Uint8Array {
    const random = this.#random;
    // Newer inputs are chosen more often.
    const count = this.inputs.length;
    const base = this.inputs[Math.max(random.below(count), random.below(count))] as Uint8Array;
    if (random.below(longEvery) === 0) return lengthened(base, random, this.#material.bytesMax * longTimes);
    const { mutate } = this.target;
    if (mutate === undefined || random.below(2) === 0) return mutated(base, random, this.#material);
    return mutate(base, random);
  }
}
