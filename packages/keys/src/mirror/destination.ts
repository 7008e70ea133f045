/**
 * Writes to the destination of a mirror, through outages and on slow links.
 *
 * A write without an answer is sent again, but its first attempt may still arrive. Suppose that a frozen member holds
 * `k=1`. The mirror repeats that at another member, and then writes `k=2`. When the first member wakes up, `k` is 1 again.
 *
 * So each transaction compares the revision of one existing key, the guard. After an unknown outcome, the mirror writes
 * that key again with its own value, which voids all earlier attempts. The price is one more version of that key.
 */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  decodeKeyValue,
  type KeyValue,
  KvError,
  newCompare,
  type RequestOp,
} from "@quorate/api";
import { compareBytes, equalBytes, errorText } from "@quorate/base";
import { type Client, isOutcomeUnknown, Status, ClientError } from "@quorate/client";
import { KeysError } from "../errors.ts";
import { batchBytesMax } from "../plan.ts";
import { shortKeyText } from "../quoting.ts";
import { keyAfter, type RequestRange } from "../ranges.ts";
import { type MirrorWrite, nested, toOperation, withRanges } from "./operations.ts";
import { isTooLarge, Outages, withoutTimeout } from "./outages.ts";

/** The deadline of a write doubles up to this time. */
const writeMsMax = 600_000;
/** A write of this size tells the speed of the link. */
const measuredBytes = 64 * 1024;
const pageKeys = 10_000;

export interface DestinationOptions {
  readonly range: Required<RequestRange>;
  readonly opsMax: number;
  /** The first deadline of a small write. */
  readonly timeoutMs: number;
  readonly report: (text: string) => void;
}

/** The writes of one revision of the source. */
export interface MirrorRevision {
  readonly revision: number;
  readonly writes: readonly MirrorWrite[];
}

type Guard = Pick<KeyValue, "key" | "modRevision">;

export const writeBytesOf = (writes: readonly MirrorWrite[]): number =>
  writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);

export class MirrorDestination {
  /** False for a user who may only write. */
  mayRead = true;
  readonly #client: Client;
  readonly #options: DestinationOptions;
  readonly #outages: Outages;
  #guard: Guard | undefined;
  #msPerByte = 0;

  constructor(client: Client, options: DestinationOptions) {
    this.#client = client;
    this.#options = options;
    this.#outages = new Outages(client, "destination", options.report);
  }

  /** Makes the first call. It does not wait, so that a wrong address is an error. */
  async open(): Promise<void> {
    try {
      await this.#client.range({ ...this.#options.range, countOnly: true });
    } catch (error) {
      if (!(error instanceof KvError && error.code === "permissionDenied")) throw error;
      this.mayRead = false;
    }
  }

  /** Yields the current keys in order. */
  async *keys(): AsyncGenerator<KeyValue, void> {
    if (this.mayRead) yield* this.#outages.keys(this.#options.range, 0);
  }

  /** Writes revisions that share no key in one transaction. If it is too large, it writes smaller ones. */
  async write(revisions: readonly MirrorRevision[]): Promise<void> {
    const writes = revisions.flatMap((one) => one.writes);
    const [first] = revisions;
    if (first === undefined) return;
    const operations = await this.#operationsOf(writes);
    let refusal = await this.#commit(writes, operations, this.mayRead);
    if (refusal === undefined) return;
    if (revisions.length > 1) return await this.#writeHalves(revisions);
    // A request may have just fitted the source.
    refusal = await this.#commit(writes, operations, false);
    if (refusal === undefined) return;
    const advice = "Raise --max-request-bytes and --max-txn-ops of the destination to those of the source.";
    const [only] = writes;
    if (writes.length === 1 && only !== undefined)
      throw new KeysError(`the destination refuses the key ${shortKeyText(only.key)}: ${errorText(refusal)}`, advice);
    this.#options.report(
      `Warning: revision ${first.revision} is copied in parts, because the destination refuses it: ${errorText(refusal)}. ${advice}`,
    );
    await this.#writeHalves(writes.map((write) => ({ revision: first.revision, writes: [write] })));
  }

  async #writeHalves(revisions: readonly MirrorRevision[]): Promise<void> {
    await this.write(revisions.slice(0, revisions.length >> 1));
    await this.write(revisions.slice(revisions.length >> 1));
  }

  async #operationsOf(writes: readonly MirrorWrite[]): Promise<RequestOp[]> {
    const { opsMax } = this.#options;
    const deleted = writes.filter(({ value }) => value === undefined).map(({ key }) => key);
    const isLarge = deleted.length > opsMax || (deleted.length > 1 && writeBytesOf(writes) > batchBytesMax);
    if (!isLarge || !this.mayRead) return nested(writes.map(toOperation), opsMax);
    deleted.sort(compareBytes);
    const rangeEnd = keyAfter(deleted.at(-1) as Uint8Array);
    const existing: Uint8Array[] = [];
    for (let key = deleted[0]; key !== undefined;) {
      const request = { key, rangeEnd, keysOnly: true, limit: pageKeys };
      const { kvs, more } = await this.#outages.read(() => this.#client.range(request, withoutTimeout));
      for (const row of kvs) existing.push(decodeKeyValue(row).key);
      key = more ? keyAfter(existing.at(-1) as Uint8Array) : undefined;
    }
    return nested(withRanges(writes, existing), opsMax);
  }

  /** Returns the refusal of a request that is too large. */
  async #commit(writes: readonly MirrorWrite[], success: RequestOp[], isGuarded: boolean): Promise<unknown> {
    const client = this.#client;
    const bytes = writeBytesOf(writes);
    const options = { timeoutMs: this.#options.timeoutMs + 3 * bytes * this.#msPerByte };
    const put = isGuarded || success.length > 1 ? undefined : success[0]?.requestPut;
    for (let isInDoubt = false; ;) {
      try {
        if (isInDoubt) await this.#voidAttempts(options);
        isInDoubt = false;
        const compare = isGuarded ? [await this.#guardCompare()] : [];
        const startMs = client.nowMs();
        const { header, succeeded } =
          put === undefined
            ? await client.txn({ compare, success }, options)
            : { ...(await client.put(put, options)), succeeded: true };
        this.#outages.onAnswer();
        if (bytes >= measuredBytes) this.#msPerByte = (client.nowMs() - startMs) / bytes;
        if (succeeded) {
          this.#moveGuard(writes, header?.revision ?? 0);
          return undefined;
        }
        this.#guard = undefined;
      } catch (error) {
        if (isTooLarge(error)) return error;
        await this.#outages.pauseAfter(error);
        isInDoubt ||= isOutcomeUnknown(error);
        if (error instanceof ClientError && error.status === Status.deadlineExceeded)
          options.timeoutMs = Math.max(options.timeoutMs, Math.min(2 * options.timeoutMs, writeMsMax));
      }
    }
  }

  /** An empty range has no guard, so the comparison then tells that it is still empty. */
  async #guardCompare(): Promise<Compare> {
    const { range } = this.#options;
    if (this.#guard === undefined) {
      const [row] = (await this.#client.range({ ...range, keysOnly: true, limit: 1 }, withoutTimeout)).kvs;
      this.#guard = row && decodeKeyValue(row);
    }
    const { key, modRevision } = this.#guard ?? { key: range.key, modRevision: 0 };
    const end = this.#guard === undefined ? { rangeEnd: range.rangeEnd } : {};
    return { ...newCompare(), key, ...end, result: CompareResult.EQUAL, target: CompareTarget.MOD, modRevision };
  }

  #moveGuard(writes: readonly MirrorWrite[], modRevision: number): void {
    const put = writes.findLast(({ value }) => value !== undefined);
    const guard = this.#guard;
    if (put !== undefined) this.#guard = { key: put.key, modRevision };
    else if (guard !== undefined && writes.some(({ key }) => equalBytes(key, guard.key))) this.#guard = undefined;
  }

  async #voidAttempts(options: { readonly timeoutMs: number }): Promise<void> {
    if (this.#guard === undefined || !this.mayRead) return;
    const { key } = this.#guard;
    try {
      const { header } = await this.#client.put({ key, ignoreValue: true, ignoreLease: true }, options);
      this.#guard = { key, modRevision: header?.revision ?? 0 };
    } catch (error) {
      if (!(error instanceof KvError && error.code === "keyNotFound")) throw error;
      this.#guard = undefined;
    }
  }
}
