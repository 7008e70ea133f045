/** The clock and the timers of a client. */
import { type Timer, timerMsMax } from "@quorate/base";
import { realTimers, type Timers } from "@quorate/grpc";

export interface Time {
  /** Returns monotonic milliseconds. */
  nowMs(): number;
  /** Calls `fire` once. The timer keeps the process alive. */
  after(ms: number, fire: () => void): Timer;
  /** Calls `fire` once. The process may end before. */
  later(ms: number, fire: () => void): Timer;
  /** Calls `fire` again and again. The process may end meanwhile. */
  every(ms: number, fire: () => void): Timer;
}

function timeOf(timers: Timers): Time {
  const start = (ms: number, fire: () => void, keepsProcess: boolean): Timer => {
    let handle: NodeJS.Timeout;
    const wait = (leftMs: number): void => {
      const onDue = leftMs > timerMsMax ? (): void => wait(leftMs - timerMsMax) : fire;
      handle = timers.setTimeout(onDue, Math.min(leftMs, timerMsMax));
      if (!keepsProcess) handle.unref();
    };
    wait(ms);
    return { cancel: () => timers.clearTimeout(handle) };
  };
  return {
    nowMs: () => timers.performance.now(),
    after: (ms, fire) => start(ms, fire, true),
    later: (ms, fire) => start(ms, fire, false),
    every: (ms, fire) => {
      const handle = timers.setInterval(fire, ms).unref();
      return { cancel: () => timers.clearInterval(handle) };
    },
  };
}

/** Fake timers of a test do not change this time. */
export const realTime: Time = timeOf(realTimers);

/** For a transport of the caller. A test that fakes the network may also fake the time. */
export const globalTime: Time = timeOf(globalThis);

/** Waits. Also resolves when the signal fires. */
export function sleep(time: Time, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const timer = time.after(ms, finish);
    signal?.addEventListener("abort", finish, { once: true });
    if (signal?.aborted === true) finish();
  });
}

/** Like `queueMicrotask`, which Jest's fake timers replace. */
export function soon(run: () => void): void {
  // oxlint-disable-next-line typescript/no-floating-promises -- an error of `run` must end the process, as in a microtask
  Promise.resolve().then(run);
}
