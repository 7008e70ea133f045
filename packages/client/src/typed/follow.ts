/** A copy of a keyspace that stays current: it lists, watches, and lists again if the history is gone. */
import { isDeepStrictEqual } from "node:util";
import type { KeyValue } from "@quorate/api";
import { AbortError } from "@quorate/base";
import { closedError, isTemporary } from "../errors.ts";
import { firstOf, throwIfAborted } from "../signals.ts";
import { soon } from "../time.ts";
import { CompactedError } from "../watch/watch-stream.ts";
import type { WatchEvent } from "../watch/watcher.ts";
import type { Calls } from "./calls.ts";
import { type Entry, entryOrError, keyOf, printable, rangeIn, type Space } from "./entries.ts";
import { InvalidValueError, RestoredError } from "./errors.ts";
import { notify, report } from "./handlers.ts";
import { ContinuousWatch, type KnownKeys } from "./continuous-watch.ts";
import { type CallLimits, checkFunction, checkOptions, checkText, limitNames } from "./input.ts";
import { pagesOf } from "./listing.ts";
import type { Change, Changes } from "./watch.ts";

/** `timeoutMs` limits each page of a list. */
export interface FollowOptions extends CallLimits {
  /** Only keys that begin with this text. */
  readonly prefix?: string | undefined;
  /**
   * Receives each `InvalidValueError`, refusals such as a lost permission, and the first error of an outage before
   * `ready`. The copy goes on, unless its first list is refused. By default, they are warnings of the process.
   */
  readonly onError?: ((error: Error) => unknown) | undefined;
  /** Called when `isStale` changes, between the first list and the end. */
  readonly onStale?: ((isStale: boolean) => unknown) | undefined;
}

/** The new state of a key. Undefined if it is deleted. */
type Update<Value> = readonly [key: string, state: Entry<Value> | InvalidValueError | undefined];

/** A loop over the changes. */
interface Reader<Value> {
  /** The keys that have changed since its last step, with their entries at that time. */
  readonly before: Map<string, Entry<Value> | undefined>;
  wake: (() => void) | undefined;
}

/** A copy of a keyspace that stays current. `keyspace.follow()` creates it. */
export class Follower<Value> implements AsyncIterable<Changes<Value>>, AsyncDisposable {
  #ready: Promise<void>;
  readonly #calls: Calls;
  readonly #space: Space<Value>;
  readonly #options: FollowOptions;
  readonly #current: Map<string, Entry<Value>> = new Map();
  readonly #invalid: Map<string, InvalidValueError> = new Map();
  readonly #readers: Set<Reader<Value>> = new Set();
  readonly #closing: AbortController = new AbortController();
  readonly #end: AbortSignal;
  readonly #ended: Promise<void>;
  #revision = 0;
  /** The last reported refusal. It is not reported again while it lasts. */
  #refusal = "";
  /** True while the watch works, and has delivered what it had missed. */
  #isCurrent = false;
  /** The last argument of `onStale`. */
  #wasStale = false;
  readonly #announce = (): void => {
    if (this.#end.aborted || this.isStale === this.#wasStale) return;
    this.#wasStale = this.isStale;
    notify(this.#options.onStale, this.#wasStale);
  };
  readonly #onCurrent = (isCurrent: boolean): void => {
    this.#isCurrent = isCurrent;
    soon(this.#announce);
  };

  /** @internal */
  constructor(calls: Calls, space: Space<Value>, options: FollowOptions) {
    checkOptions("follow", options, [...limitNames, "prefix", "onError", "onStale"]);
    checkText("prefix", options.prefix ?? "");
    checkFunction("onError", options.onError);
    checkFunction("onStale", options.onStale);
    if (calls.closing.aborted) throw closedError();
    this.#calls = calls;
    this.#space = space;
    this.#options = options;
    const end = firstOf(options.signal, calls.closing, this.#closing.signal);
    this.#end = end.signal;
    const attempt = this.#list();
    const first = attempt.catch((error: unknown) => this.#listAfter(error));
    this.#ready = attempt.then(
      () => undefined,
      (error: unknown) => {
        this.#ready = first.then(() => undefined);
        this.#ready.catch(() => undefined);
        throw error;
      },
    );
    this.#ready.catch(() => undefined);
    this.#ended = first
      .then(
        (known) => this.#run(known),
        (error: unknown) => {
          if (!this.#end.aborted) report(options.onError, error as Error);
          this.#closing.abort();
        },
      )
      .finally(() => {
        end.release();
        calls.connection.off("change", this.#announce);
        for (const reader of this.#readers) reader.wake?.();
      });
  }

  /** Waits for the cluster, if the first list has failed for an outage. */
  async #listAfter(error: unknown): Promise<KnownKeys> {
    if (!isTemporary(error)) throw error;
    report(this.#options.onError, error);
    return await this.#calls.persist(this.#end, () => this.#list());
  }

  /**
   * Resolves when `current` has the first list, and rejects if that list fails. After a refusal, the follower has ended.
   * After an outage it goes on, and `ready` is a new promise that waits until the cluster answers.
   */
  get ready(): Promise<void> {
    return this.#ready;
  }

  /** The entries by their keys, all at one revision. A key with an invalid value keeps its last valid entry. */
  get current(): ReadonlyMap<string, Entry<Value>> {
    return this.#current;
  }

  /** The keys whose stored value does not fit the codec. */
  get invalid(): ReadonlyMap<string, InvalidValueError> {
    return this.#invalid;
  }

  /** The revision of `current`. It goes back if the cluster is restored from a backup. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * True while `current` may lack changes: before `ready`, from the loss of its member until it has caught up, and after
   * the end. A cluster that hangs is noticed within seven seconds.
   */
  get isStale(): boolean {
    return !this.#isCurrent || this.#end.aborted || this.#calls.connection.error !== undefined;
  }

  async #run(first: KnownKeys): Promise<void> {
    this.#isCurrent = true;
    this.#calls.connection.on("change", this.#announce);
    let failures = 0;
    for (let known: KnownKeys | undefined = first; !this.#end.aborted; known = undefined) {
      try {
        known ??= await this.#list();
        const options = {
          from: this.#revision + 1,
          known,
          onCurrent: this.#onCurrent,
          signal: this.#end,
          timeoutMs: Number.POSITIVE_INFINITY,
        };
        const history = new ContinuousWatch(this.#calls, rangeIn(this.#space, this.#options.prefix), options);
        for (let events = await history.next(); events !== undefined; events = await history.next()) {
          await this.#onEvents(events);
          failures = 0;
        }
      } catch (error) {
        if (this.#end.aborted) return;
        this.#onCurrent(false);
        const isExpected = error instanceof CompactedError || error instanceof RestoredError || isTemporary(error);
        if (!isExpected && error instanceof Error && (error.message !== this.#refusal || failures === 0)) {
          this.#refusal = error.message;
          report(this.#options.onError, error);
        }
        await this.#calls.backOff(failures++, this.#end);
      }
    }
  }

  async #onEvents(events: readonly WatchEvent[]): Promise<void> {
    const updates: Update<Value>[] = [];
    for (const { type, kv } of events) {
      updates.push([keyOf(this.#space, kv), type === "put" ? await entryOrError(this.#space, kv) : undefined]);
    }
    this.#apply(updates, events.at(-1)?.kv.modRevision ?? this.#revision);
  }

  async #list(): Promise<KnownKeys> {
    const { prefix, timeoutMs } = this.#options;
    const states = new Map<string, Update<Value>[1]>();
    let revision = 0;
    let clusterId = 0n;
    let newest: KeyValue[] = [];
    try {
      for await (const { header, kvs } of pagesOf(this.#calls, this.#space, { prefix, timeoutMs, signal: this.#end })) {
        ({ revision, clusterId } = header);
        for (const kv of kvs) {
          states.set(keyOf(this.#space, kv), await entryOrError(this.#space, kv));
          if (kv.modRevision > (newest[0]?.modRevision ?? 0)) newest = [kv];
          else if (kv.modRevision === newest[0]?.modRevision) newest.push(kv);
        }
      }
    } catch (error) {
      if (error instanceof CompactedError) return await this.#list();
      throw error;
    }
    const gone = [...this.#current.keys(), ...this.#invalid.keys()].filter((key) => !states.has(key));
    const changed = [...states].filter(([key, state]) =>
      state instanceof InvalidValueError
        ? state.revision !== this.#invalid.get(key)?.revision
        : this.#invalid.has(key) || !isDeepStrictEqual(state, this.#current.get(key)),
    );
    this.#apply([...gone.map((key) => [key, undefined] as const), ...changed], revision);
    const count = (): number =>
      this.#current.size + [...this.#invalid.keys()].filter((key) => !this.#current.has(key)).length;
    return { clusterId, newest, count };
  }

  #apply(updates: readonly Update<Value>[], revision: number): void {
    if (this.#end.aborted) return;
    for (const [key, state] of updates) {
      if (state instanceof InvalidValueError) {
        this.#invalid.set(key, state);
        continue;
      }
      this.#invalid.delete(key);
      for (const { before } of this.#readers) {
        if (!before.has(key)) before.set(key, this.#current.get(key));
        if (before.get(key) === state) before.delete(key);
      }
      if (state === undefined) this.#current.delete(key);
      else this.#current.set(key, state);
    }
    this.#revision = revision;
    for (const reader of this.#readers) reader.wake?.();
    for (const [, state] of updates) if (state instanceof InvalidValueError) report(this.#options.onError, state);
  }

  /** Yields all entries first, and then the difference since the last step. A slow loop skips values between. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Changes<Value>, void, undefined> {
    await this.ready.catch((error: unknown) => {
      if (!(error instanceof AbortError)) throw error;
    });
    const reader: Reader<Value> = {
      before: new Map([...this.#current.keys()].map((key) => [key, undefined])),
      wake: undefined,
    };
    this.#readers.add(reader);
    try {
      for (let isFirst = true; !this.#end.aborted; isFirst = false) {
        if (isFirst || reader.before.size > 0) yield { revision: this.#revision, changes: this.#takeChanges(reader) };
        else {
          await new Promise<void>((resolve) => {
            reader.wake = resolve;
          });
        }
      }
      throwIfAborted(this.#options.signal);
    } finally {
      this.#readers.delete(reader);
    }
  }

  #takeChanges({ before }: Reader<Value>): Change<Value>[] {
    const changes = [...before].map(([key, previous]): Change<Value> => {
      const entry = this.#current.get(key);
      const change: Change<Value> = entry === undefined ? { type: "delete", key } : { type: "put", ...entry };
      return printable(previous === undefined ? change : { ...change, previous });
    });
    before.clear();
    return changes;
  }

  /** Ends the updates and all loops. `current` keeps its entries. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
