/** Decides which files of slow tests run at the same time, and in which order. */
import { SeededRandom } from "@quorate/base";

/**
 * What a file needs from the machine.
 *
 * - `alone`: it measures time or fills the machine, so no other file may run.
 * - `background`: it computes for minutes in virtual time, so it can use what the others leave of a core.
 * - `busy`: it uses about one core.
 * - `waiting`: it starts real processes, and waits for their timers about half of its time.
 */
export type Load = "alone" | "background" | "busy" | "waiting";

/** The content of `tests/long.json`. */
export type FilesByLoad = Readonly<Record<Load, readonly string[]>>;

export interface TestFile {
  readonly path: string;
  readonly load: Load;
}

/** A slot is a part of a core. A file with too few slots makes its members miss their heartbeats. */
const slotsPerCore = 3;
const slotsOf: Readonly<Record<Load, number>> = {
  alone: Number.POSITIVE_INFINITY,
  background: 0,
  busy: slotsPerCore,
  waiting: 2,
};

/** Returns all files in an order that the seed determines. So a run that is cut short leaves out other files each time. */
export function shuffled(files: FilesByLoad, seed: number): TestFile[] {
  const random = new SeededRandom(seed);
  const order: TestFile[] = [];
  for (const load of ["alone", "background", "busy", "waiting"] as const) {
    for (const path of files[load]) order.splice(random.below(order.length + 1), 0, { path, load });
  }
  return order;
}

/**
 * Returns the file to start now. Undefined if a running file has to end first, or if none is left.
 *
 * Files that need the machine alone come first, and then those for the background. After them, one busy file always
 * runs, and waiting files share the other cores. When no waiting file is left, busy files take these cores too.
 */
export function nextFile(
  remaining: readonly TestFile[],
  running: readonly TestFile[],
  cores: number,
): TestFile | undefined {
  const first = (load: Load): TestFile | undefined => remaining.find((file) => file.load === load);
  const hasBusy = running.some(({ load }) => load === "busy");
  const file =
    first("alone") ?? first("background") ?? (hasBusy ? undefined : first("busy")) ?? first("waiting") ?? first("busy");
  if (file === undefined || running.length === 0) return file;
  const needed = [...running, file].reduce((sum, { load }) => sum + slotsOf[load], 0);
  return needed <= cores * slotsPerCore ? file : undefined;
}

export interface RunOptions {
  readonly cores: number;
  /** Runs one file. It does not reject. */
  readonly run: (file: TestFile) => Promise<void>;
  /** True when no further file may start. */
  readonly isLate: () => boolean;
}

/** Runs the files, and returns the paths of those that were not started because it was too late. */
export async function runFiles(files: readonly TestFile[], { cores, run, isLate }: RunOptions): Promise<string[]> {
  let remaining = files;
  const running = new Map<TestFile, Promise<unknown>>();
  for (;;) {
    const file = isLate() ? undefined : nextFile(remaining, [...running.keys()], cores);
    if (file !== undefined) {
      remaining = remaining.filter((other) => other !== file);
      running.set(
        file,
        run(file).then(() => running.delete(file)),
      );
    } else if (running.size > 0) {
      await Promise.race(running.values());
    } else {
      return remaining.map(({ path }) => path);
    }
  }
}
