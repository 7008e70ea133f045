import { crc32cUpdate, emptyBytes, hexId, utf8Encode } from "@quorate/base";
import type { Storage } from "@quorate/datadir";
import { confStateText } from "@quorate/raft";
import { encodeMemberJson } from "@quorate/state";
import type { VirtualClock } from "@quorate/base/testing";

/** The part of a member's state that follows from its log. */
export interface StateFacts {
  readonly revision: number;
  readonly compactRevision: number;
  /** HashKV of the newest revision. */
  readonly hash: number;
  /** Checksum of all keys at the compact revision, the oldest one that can be read. */
  readonly past: number;
  /** The members that the member has in memory. */
  readonly members: string;
  /** Rows of all other buckets, and the fields of `meta` that follow from the log. */
  readonly tables: string;
}

const buckets = ["alarm", "auth", "authRoles", "authUsers", "cluster", "lease", "members", "members_removed"];
const marks = ["consistent_index", "term", "confState", "storageVersion", "scheduledCompactRev"];

/** Reads the state of a storage. Its applied index must have been written, as after a start or a commit. */
export async function stateFacts(storage: Storage, clock: VirtualClock): Promise<StateFacts> {
  const { hash, hashRevision, compactRevision } = await clock.finish(storage.hashKv(0));
  return {
    revision: hashRevision,
    compactRevision,
    hash,
    past: pastOf(storage),
    members: membersOf(storage),
    tables: tablesOf(storage),
  };
}

function membersOf({ stateMachine }: Storage): string {
  const { membership } = stateMachine;
  const list = membership.list().map(encodeMemberJson);
  const configuration = confStateText(membership.confState());
  return `${list.join()} without ${membership.removed().map(hexId).join()}, ${configuration}`;
}

const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** Returns the oldest revision that can be read. */
export const oldestRevision = (compactRevision: number): number => Math.max(1, compactRevision);

/** Returns a checksum of rows; 0 when there are none. */
export function checksumOf(rows: Iterable<Uint8Array>): number {
  let sum = 0;
  for (const row of rows) sum = crc32cUpdate(sum, row);
  return sum;
}

/** Returns −1 when the revision cannot be read. */
function pastOf({ stateMachine }: Storage): number {
  const { store } = stateMachine;
  const found = store.range({ ...everything, revision: oldestRevision(store.compactRevision) });
  return found.kind === "ok" ? checksumOf(found.rows) : -1;
}

function tablesOf({ backend }: Storage): string {
  const { batch } = backend;
  const lines: string[] = [];
  for (const name of buckets) {
    batch.range(backend.bucket(utf8Encode(name)), emptyBytes, undefined, (key, value) => {
      lines.push(`${name} ${key.toHex()} ${value.toHex()}`);
    });
  }
  const meta = backend.bucket(utf8Encode("meta"));
  for (const name of marks) {
    const value = batch.get(meta, utf8Encode(name));
    if (value !== undefined) lines.push(`meta ${name} ${value.toHex()}`);
  }
  return lines.join("\n");
}

/** Describes the difference between two states. Returns undefined when they are equal. */
export function stateDifference(found: StateFacts, expected: StateFacts): string | undefined {
  if (found.revision !== expected.revision) return `revision ${found.revision}, not ${expected.revision}`;
  if (found.compactRevision !== expected.compactRevision) {
    return `compact revision ${found.compactRevision}, not ${expected.compactRevision}`;
  }
  if (found.past !== expected.past) return `other keys at revision ${oldestRevision(found.compactRevision)}`;
  if (found.hash !== expected.hash) return `HashKV ${found.hash}, not ${expected.hash}`;
  if (found.members !== expected.members) return `the members ${found.members}, not ${expected.members}`;
  if (found.tables === expected.tables) return undefined;
  const known = new Set(expected.tables.split("\n"));
  const row = found.tables.split("\n").find((line) => !known.has(line));
  return `the row "${row ?? "that is missing"}" of another bucket`;
}

/** Returns the number of rows in the `key` bucket. */
export function rowCount({ backend }: Storage): number {
  return backend.batch.count(backend.bucket(utf8Encode("key")));
}
