/** Tells whether a call comes from within the work of `lead` or `withLock`. Such a call must not wait for that work. */
import { AsyncLocalStorage } from "node:async_hooks";

interface Work {
  readonly client: object;
  isRunning: boolean;
}

const storage: AsyncLocalStorage<readonly Work[]> = new AsyncLocalStorage();
let running = 0;

const around = (): Work[] => storage.getStore()?.filter(({ isRunning }) => isRunning) ?? [];

export async function runAsWork<Result>(client: object, run: () => Result | Promise<Result>): Promise<Result> {
  const work = { client, isRunning: true };
  running += 1;
  try {
    return await storage.run([...around(), work], run);
  } finally {
    work.isRunning = false;
    // Before Node 24, a storage in use slows down each promise of the process.
    if (--running === 0) storage.disable();
  }
}

export function isInWorkOf(client: object): boolean {
  return around().some((work) => work.client === client);
}
