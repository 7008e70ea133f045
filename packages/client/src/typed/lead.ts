/** Runs work in one process of many. */
import { decodeKeyValue, SortOrder } from "@quorate/api";
import { kindOf } from "../concurrency/queue-rules.ts";
import { oldestOrNewest } from "../concurrency/queue.ts";
import { closedError } from "../errors.ts";
import { firstOf } from "../signals.ts";
import type { Calls } from "./calls.ts";
import { toText } from "./codecs.ts";
import { report } from "./handlers.ts";
import {
  type CallLimits,
  checkFunction,
  checkInteger,
  checkName,
  checkOptions,
  checkText,
  limitNames,
} from "./input.ts";
import { runTerm, type TermWork } from "./term.ts";
import type { LocalLocks } from "./local-locks.ts";

/** The options of `lead`. */
export interface LeadOptions extends CallLimits {
  /** Ends the campaign or the work. `lead` then resolves with undefined. */
  readonly signal?: AbortSignal | undefined;
  /** Limits the wait for each election. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Tells others who leads, for example an address. */
  readonly value?: string | undefined;
  /** After a crash, the next process waits for this time. Default: 15. */
  readonly ttlSeconds?: number | undefined;
  /** Receives each loss, and the first error of each outage. By default, they are warnings of the process. */
  readonly onError?: ((error: Error) => unknown) | undefined;
}

/** The process that leads now. */
export interface CurrentLeader {
  readonly value: string;
  readonly token: number;
}

export async function readLeader(calls: Calls, name: string, options?: CallLimits): Promise<CurrentLeader | undefined> {
  checkName("the name of the election", name);
  checkOptions("leader", options);
  const oldest = oldestOrNewest(name, SortOrder.ASCEND);
  const { kvs } = await calls.read("leader", name, options, (request) => calls.client.range(oldest, request));
  const kv = kvs[0] && decodeKeyValue(kvs[0]);
  if (kv === undefined || ["data", "registration"].includes(kindOf(name, kv))) return undefined;
  return { value: toText(kv.value), token: kv.createRevision };
}

/** See `Etcd.lead`. */
export async function lead<Result>(
  calls: Calls,
  turns: LocalLocks,
  name: string,
  work: TermWork<Result>,
  options: LeadOptions,
): Promise<Result | undefined> {
  checkName("the name of the election", name);
  checkFunction("the work of lead", work, true);
  checkOptions("lead", options, [...limitNames, "value", "ttlSeconds", "onError"]);
  checkText("value", options.value ?? "");
  checkInteger("ttlSeconds", options.ttlSeconds, 1);
  checkFunction("onError", options.onError);
  if (calls.closing.aborted) throw closedError();
  const stop = firstOf(options.signal, calls.closing);
  const { signal } = stop;
  const campaign = async (): Promise<Result | undefined> => {
    for (; !signal.aborted; await calls.backOff(0, signal)) {
      const ending = await runTerm(calls, turns, name, work, { ...options, label: options.value ?? "", signal }).catch(
        (error: unknown) => (signal.aborted ? undefined : Promise.reject(error)),
      );
      if (ending === undefined) break;
      if (!ending.isCutShort) return ending.kind === "returned" ? ending.value : await Promise.reject(ending.error);
      if (ending.kind === "threw" && ending.error instanceof Error) report(options.onError, ending.error);
      if (ending.loss !== undefined && !signal.aborted) report(options.onError, ending.loss);
    }
    return undefined;
  };
  return await calls.closeAfter(campaign()).finally(stop.release);
}
