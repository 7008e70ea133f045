/** Runs the fast and slow tests of the packages against mutants. A mutant exists only in the memory of vitest. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { createVitest, type TestSpecification, type Vitest } from "vitest/node";
import { type PlacedMutant, withMutant, withProbes } from "./mutations.ts";
import { inOrderFor } from "./test-order.ts";

/** `unreached`: no test runs the code, or the mutant gives the same value as the original in every test. */
export type Verdict =
  | { readonly outcome: "found"; readonly by: string }
  | { readonly outcome: "survived" | "unreached" };

interface FileRun {
  /** The title of the first test that failed, or another reason. */
  readonly failure: string | undefined;
  readonly reached: ReadonlySet<number>;
  readonly durationMs: number;
}

/** This only ends a file that hangs. Slow files take minutes on a busy machine. */
const unchangedTimeoutMs = 1_200_000;
/** A mutant that makes a test file this slow has caused an endless loop or wait, and counts as found. */
const mutantTimeoutMs = (unchangedMs: number): number => 4 * unchangedMs + 5000;

export class Trial {
  /** Test files that fail without a mutant, with the reason. They cannot find a mutant. */
  readonly brokenTests: Map<string, string> = new Map();
  private readonly root: string;
  private readonly mutants: readonly PlacedMutant[];
  private readonly testPaths: readonly string[];
  private readonly folder = mkdtempSync(join(tmpdir(), "quorate-mutants-"));
  private readonly probesPath = join(this.folder, "probes");
  private readonly unchangedRuns = new Map<TestSpecification, FileRun>();
  private opened: Promise<{ vitest: Vitest; tests: TestSpecification[] }> | undefined;
  private planted: PlacedMutant | undefined;

  /** @param testPaths starts of the paths of the test files that may run, from `root`. */
  constructor(root: string, mutants: readonly PlacedMutant[], testPaths: readonly string[]) {
    this.root = root;
    this.mutants = mutants;
    this.testPaths = testPaths;
    process.once("exit", () => {
      this.killWorker();
      rmSync(this.folder, { recursive: true, force: true });
    });
  }

  /** Runs the test files that reach `mutant`, the likeliest first, until one fails. */
  async judge(mutant: PlacedMutant): Promise<Verdict> {
    const { vitest, tests } = await (this.opened ??= this.open());
    const files = tests.map((test) => ({ test, path: relative(this.root, test.moduleId) }));
    let outcome: "survived" | "unreached" = "unreached";
    for (const { test, path } of inOrderFor(mutant.file, files)) {
      const unchanged = await this.runUnchanged(vitest, test);
      if (unchanged.failure !== undefined || !unchanged.reached.has(this.mutants.indexOf(mutant))) continue;
      const { failure } = await this.run(vitest, test, mutant, mutantTimeoutMs(unchanged.durationMs));
      if (failure !== undefined) return { outcome: "found", by: `${path}: ${failure}` };
      outcome = "survived";
    }
    return { outcome };
  }

  async close(): Promise<void> {
    await (await this.opened)?.vitest.close();
  }

  private async open(): Promise<{ vitest: Vitest; tests: TestSpecification[] }> {
    delete process.env["NODE_EXTRA_CA_CERTS"];
    Object.assign(process.env, { QUORATE_PROBES: this.probesPath, NODE_ENV: "test", VITEST: "true" });
    const related = this.mutants.map(({ file }) => join(this.root, file));
    const options = { root: this.root, watch: false, bail: 1, maxWorkers: 1, silent: true, reporters: [{}], related };
    const transform = (text: string, path: string): string | undefined => this.transform(text, path);
    const vitest = await createVitest(
      "test",
      // The limit of memory ends a mutant that allocates without end.
      { ...options, config: "tests/mutants/vitest.config.ts", execArgv: ["--max-old-space-size=1024"] },
      { plugins: [{ name: "drawn-mutants", enforce: "pre", transform }] },
    );
    for (const { config } of vitest.projects) config.setupFiles.unshift(join(this.root, "scripts/mutants/probes.ts"));
    await vitest.standalone();
    const tests = await vitest.getRelevantTestSpecifications(this.testPaths.map((path) => join(this.root, path)));
    return { vitest, tests: tests.sort((a, b) => (a.moduleId < b.moduleId ? -1 : 1)) };
  }

  private transform(text: string, path: string): string | undefined {
    const isHere = (mutant: PlacedMutant): boolean => join(this.root, mutant.file) === path;
    const here = new Map([...this.mutants.entries()].filter(([, mutant]) => isHere(mutant)));
    if (here.size === 0) return undefined;
    if ([...here.values()].some(({ start, end, original }) => text.slice(start, end) !== original)) {
      console.error(`${path} has changed during the run; start the run again`);
      process.exit(2);
    }
    return this.planted !== undefined && isHere(this.planted) ? withMutant(text, this.planted) : withProbes(text, here);
  }

  private async runUnchanged(vitest: Vitest, test: TestSpecification): Promise<FileRun> {
    const run = this.unchangedRuns.get(test) ?? (await this.run(vitest, test, undefined, unchangedTimeoutMs));
    this.unchangedRuns.set(test, run);
    if (run.failure !== undefined) this.brokenTests.set(relative(this.root, test.moduleId), run.failure);
    return run;
  }

  private async run(
    vitest: Vitest,
    test: TestSpecification,
    mutant: PlacedMutant | undefined,
    timeoutMs: number,
  ): Promise<FileRun> {
    for (const changed of mutant === this.planted ? [] : [this.planted, mutant]) {
      if (changed !== undefined) vitest.invalidateFile(join(this.root, changed.file));
    }
    this.planted = mutant;
    vitest.state.clearErrors();
    let timedOut = false;
    const timer = setInterval(() => {
      timedOut = true;
      this.killWorker();
    }, timeoutMs);
    const started = performance.now();
    try {
      const { testModules, unhandledErrors } = await vitest.runTestSpecifications([test]);
      const module = testModules.find(({ moduleId }) => moduleId === test.moduleId);
      const [failed] = module?.children.allTests("failed") ?? [];
      const hasError = unhandledErrors.length > 0 || module?.ok() !== true;
      const other = hasError ? `error outside of a test: ${module?.errors()[0]?.message ?? "unhandled"}` : undefined;
      const failure = failed?.name ?? (timedOut ? "timeout" : other);
      return { failure, reached: new Set(this.readProbes().slice(1)), durationMs: performance.now() - started };
    } finally {
      clearInterval(timer);
      writeFileSync(this.probesPath, "");
    }
  }

  private readProbes(): number[] {
    return readFileSync(this.probesPath, { encoding: "utf8", flag: "a+" }).split("\n").filter(Boolean).map(Number);
  }

  /** vitest cannot stop a test that never returns to the event loop. */
  private killWorker(): void {
    const [pid] = this.readProbes();
    try {
      if (pid !== undefined) process.kill(pid, "SIGKILL");
    } catch {
      // It has ended in the meantime.
    }
  }
}
