/**
 * `--jump-revision`: a forced cluster continues at a higher revision, as a restored one does.
 *
 * ```
 *   log        … old entries │ jump │ removals │ hard state      1. one append makes the decision durable
 *   database   … old entries │ jump                              2. applied and raised before the member runs
 *   snapshot                   ▲                                 3. no member ever receives the entries up to here
 * ```
 *
 * No member raises its revision when it applies the entry, because etcd could not do the same. Members that join get
 * the raised database with a snapshot. After a crash, the next start takes the missing steps, with or without the flag.
 */
import type { Backend } from "@quorate/backend";
import { emptyBytes, utf8Decode } from "@quorate/base";
import { bumpRevision } from "@quorate/mvcc";
import { type Entry, EntryType } from "@quorate/raft";
import {
  anonymous,
  encodeExtensionChange,
  encodeRaftRequest,
  encodeV2Store,
  type ExtensionRow,
  parseRaftRequest,
  RequestKind,
  type StateMachine,
  withExtensionChange,
} from "@quorate/state";
import { clockRevision, revisionGap } from "./clock-revision.ts";
import { rowsOf, type State, tablesOf } from "./database.ts";
import type { OpenedLog } from "./log-opening.ts";
import { applyOffline } from "./offline-apply.ts";
import type { DatabaseFiles } from "./received-database.ts";

/** The row with the time of the last jump, in milliseconds since 1970. */
const jumpKey = "revision-jump";

/** The jump also passes the revision in this row, which clients of another branch may have seen. */
export const revisionFloorKey = "revision-floor";

/** Returns the entry that records a jump at this time, and further rows. etcd skips it. */
export function jumpEntry(wallMs: number, more: readonly ExtensionRow[] = []): Pick<Entry, "type" | "data"> {
  const carrier = encodeRaftRequest(RequestKind.range, emptyBytes, { origin: 0, serial: 1, ...anonymous });
  const change = encodeExtensionChange({ rows: [{ key: jumpKey, value: String(Math.floor(wallMs)) }, ...more] });
  return { type: EntryType.normal, data: withExtensionChange(carrier, change) };
}

/** Matches the entry of a jump. It does not match rows that are copied for another member, which have a rank too. */
const jumpPattern = new RegExp(`^\\{"rows":\\[\\["${jumpKey}","-?\\d+"\\]`);

export const isJumpEntry = ({ type, data }: Entry): boolean =>
  type === EntryType.normal &&
  data.length > 0 &&
  jumpPattern.test(utf8Decode(parseRaftRequest(data).extension ?? emptyBytes));

/**
 * Raises the revision of a database that has just applied a jump entry, and commits it. `stateMachine` does not see the new
 * revision, so the caller must open the database again.
 */
export async function raiseRevision(backend: Backend, { extension, stamp }: StateMachine): Promise<number> {
  const wallMs = Number(extension.get(jumpKey) ?? Number.NaN);
  // The row is deleted in the same transaction, so the revision rises once.
  if (Number.isNaN(wallMs)) return stamp.revision;
  const seen = Math.max(stamp.revision, Number(extension.get(revisionFloorKey) ?? 0));
  const revision = clockRevision(seen, wallMs) ?? seen + revisionGap;
  bumpRevision(rowsOf(backend), tablesOf(backend).meta, stamp.revision, revision - stamp.revision);
  extension.put(jumpKey, "", stamp.index + 1);
  backend.onBeforeCommit = () => extension.write({ ...stamp, revision });
  await backend.commit();
  return revision;
}

/** Returns the jump of the forced start that ends the log. One whose append was torn never has an effect. */
export function unfinishedJump({ entries, hardState, memberId }: OpenedLog): Entry | undefined {
  const entry = entries.findLast(({ type }) => type === EntryType.normal);
  const isDecided = hardState.vote === memberId && hardState.commit === entries.at(-1)?.index;
  return isDecided && entry?.term === hardState.term && isJumpEntry(entry) ? entry : undefined;
}

/** Takes the steps 2 and 3. Returns the log after the snapshot. The caller must open the database again. */
export async function finishJump(
  { ports, snapshotter }: DatabaseFiles,
  opened: OpenedLog,
  { backend, stateMachine }: State,
  { index, term }: Entry,
): Promise<OpenedLog> {
  await applyOffline(
    backend,
    stateMachine,
    opened.entries.filter((entry) => entry.index <= index),
  );
  const revision = await raiseRevision(backend, stateMachine);
  const metadata = { index, term, confState: stateMachine.membership.confState() };
  const snapshot = { data: encodeV2Store(stateMachine.membership), metadata };
  await snapshotter.save(snapshot);
  await opened.wal.saveSnapshot(metadata);
  ports.logger.log("warn", "raised the revision; older ones count as compacted", { revision });
  return { ...opened, snapshot, skipped: undefined, entries: opened.entries.filter((entry) => entry.index > index) };
}
