/** Writes a plan in transactions. Each key is guarded by a compare, so no change since the plan is overwritten. */
import {
  CompareTarget,
  decodeKeyValue,
  KvError,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  type RequestOp,
} from "@quorate/api";
import { errorText, invariant, mapAhead, toLeaseId } from "@quorate/base";
import { type Client, ClientError, isOutcomeUnknown, Status } from "@quorate/client";
import { KeysError } from "./errors.ts";
import { type KeyDifference, isSame, type KeyPlan, type Skipped, type TransactionRule } from "./plan.ts";
import { shortKeyText } from "./quoting.ts";
import type { ReadOptions } from "./ranges.ts";
import { unlessDenied } from "./readable-ranges.ts";

export interface Applied {
  /** The keys that were left out, in addition to those of the plan. */
  readonly skipped: Skipped[];
  /** Those of its transactions, in order. */
  readonly revisions: number[];
}

/** A plan was applied only in part, or not at all. */
export class StoppedError extends KeysError {
  /** As in `Applied`. */
  readonly revisions: readonly number[];
  /** The outcome of one more transaction is unknown. */
  readonly mayHaveWrittenMore: boolean;

  constructor(message: string, advice: string, { revisions }: Applied, mayHaveWrittenMore = false) {
    super(message, advice);
    this.revisions = revisions;
    this.mayHaveWrittenMore = mayHaveWrittenMore;
  }
}

export const waitOnClock = ({ time }: Client, ms: number): Promise<void> =>
  new Promise((resolve) => time.after(ms, resolve));

const leaseCallsMax = 64;

/** Returns the keys that can get their lease, and adds the others to `skipped`. `isUsable` gets one key of each lease. */
async function withUsableLeases<Key extends KeyDifference>(
  keys: readonly Key[],
  skipped: Skipped[],
  why: Skipped["why"],
  isUsable: (lease: bigint, sample: Key) => Promise<boolean>,
): Promise<Key[]> {
  const samples = new Map(keys.flatMap((one) => (one.wanted?.lease ? [[one.wanted.lease, one] as const] : [])));
  const unusable = new Set<bigint | undefined>();
  const ask = async ([id, sample]: [bigint, Key]) => ({ id, isGood: await isUsable(id, sample) });
  for await (const { id, isGood } of mapAhead(samples, leaseCallsMax, ask)) if (!isGood) unusable.add(id);
  for (const one of keys) if (unusable.has(one.wanted?.lease) && one.isOptional !== true) skipped.push({ ...one, why });
  return keys.filter((one) => !unusable.has(one.wanted?.lease));
}

/** Returns the keys whose lease has not ended, and adds the others to `skipped`. */
export const withLiveLeases = <Key extends KeyDifference>(
  client: Client,
  keys: readonly Key[],
  skipped: Skipped[],
): Promise<Key[]> =>
  withUsableLeases(keys, skipped, "leaseEnded", async (id) => (await client.leaseTimeToLive(toLeaseId(id))).ttl >= 0);

/**
 * Returns the keys whose lease the user may use, and adds the others to `skipped`.
 *
 * A put with a lease needs the permission to write all keys of that lease. No read tells that, and the versions of etcd
 * differ in it. But a member checks both branches of a transaction, and one without a comparison never takes the second.
 * So a put in that branch tests the permission, and writes nothing.
 */
function withPermittedLeases(
  client: Client,
  keys: readonly KeyDifference[],
  skipped: Skipped[],
): Promise<KeyDifference[]> {
  const mayPut = async (key: Uint8Array, lease: bigint): Promise<boolean> => {
    const failure = [{ ...newRequestOp(), requestPut: { ...newPutRequest(), key, lease: toLeaseId(lease) } }];
    return (await client.txn({ failure }).catch(unlessDenied)) !== undefined;
  };
  // If the key is refused without its lease too, the lease is not the cause.
  const isUsable = async (lease: bigint, { key }: KeyDifference): Promise<boolean> =>
    (await mayPut(key, lease)) || !(await mayPut(key, 0n));
  return withUsableLeases(keys, skipped, "leaseDenied", isUsable);
}

const toOp = ({ key, wanted }: KeyDifference): RequestOp =>
  wanted === undefined
    ? { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key } }
    : { ...newRequestOp(), requestPut: { ...newPutRequest(), key, value: wanted.value, lease: wanted.lease } };

/** Writes all keys or none, and updates `applied`. @returns the keys for another attempt, which are fewer. */
async function attempt(
  client: Client,
  keys: readonly KeyDifference[],
  absentKey: Uint8Array | undefined,
  applied: Applied,
): Promise<KeyDifference[]> {
  const { skipped } = applied;
  const unchanged = { ...newCompare(), target: CompareTarget.MOD };
  const guarded = absentKey === undefined ? keys : [...keys, { key: absentKey, now: undefined }];
  const compare = guarded.map(({ key, now }) => ({ ...unchanged, key, modRevision: now?.modRevision ?? 0 }));
  const failure = guarded.map(({ key }) => ({ ...newRequestOp(), requestRange: { ...newRangeRequest(), key } }));
  try {
    const { succeeded, responses, header } = await client.txn({ compare, success: keys.map(toOp), failure });
    if (succeeded) {
      if (header !== undefined) applied.revisions.push(header.revision);
      return [];
    }
    if (absentKey !== undefined && responses.at(-1)?.responseRange?.kvs[0] !== undefined)
      throw new KeysError(`a client has created ${shortKeyText(absentKey)} meanwhile`);
    const left: KeyDifference[] = [];
    for (const [at, one] of keys.entries()) {
      const row = responses[at]?.responseRange?.kvs[0];
      const now = row && decodeKeyValue(row);
      if (now?.modRevision === one.now?.modRevision) left.push(one);
      else if (!isSame(one.wanted, now) && one.isOptional !== true) skipped.push({ ...one, why: "changed" });
    }
    invariant(left.length < keys.length, "a failed comparison shows a changed key");
    return left;
  } catch (error) {
    const code = error instanceof KvError ? error.code : undefined;
    if (code !== "leaseNotFound" && code !== "permissionDenied") throw error;
    const left = await (code === "leaseNotFound" ? withLiveLeases : withPermittedLeases)(client, keys, skipped);
    if (left.length === keys.length) throw error;
    return left;
  }
}

const isTooLarge = (error: unknown): boolean =>
  error instanceof KvError
    ? error.code === "tooManyOps" || error.code === "requestTooLarge"
    : error instanceof ClientError && error.status === Status.resourceExhausted;

/** Returns what to do after a transaction has failed. Undefined if the error does not tell. */
function adviceFor(error: unknown, command: string, [first, second]: readonly KeyDifference[]): string | undefined {
  if (first === undefined || !isTooLarge(error))
    return error instanceof KvError || error instanceof ClientError ? error.explanation : undefined;
  if (second !== undefined) return `Run the ${command} again with a lower --max-txn-ops.`;
  const size = `The value of ${shortKeyText(first.key)} has ${first.wanted?.value.length ?? 0} bytes.`;
  return `${size} Shorten it, or raise --max-request-bytes of the members and of this command.`;
}

/**
 * @param command names the work in errors.
 * @param options the signal stops the work between two transactions.
 * @param select gets the keys of each transaction at its turn, and returns those that are still to be written.
 * @throws StoppedError
 */
export async function applyPlan(
  client: Client,
  { transactions, rules }: KeyPlan,
  command: "undo" | "import",
  { signal, onProgress }: ReadOptions = {},
  select?: (keys: readonly KeyDifference[], rule?: TransactionRule) => Promise<readonly KeyDifference[]>,
): Promise<Applied> {
  const applied: Applied = { skipped: [], revisions: [] };
  const again = `Run the ${command} again. It shows what is left to do.`;
  for (const [done, keys] of transactions.entries()) {
    const stopped = `the ${command} has stopped after ${done} of ${transactions.length} transactions`;
    const { pauseMs = 0, absentKey } = rules?.[done] ?? {};
    if (pauseMs > 0) await waitOnClock(client, pauseMs);
    if (signal?.aborted === true) throw new StoppedError(`${stopped}: it was interrupted`, again, applied);
    try {
      let left = (await select?.(keys, rules?.[done])) ?? keys;
      while (left.length > 0) left = await attempt(client, left, absentKey, applied);
    } catch (error) {
      const isUnknown = isOutcomeUnknown(error) && !isTooLarge(error);
      const advice = [adviceFor(error, command, keys), isUnknown ? again : undefined].filter(Boolean).join("\n");
      throw new StoppedError(`${stopped}: ${errorText(error)}`, advice || again, applied, isUnknown);
    }
    onProgress?.(done + 1, transactions.length);
  }
  return applied;
}
