/** One run of the endurance test: its clients, its schedule of faults and samples, and its record. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Program, testSeed, waitFor } from "../support/index.ts";
import { Calls } from "./calls.ts";
import { type Deployment, patient, recordFolder } from "./deployment.ts";
import { faultsOfRound } from "./faults.ts";
import type { Ledger } from "./ledger.ts";
import type { Sample } from "./level.ts";
import { Monitor } from "./monitor.ts";
import { endurancePlot } from "./plot.ts";
import { type Report, reportText } from "./report.ts";

const roundMinutes = 15;
const failedCallsMax = 500;
const sampleCount = 120;
const sampleMsMin = 10_000;
/** Even on a slow machine, the calls must succeed for this long between two faults. */
const calmMsMin = 5000;

/** The console of Vitest would put a heading above each line. */
export const say = (text: string): void => void process.stderr.write(`${new Date().toISOString()} ${text}\n`);

export class Run {
  readonly calls: Calls;
  readonly monitor: Monitor;
  readonly samples: Sample[] = [];
  /** The failures outside a fault. A few do not end the run, because its other results still count. */
  readonly failedCalls: string[] = [];
  readonly #deployment: Deployment;
  readonly #minutes: number;
  readonly #failure: AbortController = new AbortController();
  readonly #failed: Promise<unknown>;

  constructor(deployment: Deployment, minutes: number) {
    this.#deployment = deployment;
    this.#minutes = minutes;
    this.calls = new Calls((problem) => {
      say(problem);
      if (this.failedCalls.length < failedCallsMax) this.failedCalls.push(problem);
      else this.fail(`more than ${failedCallsMax} calls have failed outside a fault`);
    });
    this.monitor = new Monitor(deployment);
    this.#failed = new Promise((resolve) => this.#failure.signal.addEventListener("abort", resolve));
  }

  /** The first problem ends the run, so that the logs still show its cause. */
  readonly fail = (problem: unknown): void => {
    if (!this.#failure.signal.aborted) say(`FAILED: ${String(problem)}`);
    this.#failure.abort(problem instanceof Error ? problem : new Error(String(problem)));
  };

  /** Monitors the programs until `work` ends. @throws the first problem, at once. */
  async guard(work: Promise<unknown>): Promise<void> {
    const check = (): void => {
      try {
        this.monitor.check();
      } catch (error) {
        this.fail(error);
      }
    };
    const timer = setInterval(check, 1000);
    await Promise.race([work.finally(check).catch(this.fail), this.#failed]);
    clearInterval(timer);
    this.#failure.signal.throwIfAborted();
  }

  #until(atMs: number): Promise<void> {
    return sleep(Math.max(0, atMs - performance.now()), undefined, { signal: this.#failure.signal });
  }

  /** Spreads whole rounds over the duration. A fault lasts until the members are healthy, and the watchers are current. */
  async injectFaults(ledger: Ledger): Promise<void> {
    const startMs = performance.now();
    const faults = Array.from({ length: Math.max(1, Math.floor(this.#minutes / roundMinutes)) }, (_, round) =>
      faultsOfRound(this.#deployment, this.monitor, round),
    ).flat();
    const slotMs = (this.#minutes * 60_000) / faults.length;
    const watchersAreCurrent = async (timeoutMs: number): Promise<void> => {
      const { acknowledged } = ledger;
      await waitFor(`all watchers to get revision ${acknowledged}`, () => ledger.watched >= acknowledged, {
        timeoutMs,
      });
    };
    for (const [slot, { name, act }] of faults.entries()) {
      await this.#until(Math.max(startMs + slot * slotMs, performance.now() + calmMsMin));
      // The fault could revive a watch that has stalled.
      await watchersAreCurrent(20_000);
      say(`fault ${slot + 1} of ${faults.length}: ${name}`);
      await this.calls.duringFault(name, async () => {
        await act();
        await this.#deployment.healthy();
        await watchersAreCurrent(patient.timeoutMs);
      });
      say("healed");
    }
    await this.#until(performance.now() + calmMsMin);
  }

  async takeSamples(agent: Program): Promise<void> {
    const startMs = performance.now();
    const count = Math.min(sampleCount, Math.ceil((this.#minutes * 60_000) / sampleMsMin));
    for (let number = 1; number <= count; number++) {
      const minute = Number(((number * this.#minutes) / count).toFixed(2));
      await this.#until(startMs + minute * 60_000);
      this.samples.push({ minute, ...this.calls.takeLatencies(), ...(await this.monitor.sample(agent)) });
      this.record();
    }
  }

  /** Writes the report, its plot, and the logs of the running programs. */
  record(): void {
    const report: Report = {
      node: process.version,
      seed: testSeed,
      minutes: this.#minutes,
      isLimitEnforced: this.#deployment.isLimitEnforced,
      succeeded: this.calls.succeeded,
      faults: this.calls.faults,
      causes: this.calls.causes,
      failedCalls: this.failedCalls,
      peaksMiB: this.monitor.peaksMiB,
      samples: this.samples,
    };
    writeFileSync(join(recordFolder, "report.json"), reportText(report));
    if (this.samples.length > 0) writeFileSync(join(recordFolder, "endurance.svg"), endurancePlot(report));
    for (const { name, output } of this.monitor.programs) writeFileSync(join(recordFolder, `${name}.log`), output);
  }
}
