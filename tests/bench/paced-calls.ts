/** Sends calls at a constant rate, however slow the responses are. They use plain gRPC, so no retry hides a failure. */
import { connectTo } from "../e2e/support/watches.ts";
import { pause, Scope } from "../support/index.ts";

export interface PacedLoad {
  /** The members get the calls in turn. */
  readonly urls: readonly string[];
  readonly perSecond: number;
  readonly timeoutMs: number;
  readonly method: string;
  readonly requestAt: (i: number) => Uint8Array;
}

export interface PacedResult {
  /** The latency of each call that has succeeded. */
  readonly tookMs: number[];
  /** The error of each other call. */
  readonly errors: unknown[];
}

/** Sends calls until `work` has ended, and then waits for their results. Rejects if `work` does. */
export async function callDuring(work: Promise<unknown>, load: PacedLoad): Promise<PacedResult> {
  const scope = new Scope();
  const clients = load.urls.map((url) => connectTo(scope, url));
  const result: PacedResult = { tookMs: [], errors: [] };
  const call = async (i: number): Promise<void> => {
    const sentMs = performance.now();
    try {
      await clients[i % clients.length]?.call(load.method, load.requestAt(i), { timeoutMs: load.timeoutMs });
      result.tookMs.push(performance.now() - sentMs);
    } catch (error) {
      result.errors.push(error);
    }
  };
  const calls: Promise<void>[] = [];
  const startedMs = performance.now();
  const untilNextMs = (): number => startedMs + (calls.length * 1000) / load.perSecond - performance.now();
  let isOver = false;
  const send = async (): Promise<void> => {
    for (; !isOver; await pause(Math.max(1, Math.ceil(untilNextMs())))) {
      while (untilNextMs() <= 0) calls.push(call(calls.length));
    }
  };
  const sending = send();
  try {
    await work;
  } finally {
    isOver = true;
    await sending;
    await Promise.all(calls);
    await scope.close();
  }
  return result;
}
