/**
 * Checks what the clients see while they run, in bounded memory. It shares no code with the product.
 *
 * Each watcher follows the whole store, so it must get every revision once and in order. The first one that reaches a
 * revision updates a model of the store. All other reports about that revision must agree with it: those of the other
 * watchers, the acknowledgement of its write, and each list.
 */
import { crc32 } from "node:zlib";

/** A put, or without a value a deletion. */
export interface Change {
  readonly key: string;
  readonly value?: string;
}

export interface StoredKey {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
}

/** Only `write` changes the keys below this prefix, apart from expiring leases. Lists read all of them. */
export const dataPrefix = "data/";

/** A revision is forgotten when the slowest watcher is this far past it. No call takes that long. */
const revisionsKept = 100_000;

const textOf = ({ key, value }: Change): string =>
  value === undefined ? `delete ${key}` : `put ${key} ${value.length}:${crc32(value)}`;
const checksumOf = (stored: StoredKey): number => crc32(`${textOf(stored)} ${stored.modRevision}`);

export class Ledger {
  readonly #fail: (problem: string) => void;
  /** The checksum of each key at `#revision`. */
  readonly #model: Map<string, number>;
  #revision: number;
  /** The XOR of the checksums below `dataPrefix`. */
  #dataChecksum = 0;
  #acknowledged: number;
  readonly #watchers: Map<string, number>;
  readonly #reports: Map<number, { changes?: string; data?: string }> = new Map();
  /** The puts that were sent, and that no watcher has seen yet. */
  readonly #unseen: Set<string> = new Set();
  /** For each key with a lease, the earliest time at which it may expire. */
  readonly #expiriesMs: Map<string, number> = new Map();
  #holder: { readonly signal: AbortSignal } | undefined;
  #token = 0;

  /** @param start the whole store, which has no key below `dataPrefix` yet. */
  constructor(
    start: { readonly revision: number; readonly keys: readonly StoredKey[] },
    watchers: readonly string[],
    fail: (problem: string) => void,
  ) {
    this.#fail = fail;
    this.#model = new Map(start.keys.map((stored) => [stored.key, checksumOf(stored)]));
    this.#revision = this.#acknowledged = start.revision;
    this.#watchers = new Map(watchers.map((name) => [name, start.revision]));
    this.#agree(start.revision, "data", "0", "the start");
  }

  /** The highest revision of an acknowledged write. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** The highest revision that all watchers have seen. */
  get watched(): number {
    return Math.min(...this.#watchers.values());
  }

  nextRevisionOf(watcher: string): number {
    return (this.#watchers.get(watcher) as number) + 1;
  }

  #agree(revision: number, subject: "changes" | "data", report: string, source: string): void {
    if (revision <= this.watched - revisionsKept) return this.#fail(`${source} names the old revision ${revision}`);
    const reports = this.#reports.get(revision) ?? {};
    this.#reports.set(revision, reports);
    const first = (reports[subject] ??= report);
    if (first !== report) this.#fail(`the ${subject} at revision ${revision}: ${source} has ${report}, not ${first}`);
  }

  #expectFrom(least: number, revision: number, source: string): void {
    if (revision < least) this.#fail(`${source} got the revision ${revision}, where ${least} or more was due`);
  }

  /**
   * Records a write. No two puts may have the same key and value.
   *
   * @param send returns the revision of the write, or undefined if it has changed nothing. Its error is passed on.
   */
  async write(change: Change, send: () => Promise<number | undefined>): Promise<void> {
    const text = textOf(change);
    const isPut = change.value !== undefined;
    const before = this.#acknowledged;
    const notApplied = (): void => {
      if (isPut && !this.#unseen.delete(text)) this.#fail(`${text} was refused, but a watcher has seen it`);
    };
    if (isPut) this.#unseen.add(text);
    const revision = await send().catch((error: unknown) => {
      if ((error as { outcome?: string }).outcome === "not-applied") notApplied();
      throw error;
    });
    if (revision === undefined) return notApplied();
    this.#expectFrom(before + 1, revision, text);
    this.#agree(revision, "changes", text, "the writer");
    this.#acknowledged = Math.max(this.#acknowledged, revision);
  }

  /** Call it before the lease is granted. */
  willExpire(key: string, earliestMs: number): void {
    this.#expiriesMs.set(key, earliestMs);
  }

  onEvents(watcher: string, revision: number, changes: readonly Change[], nowMs: number): void {
    const due = this.nextRevisionOf(watcher);
    if (revision !== due) this.#fail(`the watcher at ${watcher} got the revision ${revision} instead of ${due}`);
    this.#agree(revision, "changes", changes.map(textOf).join(), `the watcher at ${watcher}`);
    if (revision > this.#revision) {
      this.#revision = revision;
      for (const change of changes) this.#apply(change, nowMs);
      this.#agree(revision, "data", String(this.#dataChecksum), "the model");
    }
    this.#watchers.set(watcher, revision);
    this.#reports.delete(this.watched - revisionsKept);
  }

  #apply(change: Change, nowMs: number): void {
    const { key, value } = change;
    const old = this.#model.get(key) ?? 0;
    if (value === undefined) this.#model.delete(key);
    else this.#model.set(key, checksumOf({ key, value, modRevision: this.#revision }));
    if (!key.startsWith(dataPrefix)) return;
    this.#dataChecksum ^= old ^ (this.#model.get(key) ?? 0);
    if (value === undefined) {
      const earlyMs = (this.#expiriesMs.get(key) ?? 0) - nowMs;
      if (earlyMs > 0) this.#fail(`${key} expired ${Math.ceil(earlyMs)} ms early`);
      this.#expiriesMs.delete(key);
    } else if (!this.#unseen.delete(textOf(change))) {
      this.#fail(`${textOf(change)} at revision ${this.#revision} was never sent, was refused, or is applied twice`);
    }
  }

  /** Records a linearizable list of all keys below `dataPrefix`. */
  async list(read: () => Promise<{ revision: number; keys: readonly StoredKey[] }>): Promise<void> {
    const before = this.#acknowledged;
    const { revision, keys } = await read();
    this.#expectFrom(before, revision, "a list");
    this.#agree(revision, "data", String(keys.reduce((sum, stored) => sum ^ checksumOf(stored), 0)), "a list");
  }

  /** Records the time in which a client holds the lock. It ends early if the signal tells of a lost session. */
  async hold(lock: { readonly token: number; readonly signal: AbortSignal }, work: () => Promise<void>): Promise<void> {
    if (this.#holder?.signal.aborted === false) this.#fail(`${this.#token} and ${lock.token} hold the lock together`);
    if (lock.token <= this.#token) this.#fail(`the token of the lock went from ${this.#token} to ${lock.token}`);
    this.#holder = lock;
    this.#token = lock.token;
    await work().finally(() => {
      if (this.#holder === lock) this.#holder = undefined;
    });
  }

  /** Returns the keys in which a whole store differs from the model. */
  differences(keys: readonly StoredKey[]): string[] {
    const stored = new Map(keys.map((one) => [one.key, checksumOf(one)]));
    const all = new Set([...stored.keys(), ...this.#model.keys()]);
    return [...all].filter((key) => stored.get(key) !== this.#model.get(key));
  }
}
