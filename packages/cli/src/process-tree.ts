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

/** Returns those of `roots` that still run, and all their descendants. */
function runningTree(roots: readonly number[]): number[] {
  const parents = new Map<number, number>();
  for (const pid of (attempt(() => readdirSync("/proc")) ?? []).map(Number).filter(Number.isInteger)) {
    const stat = attempt(() => readFileSync(`/proc/${pid}/stat`, "latin1")) ?? "";
    // The state and the parent follow the name, which may contain any character.
    const [state, parent] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    if (parent !== undefined && state !== "Z") parents.set(pid, Number(parent));
  }
  const tree = new Set(roots.filter((pid) => parents.has(pid)));
  for (const member of tree) for (const [pid, parent] of parents) if (parent === member) tree.add(pid);
  return [...tree];
}

/**
 * Sends SIGTERM to the program. After its exit, its remaining children get SIGTERM too, because a shell script does not
 * stop them. Returns when all have exited. The program has no process group of its own, so that it keeps the terminal.
 */
export async function stopProcessTree(child: ChildProcess): Promise<void> {
  if (child.pid === undefined) return;
  const killAtMs = performance.now() + graceMs;
  let left = runningTree([child.pid]);
  const signalAll = (name: NodeJS.Signals): void => {
    child.kill(name);
    for (const pid of left) attempt(() => process.kill(pid, name));
  };
  const waitWhile = async (isRunning: () => boolean): Promise<void> => {
    while (isRunning()) {
      if (performance.now() >= killAtMs) signalAll("SIGKILL");
      await sleep(pollMs);
      left = runningTree(left);
    }
  };
  child.kill("SIGTERM");
  await waitWhile(() => child.exitCode === null && child.signalCode === null);
  signalAll("SIGTERM");
  await waitWhile(() => left.length > 0);
}
