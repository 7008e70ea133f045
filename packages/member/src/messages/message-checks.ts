import { emptyBytes, type LogIndex, runAtOnce, type Steps } from "@quorate/base";
import { type ConfState, type Message, type MessageChannel, MessageType, type Snapshot } from "@quorate/raft";
import { decodeV2StoreInParts, txnBytesAtOnce, type V2Limits } from "@quorate/state";
import { clusterFault, snapshotMembersMax } from "@quorate/datadir";
import { entriesFault, type EntryContext } from "./entry-checks.ts";

/** Limits for the v2 store of a snapshot. Each member has a name in it, even if it was removed. */
const v2Limits: V2Limits = { membersMax: snapshotMembersMax + 1, namesMax: 50_000, nodeBytesMax: 128 * 1024 };

/**
 * Reads, heartbeats and votes have a context of up to 16 bytes. The receiver stores it and sends it back, perhaps to a
 * sender that reads nothing.
 */
const contextBytesMax = 1024;

/** Entries after a snapshot need higher indexes, and indexes end at 2^53 - 1. */
const snapshotIndexMax: LogIndex = 2 ** 52;

/** What the checks need to know about the member. */
export interface CheckContext extends EntryContext {
  /** Returns the revision of the database that has arrived for the snapshot at `index`. */
  receivedRevision(index: LogIndex): number | undefined;
  /** A newer database has at least this revision. */
  readonly revisionMin: number;
}

/**
 * Returns why Raft must not get a message of another member. Undefined if it may.
 *
 * An entry that cannot be applied ends every member at each start once it is committed. So proposals are checked before
 * they get into the log. Their leader has done this for the entries of an append. But anybody can post one, so those are
 * checked again.
 *
 * @param isContentChecked whether `contentFault` has already found no fault.
 */
export function messageFault(message: Message, context: CheckContext, isContentChecked = false): string | undefined {
  if (contextBytes(message) > contextBytesMax) return "the context is too large";
  const fault = message.type === MessageType.snap ? snapshotFault(message.snapshot, context) : undefined;
  if (fault !== undefined || isContentChecked || !hasCheckedContent(message, context.channel)) return fault;
  return runAtOnce(contentFault(message, context));
}

/** Tells whether a message can have entries or data that end members. */
function hasCheckedContent({ type }: Message, channel: MessageChannel): boolean {
  return type === MessageType.prop || type === MessageType.snap || (type === MessageType.app && channel === "posted");
}

/** Tells whether `contentFault` could take long. Entries can have thousands of operations. */
export function isLongCheck(message: Message, channel: MessageChannel): boolean {
  return hasCheckedContent(message, channel) && contentBytes(message) > txnBytesAtOnce;
}

/** Returns the size of the entries and of the data of the snapshot. */
export function contentBytes({ entries, snapshot }: Message): number {
  let bytes = snapshot?.data.length ?? 0;
  for (const { data } of entries) bytes += data.length;
  return bytes;
}

/** Checks only the entries of a message and the data of its snapshot. The other parameters are those of `messageFault`. */
export function* contentFault(message: Message, context: CheckContext): Steps<string | undefined> {
  try {
    if (message.type !== MessageType.snap) return yield* entriesFault(message, context);
    const data = message.snapshot?.data ?? emptyBytes;
    const cluster = yield* decodeV2StoreInParts(data, v2Limits);
    return cluster === undefined ? undefined : clusterFault(cluster);
  } catch (error) {
    // Only the content of the message can cause errors here.
    return `the message cannot be decoded: ${String(error)}`;
  }
}

/** Returns the size of the context. A read has it in its only entry. */
function contextBytes({ type, context, entries }: Message): number {
  let bytes = context.length;
  if (type !== MessageType.readIndex && type !== MessageType.readIndexResp) return bytes;
  for (const { data } of entries) bytes += data.length;
  return bytes;
}

function toMemberCount({ voters, learners, votersOutgoing, learnersNext }: ConfState): number {
  return voters.length + learners.length + votersOutgoing.length + learnersNext.length;
}

function snapshotFault(snapshot: Snapshot | undefined, context: CheckContext): string | undefined {
  if (snapshot === undefined) return "the message has no snapshot";
  const { index, confState } = snapshot.metadata;
  if (index > snapshotIndexMax) return "the index of the snapshot is too high";
  if (toMemberCount(confState) > snapshotMembersMax) return "the snapshot has too many members";
  const revision = context.receivedRevision(index);
  if (revision === undefined) return "the database of the snapshot has not arrived";
  // Clients would see that the revision goes back. A member ends before it lets this happen.
  return revision < context.revisionMin ? "the database of the snapshot is older than that of this member" : undefined;
}
