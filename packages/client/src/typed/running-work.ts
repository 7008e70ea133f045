/**
 * Tells whether the work of `lead` or `withLock` waits for a call. Such a call must not wait for that work in turn.
 *
 * V8's asynchronous stack trace lists the functions that await the current one, and costs nothing until it is read.
 * `AsyncLocalStorage` would also mark a call that the work has only started, such as one in its timer.
 */
import { sleep, type Time } from "../time.ts";

const framesMax = 200;

/** Its name marks the stack of the work. */
export async function runWorkUnderLock<Result>(work: () => Result | Promise<Result>): Promise<Result> {
  return await work();
}

/** It misses work that waits through a callback, so the caller still needs a timeout. */
export async function isAwaitedByWork(time: Time): Promise<boolean> {
  // Promises that callers return to each other are linked a little later.
  await sleep(time, 0);
  const { stackTraceLimit } = Error;
  // An assignment would throw with --frozen-intrinsics.
  Reflect.set(Error, "stackTraceLimit", framesMax);
  const trace = new Error("trace");
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  return String(trace.stack).includes(` ${runWorkUnderLock.name} (`);
}
