/** Counts the calls that a fault costs the clients of the members that keep running. */
import { encodePutRequest, encodeRangeRequest, KVMethods } from "@quorate/api";
import { pause } from "../support/index.ts";
import { callDuring } from "./paced-calls.ts";

/** For puts and for gets. The timeout is that of etcdctl. */
const pace = { perSecond: 100, timeoutMs: 5000 };
/** The calls begin this long before the fault, and go on this long after it. */
const marginMs = 500;
const key: Uint8Array = Buffer.from("paced");

export class FailedCalls {
  /** The sums over all faults so far. */
  readonly puts: { sent: number; failed: number } = { sent: 0, failed: 0 };
  readonly gets: { sent: number; failed: number } = { sent: 0, failed: 0 };

  /** Sends puts and linearizable gets to `urls` while `fault` runs, and returns its result. */
  async during<T>(urls: readonly string[], fault: () => Promise<T>): Promise<T> {
    // A fixed delay would always put the fault at the same moment between two calls.
    const result = pause(marginMs + (Math.random() * 1000) / pace.perSecond).then(fault);
    const over = result.then(() => pause(marginMs));
    const count = async (kind: "puts" | "gets", method: string, request: Uint8Array): Promise<void> => {
      const { tookMs, errors } = await callDuring(over, { ...pace, urls, method, requestAt: () => request });
      this[kind].sent += tookMs.length + errors.length;
      this[kind].failed += errors.length;
    };
    await Promise.all([
      count("puts", KVMethods.put, encodePutRequest({ key, value: key })),
      count("gets", KVMethods.range, encodeRangeRequest({ key })),
    ]);
    return await result;
  }
}
