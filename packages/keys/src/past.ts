/** The old versions of keys. The cluster has them until it compacts, and a backup has them for longer. */
import type { KeyValue } from "@quorate/api";
import { copyBytes, mapAhead } from "@quorate/base";
import type { Client, WatchEvent } from "@quorate/client";
import type { KeyVersion } from "./history/newest-versions.ts";
import { historyOf } from "./history/versions.ts";
import { compactRevisionOf, readHead, readKey, readKeyNames, type RequestRange } from "./ranges.ts";
import { searchRange } from "./search.ts";

export interface PastVersion extends KeyVersion {
  /** When a backup agent has received it, if that is known. */
  readonly atMs?: number | undefined;
}

export interface ReplayRequest {
  readonly ranges: readonly RequestRange[];
  readonly first: number;
  /** With `first - 1`, the replay has no changes. */
  readonly last: number;
  /** Selects among the keys of the ranges. */
  readonly wants?: (key: Uint8Array) => boolean;
}

export interface KeyPast {
  /** Looks at the revisions from `last` down to `first`. */
  lastDeletionOf(key: Uint8Array, last?: number, first?: number): Promise<PastVersion | undefined>;
  /** Returns the lowest `first` of a replay that reaches this revision, or that revision itself. */
  knownSince(revision: number): Promise<number>;
  /**
   * Visits the keys as they were before `first`, and then their changes up to `last`. Older versions may precede them.
   * The versions of one key come in their order. To keep one, copy it with `copyOfVersion`.
   *
   * @returns false if some changes may be missing. @throws if the state before `first` is not known.
   */
  replay(replay: ReplayRequest, visit: (version: PastVersion) => void): Promise<boolean>;
}

/** A view would keep a whole segment of a backup in memory. */
export const copyOfVersion = (kv: KeyValue): KeyValue => ({
  ...kv,
  key: copyBytes(kv.key),
  value: copyBytes(kv.value),
});

/** Returns the version of a key at a revision. */
export async function versionAt(past: KeyPast, key: Uint8Array, revision: number): Promise<KeyValue | undefined> {
  let found: KeyValue | undefined;
  await past.replay({ ranges: [{ key }], first: revision + 1, last: revision }, ({ type, kv }) => {
    found = type === "put" ? copyOfVersion(kv) : undefined;
  });
  return found;
}

const readsMax = 32;

/**
 * Its methods throw the errors of the client, such as `compacted`.
 *
 * @param silenceMs how long to wait for the next change.
 * @param readable a key that the user may read.
 */
export function clusterPast(client: Client, silenceMs: number, readable: Uint8Array): KeyPast {
  async function replayRange(
    range: RequestRange,
    { first, last, wants = () => true }: ReplayRequest,
    visit: (version: PastVersion) => void,
  ): Promise<boolean> {
    const keys: Uint8Array[] = [];
    for await (const key of readKeyNames(client, range, first - 1)) if (wants(key)) keys.push(key);
    for await (const kv of mapAhead(keys, readsMax, (key) => readKey(client, key, first - 1)))
      if (kv !== undefined) visit({ type: "put", kv });
    const onEvents = (events: readonly WatchEvent[]): void => {
      for (const event of events) if (event.kv.modRevision <= last && wants(event.kv.key)) visit(event);
    };
    const end = await searchRange(client, range, { first, last, silenceMs, onEvents });
    return end.isComplete && end.first === first;
  }

  return {
    async knownSince(revision) {
      const compacted = await compactRevisionOf(
        client,
        readable,
        (await readHead(client, undefined, readable)).revision,
      );
      return Math.min(revision, Math.max(1, compacted) + 1);
    },
    lastDeletionOf: async (key, last = Infinity, since = 1) =>
      (await historyOf(client, { key }, { silenceMs, since })).versions.find(
        ({ type, kv }) => type === "delete" && kv.modRevision <= last,
      ),
    async replay(replay, visit) {
      let isComplete = true;
      for (const range of replay.ranges) if (!(await replayRange(range, replay, visit))) isComplete = false;
      return isComplete;
    },
  };
}
