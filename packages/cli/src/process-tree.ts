/** Stops a program together with the processes that it has started. */
import type { ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

/** Time between SIGTERM and SIGKILL. */
const graceMs = 5000;
const pollMs = 50;

/** Runs `act`. Returns undefined if it throws: the process has exited, access is denied, or there is no `/proc`. */
function attempt<Result>(act: () => Result): Result | undefined {
  try {
    return act();
  } catch {
    return undefined;
  }
}

const allPids = (): number[] => (attempt(() => readdirSync("/proc")) ?? []).map(Number).filter(Number.isInteger);

/** Returns the processes that have inherited all these variables. So it finds those whose parent has exited. */
function pidsWith(variables: NodeJS.ProcessEnv): number[] {
  const entries = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  if (entries.length === 0) return [];
  return allPids().filter((pid) => {
    const own = attempt(() => readFileSync(`/proc/${pid}/environ`, "utf8"))?.split("\0") ?? [];
    return entries.every((entry) => own.includes(entry));
  });
}

/** Returns those of `roots` that still run, and all their descendants. */
function runningTree(roots: readonly number[]): number[] {
  const parents = new Map<number, number>();
  for (const pid of allPids()) {
    const stat = attempt(() => readFileSync(`/proc/${pid}/stat`, "latin1")) ?? "";
    // The state and the parent follow the name, which may contain any character.
    const [state, parent] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    if (parent !== undefined && state !== "Z") parents.set(pid, Number(parent));
  }
  const tree = new Set(roots.filter((pid) => parents.has(pid)));
  for (const member of tree) for (const [pid, parent] of parents) if (parent === member) tree.add(pid);
  return [...tree];
}

/** A program and the processes that it has started. It has no process group of its own, so that it keeps the terminal. */
export class ProcessTree {
  readonly #child: ChildProcess;
  readonly #variables: NodeJS.ProcessEnv;
  #pids: number[] = [];

  /** @param variables environment variables that only this program has got. */
  constructor(child: ChildProcess, variables: NodeJS.ProcessEnv) {
    this.#child = child;
    this.#variables = variables;
  }

  get #isProgramRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  #update(): number[] {
    const { pid } = this.#child;
    const program = pid !== undefined && this.#isProgramRunning ? [pid] : [];
    this.#pids = runningTree([...program, ...this.#pids, ...pidsWith(this.#variables)]);
    return this.#pids;
  }

  signal(name: NodeJS.Signals): void {
    const pids = this.#update();
    this.#child.kill(name);
    for (const pid of pids) attempt(() => process.kill(pid, name));
  }

  /**
   * Sends SIGTERM to the program. After its exit, the other processes get SIGTERM too, because a shell script does not
   * stop them. Returns when all have exited.
   *
   * @param kill ends the time before SIGKILL.
   */
  async stop(kill: AbortSignal): Promise<void> {
    const killAtMs = performance.now() + graceMs;
    const waitWhile = async (isRunning: () => boolean): Promise<void> => {
      while (isRunning()) {
        if (kill.aborted || performance.now() >= killAtMs) this.signal("SIGKILL");
        await sleep(pollMs);
        this.#update();
      }
    };
    this.#update();
    this.#child.kill("SIGTERM");
    await waitWhile(() => this.#isProgramRunning);
    this.signal("SIGTERM");
    await waitWhile(() => this.#pids.length > 0);
  }
}
