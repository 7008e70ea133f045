/**
 * The content of a segment with events. Numbers are big endian.
 *
 * ```
 * segment     | length u32 | header: JSON | revision | revision | …
 * revision  | time u48 | is late u8 | length u32 | change | change | …
 * change    | is deletion u8 | length u32 | row: etcd's KeyValue, as in its database |
 * ```
 */
import { hexId, type LeaseId, toLeaseId } from "@quorate/base";
import { digestOf, type SnapshotFacts } from "./names.ts";
import { type AuthState, haveSameUsers, setupDigest } from "./setup.ts";

export interface RowChange {
  readonly isDeletion: boolean;
  readonly row: Uint8Array;
}

/** The values of `users` that name no state of the users. */
export const UsersState = { off: "off", unknown: "" } as const;

/**
 * Tells whether the users of a snapshot are right for a revision with these `users` of `Recorded`.
 *
 * @param auth from the content of the snapshot. Without it, the answer can be false although they are right.
 */
export function fitsSnapshot(users: string, { setup }: SnapshotFacts, auth?: AuthState): boolean {
  if (users === UsersState.off || haveSameUsers(users, setup)) return true;
  if (auth === undefined) return haveSameUsers(setup, setupDigest({ enabled: true, authRevision: Number(users) }, []));
  return auth.enabled && users === `${auth.authRevision}`;
}

/** One revision, as the agent has received it. */
export interface Recorded {
  readonly revision: number;
  readonly atMs: number;
  /** The agent was catching up, or its clock had jumped, so the revision may be much older than `atMs`. */
  readonly isLate: boolean;
  /** From `encodeChanges`. */
  readonly changes: Buffer;
  /**
   * What the cluster has told about its users after this revision: their revision, from etcd 3.4 the `setup` of a
   * snapshot, or a `UsersState`. Segments of 0.10.0 and earlier releases lack it.
   */
  readonly users?: string | undefined;
}

export interface Events {
  /** The plain digest of the revision before the first one, or `noMark`. */
  readonly previous: string;
  /** The time of the newest snapshot that the agent knew. A reader notices by it that a snapshot is missing. */
  readonly snapshotMs: number;
  /** The granted seconds of each lease in the rows. 0 if the cluster did not tell them. */
  readonly leases: ReadonlyMap<LeaseId, number>;
  /** Without gaps. */
  readonly revisions: readonly Recorded[];
}

/** Returns what the next segment has as `previous`. */
export const lastDigestOf = (revisions: readonly Recorded[]): string =>
  digestOf(...revisions.slice(-1).map(({ changes }) => changes));

const changeHeadBytes = 5;
const revisionHeadBytes = 11;

export function encodeChanges(changes: readonly RowChange[]): Buffer {
  const out = Buffer.allocUnsafe(changes.reduce((sum, { row }) => sum + changeHeadBytes + row.length, 0));
  let at = 0;
  for (const { isDeletion, row } of changes) {
    at = out.writeUInt32BE(row.length, out.writeUInt8(Number(isDeletion), at));
    out.set(row, at);
    at += row.length;
  }
  return out;
}

/** The rows are views of `bytes`. */
export function decodeChanges(bytes: Buffer): RowChange[] {
  const changes: RowChange[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + changeHeadBytes + bytes.readUInt32BE(at + 1);
    changes.push({ isDeletion: bytes[at] === 1, row: bytes.subarray(at + changeHeadBytes, end) });
    at = end;
  }
  return changes;
}

/** @param salt random text, so that the checksum of an encrypted segment confirms no guess of its content. */
export function encodeEvents({ previous, snapshotMs, leases, revisions }: Events, salt?: string): Buffer {
  const header = JSON.stringify({
    salt,
    previous,
    snapshotMs,
    leases: [...leases].map(([id, seconds]) => [hexId(id), seconds]),
    users: revisions.flatMap(({ revision, users }, at) =>
      users === revisions[at - 1]?.users ? [] : [[revision, users]],
    ),
  });
  const bytes = revisions.reduce((sum, { changes }) => sum + revisionHeadBytes + changes.length, 4 + header.length);
  const out = Buffer.allocUnsafe(bytes);
  let at = out.writeUInt32BE(header.length);
  at += out.write(header, at);
  for (const { atMs, isLate, changes } of revisions) {
    at = out.writeUIntBE(atMs, at, 6);
    at = out.writeUInt8(Number(isLate), at);
    at = out.writeUInt32BE(changes.length, at);
    at += changes.copy(out, at);
  }
  return out;
}

/** @param bytes must have passed their checksum. @param first the first revision, from the name of the segment. */
export function decodeEvents(bytes: Buffer, first: number): Events {
  let at = 4 + bytes.readUInt32BE(0);
  const header = JSON.parse(bytes.toString("utf8", 4, at)) as {
    previous: string;
    snapshotMs: number;
    leases: [string, number][];
    users?: [number, string][];
  };
  const usersFrom = new Map(header.users);
  const revisions: Recorded[] = [];
  for (let revision = first; at < bytes.length; revision++) {
    const end = at + revisionHeadBytes + bytes.readUInt32BE(at + 7);
    const changes = bytes.subarray(at + revisionHeadBytes, end);
    const users = usersFrom.get(revision) ?? revisions.at(-1)?.users;
    revisions.push({ revision, atMs: bytes.readUIntBE(at, 6), isLate: bytes[at + 6] === 1, changes, users });
    at = end;
  }
  const leases = new Map(header.leases.map(([id, seconds]) => [toLeaseId(BigInt(`0x${id}`)), seconds]));
  return { previous: header.previous, snapshotMs: header.snapshotMs, leases, revisions };
}
