/** Node's own timers. Test runners replace the global ones with fakes, but sockets live in real time. */
import { performance } from "node:perf_hooks";
import { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from "node:timers";

export type Timers = Pick<
  typeof globalThis,
  "clearInterval" | "clearTimeout" | "setImmediate" | "setInterval" | "setTimeout"
> & { readonly performance: { now(): number } };

/** A copy, because some runners also replace the exports of `node:timers`. */
export const realTimers: Timers = { clearInterval, clearTimeout, performance, setImmediate, setInterval, setTimeout };
