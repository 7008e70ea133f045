/**
 * Deletes the keys of locks and registrations that a session has released, but that exist. A late request or a restored
 * backup brings such a key back, or a refusal leaves it. The session would keep it alive, and block its lock for ever.
 *
 * A key that is likely to return is watched for a while. A sweep over the keys of the lease finds all others. It runs
 * after each trouble with a connection, and from time to time, because a proxy hides such trouble.
 */
import { FilterType, type KeyValue } from "@quorate/api";
import { type Timer, utf8Encode } from "@quorate/base";
import { lockModeOf } from "../concurrency/queue-rules.ts";
import { releasedKeysOf } from "../concurrency/released-keys.ts";
import type { Session } from "../concurrency/session.ts";
import { untilEvent } from "../concurrency/waiting.ts";
import { isTemporary } from "../errors.ts";
import type { Calls } from "./calls.ts";
import { toText } from "./codecs.ts";
import { deleteOp, isUnchanged } from "./txn.ts";

const sweepEveryMs = 30_000;
/** Many calls fail together. One sweep after this time serves them all. */
const sweepAfterMs = 200;
const watchMs = 30_000;
const watchesMax = 16;

/** The call that has left the key has thrown the refusal already, and the next sweep tries again. */
const ignore = (): void => undefined;

/** Tells whether a stored key is, or may be, that of its current user. A backup may have that of an earlier one. */
type Owns = (kv: KeyValue) => boolean;

export class OrphanedKeys {
  readonly #calls: Calls;
  readonly #session: Session;
  /** The users of each key. */
  readonly #inUse: Map<string, readonly Owns[]> = new Map();
  /** Each ends the watch of a key. The oldest comes first. */
  readonly #watched: Map<string, () => void> = new Map();
  #next: { readonly timer: Timer; readonly afterMs: number } | undefined;
  #isSweeping = false;
  readonly #onContact = (): void => this.#plan(sweepAfterMs);

  constructor(calls: Calls, session: Session) {
    this.#calls = calls;
    this.#session = session;
  }

  /** Protects a key. Call the result once, when the key is released. */
  use(key: string, owns: Owns): () => void {
    this.#inUse.set(key, [...(this.#inUse.get(key) ?? []), owns]);
    return () => {
      const users = this.#inUse.get(key)?.filter((user) => user !== owns) ?? [];
      if (users.length > 0) this.#inUse.set(key, users);
      else this.#inUse.delete(key);
      // The watch has ignored the key while it was in use.
      this.#plan(this.#watched.has(key) ? 0 : sweepEveryMs);
    };
  }

  /** Deletes a key as soon as it exists without a user. */
  suspect(key: string): void {
    if (this.#session.signal.aborted) return;
    this.#watched.get(key)?.();
    const [endOldest] = this.#watched.values();
    if (this.#watched.size >= watchesMax) endOldest?.();
    const over = new AbortController();
    const end = (): void => {
      this.#watched.delete(key);
      timer.cancel();
      over.abort();
    };
    const timer = this.#calls.time.later(watchMs, end);
    this.#watched.set(key, end);
    const step = async (): Promise<"again"> => {
      const startRevision = (await this.remove(key)) + 1;
      await untilEvent(
        this.#calls.client,
        { key: utf8Encode(key), startRevision, filters: [FilterType.NODELETE] },
        over.signal,
      );
      return "again";
    };
    this.#calls.keepUp(over.signal, step, ignore);
  }

  /**
   * Deletes a key of this lease, unless it is in use. A later user writes the key again, so a late deletion misses it.
   *
   * @returns the revision at which the key was read.
   */
  async remove(name: string): Promise<number> {
    const calls = this.#calls;
    const { signal, leaseId } = this.#session;
    const key = utf8Encode(name);
    const { kv, revision } = await calls.readKey(key, signal);
    if (kv?.lease === leaseId && this.#inUse.get(name)?.some((owns) => owns(kv)) !== true) {
      const txn = { compare: [isUnchanged(key, kv.modRevision)], success: [deleteOp({ key })] };
      await calls.client.txn(txn, calls.request({ signal }));
    }
    return revision;
  }

  #plan(afterMs: number): void {
    if (this.#session.signal.aborted || (this.#next !== undefined && this.#next.afterMs <= afterMs)) return;
    this.#calls.caller.contact.listeners.add(this.#onContact);
    this.#next?.timer.cancel();
    this.#next = { afterMs, timer: this.#calls.time.later(afterMs, () => this.#onDue()) };
  }

  #onDue(): void {
    this.#next = undefined;
    if (this.#isSweeping) return this.#plan(sweepAfterMs);
    this.#isSweeping = true;
    const finish = (): void => {
      this.#isSweeping = false;
      this.#plan(sweepEveryMs);
    };
    this.#calls.persist(this.#session.signal, () => this.#sweep()).then(finish, finish);
  }

  async #sweep(): Promise<void> {
    const calls = this.#calls;
    const { signal, leaseId: lease } = this.#session;
    const { keys } = await calls.client.leaseTimeToLive(lease, true, calls.request({ signal }));
    for (const key of keys) {
      const name = toText(key);
      // Only this client writes the keys of shared locks, so their form is enough to know them.
      const isShared = lockModeOf({ key, lease }).mode !== "write";
      if (isShared ? this.#inUse.has(name) : !releasedKeysOf(this.#session).has(name)) continue;
      await this.remove(name).catch((error: unknown) => (isTemporary(error) ? Promise.reject(error) : undefined));
    }
  }

  /** Call this when the session has ended. */
  stop(): void {
    this.#calls.caller.contact.listeners.delete(this.#onContact);
    this.#next?.timer.cancel();
    for (const end of this.#watched.values()) end();
  }
}
