/** The changes of a keyspace, one revision at a time. */
import { throwIfAborted } from "../signals.ts";
import type { Calls } from "./calls.ts";
import { isPromise } from "./codecs.ts";
import {
  type Entry,
  entryOrError,
  entryOrSkip,
  keyIn,
  keyOf,
  type OnInvalid,
  printable,
  rangeIn,
  type Space,
} from "./entries.ts";
import { InputError, InvalidValueError } from "./errors.ts";
import { ContinuousWatch } from "./continuous-watch.ts";
import { type CallLimits, checkFunction, checkInteger, checkOptions, limitNames } from "./input.ts";

/** One change of one key. `previous` is the entry before it, if there was a valid one and it was asked for. */
export type Change<Value> = { readonly previous?: Entry<Value> } & (
  | ({ readonly type: "put" } & Entry<Value>)
  | { readonly type: "delete"; readonly key: string }
);

/** Changes that belong together. */
export interface Changes<Value> {
  readonly revision: number;
  readonly changes: readonly Change<Value>[];
}

/** `timeoutMs` limits the time until the watch has begun. */
export interface ChangesOptions extends CallLimits {
  /** The first revision. By default, the watch begins now, before the next write of this client. */
  readonly from?: number | undefined;
  /** Only this key. */
  readonly key?: string | undefined;
  /** Only keys that begin with this text. */
  readonly prefix?: string | undefined;
  /** Gives each change its `previous` entry. */
  readonly previous?: boolean | undefined;
  /** Receives values that do not fit the codec, and the watch skips them. By default, it throws the error. */
  readonly onInvalid?: OnInvalid | undefined;
}

/** Ends when you leave its loop, and with `close` of itself or its client. */
export interface Watch<Value> extends AsyncIterableIterator<Changes<Value>>, AsyncDisposable {
  /** Resolves when the watch has begun, so that it sees all later writes of other clients too. */
  readonly ready: Promise<void>;
  close(): Promise<void>;
}

/** A spread would take several times as long. */
function toPut<Value>({ key, value, modRevision, createRevision, version, leaseId }: Entry<Value>): Change<Value> {
  const put = { type: "put", key, value, modRevision, createRevision, version } as const;
  return leaseId === undefined ? put : printable({ ...put, leaseId });
}

async function* changesIn<Value>(
  history: ContinuousWatch,
  space: Space<Value>,
  { onInvalid, signal }: ChangesOptions,
): AsyncGenerator<Changes<Value>, void, undefined> {
  try {
    for (let events = await history.next(); events !== undefined; events = await history.next()) {
      let changes: Change<Value>[] = [];
      let at = 0;
      for (const { type, kv, prevKv } of events) {
        at += 1;
        const decoded = type === "put" ? entryOrSkip(space, kv, onInvalid) : undefined;
        const entry = isPromise(decoded) ? await decoded : decoded;
        const change: Change<Value> | undefined =
          type === "put" ? entry && toPut(entry) : { type, key: keyOf(space, kv) };
        const previous = prevKv && (await entryOrError(space, prevKv));
        const hasPrevious = previous !== undefined && !(previous instanceof InvalidValueError);
        if (change !== undefined) changes.push(hasPrevious ? printable({ ...change, previous }) : change);
        if (changes.length === 0 || events[at]?.kv.modRevision === kv.modRevision) continue;
        throwIfAborted(signal);
        yield { revision: kv.modRevision, changes };
        changes = [];
      }
    }
  } finally {
    history.close();
  }
}

export function watchIn<Value>(calls: Calls, space: Space<Value>, options: ChangesOptions): Watch<Value> {
  checkOptions("watch", options, [...limitNames, "from", "key", "prefix", "previous", "onInvalid"]);
  const { from, key, prefix, previous, onInvalid } = options;
  checkInteger("from", from, 1);
  checkFunction("onInvalid", onInvalid);
  if (key !== undefined && prefix !== undefined) throw new InputError("watch takes a key or a prefix, but not both");
  const range = key === undefined ? rangeIn(space, prefix) : { key: keyIn(space, key) };
  const history = new ContinuousWatch(calls, range, { ...options, prevKv: previous });
  const changes = changesIn(history, space, options);
  const close = async (): Promise<void> => {
    history.close();
    await changes.return();
  };
  const watch: Watch<Value> = {
    ready: history.started,
    next: () => changes.next(),
    return: () => close().then(() => ({ done: true, value: undefined })),
    close,
    [Symbol.asyncDispose]: close,
    [Symbol.asyncIterator]: () => watch,
  };
  return watch;
}
