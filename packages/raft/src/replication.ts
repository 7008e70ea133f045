// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { hexId, type MemberId, type Term } from "@quorate/base";
import { noEntries } from "./message.ts";
import type { Progress } from "./progress.ts";
import type { Raft } from "./raft.ts";
import { type Entry, type Message, MessageType } from "./types.ts";

/** Replication of the leader's log to the other members (§3.5). */

function payloadBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += (entries[i] as Entry).data.length;
  return bytes;
}

/**
 * Sends the next entries to a member, or a snapshot if they are compacted.
 *
 * @param evenEmpty whether to send a message without entries too, which contains the commit index.
 * @returns whether a message was sent.
 */
export function maybeSendAppend(raft: Raft, progress: Progress, evenEmpty: boolean): boolean {
  if (progress.isPaused()) return false;
  const { log } = raft;
  const previous = progress.next - 1;
  const previousTerm = log.term(previous);
  if (previousTerm === undefined) return maybeSendSnapshot(raft, progress);
  // At the limit of inflight messages, only empty appends are sent. They help if all inflight messages were lost.
  const isFull = progress.state === "replicate" && progress.inflights.isFull();
  const entries = isFull ? noEntries : log.tail(progress.next, raft.config.sizePerMessageMax);
  if (entries.length === 0 && !evenEmpty) return false;
  sendAppend(raft, progress, previousTerm, entries);
  return true;
}

/** Sends `entries`, which must start at `progress.next`. @param previousTerm the term of the entry before them. */
function sendAppend(raft: Raft, progress: Progress, previousTerm: Term, entries: readonly Entry[]): void {
  const message = raft.draft(MessageType.app, progress.id);
  message.index = progress.next - 1;
  message.logTerm = previousTerm;
  message.entries = entries;
  message.commit = raft.log.committed;
  raft.send(message);
  progress.onSentEntries(entries.length, payloadBytes(entries));
  progress.sentCommit = raft.log.committed;
}

function maybeSendSnapshot(raft: Raft, progress: Progress): boolean {
  if (!progress.recentActive) {
    raft.note("debug", `ignore sending snapshot to ${hexId(progress.id)} since it is not recently active`);
    return false;
  }
  const snapshot = raft.config.snapshot(progress.id);
  if (snapshot === undefined || snapshot.metadata.index === 0) {
    raft.note("debug", `failed to send snapshot to ${hexId(progress.id)} because snapshot is temporarily unavailable`);
    return false;
  }
  const { index, term } = snapshot.metadata;
  progress.becomeSnapshot(index);
  const indexes = `firstindex: ${raft.log.firstIndex}, commit: ${raft.log.committed}`;
  raft.note("debug", `[${indexes}] sent snapshot[index: ${index}, term: ${term}] to ${hexId(progress.id)}`);
  const message = raft.draft(MessageType.snap, progress.id);
  message.snapshot = snapshot;
  raft.send(message);
  return true;
}

/** Sends an append to all other members, except those for which the leader must wait. */
export function broadcastAppend(raft: Raft): void {
  for (const progress of raft.tracker.members) {
    if (progress.id !== raft.id) maybeSendAppend(raft, progress, true);
  }
}

/** Sends a heartbeat to all other members. The responses also confirm waiting reads. */
export function broadcastHeartbeat(raft: Raft): void {
  raft.readHeartbeatDue = false;
  const context = raft.readOnly.heartbeatContext();
  for (const progress of raft.tracker.members) {
    if (progress.id === raft.id) continue;
    const message = raft.draft(MessageType.heartbeat, progress.id);
    // Do not send a commit index above the last entry that the member has acknowledged.
    message.commit = Math.min(progress.match, raft.log.committed);
    message.context = context;
    raft.send(message);
    progress.sentCommit = message.commit;
  }
}

/** Called when the commit index has increased. */
export type OnCommit = (raft: Raft) => void;

/**
 * Handles the response to an append, including the leader's own.
 *
 * @param onCommit called if the commit index has increased, before it is sent to the other members.
 */
export function onAppendResponse(raft: Raft, progress: Progress, message: Message, onCommit: OnCommit): void {
  progress.recentActive = true;
  if (message.reject) {
    onAppendRejected(raft, progress, message);
    return;
  }
  const { log } = raft;
  const from = progress.id;
  if (message.index > log.lastIndex) {
    raft.note("warn", `ignored an append response from ${hexId(from)} for an index past the end of the log`, {
      index: message.index,
      lastindex: log.lastIndex,
    });
    return;
  }
  const caughtUp = progress.match === message.index && progress.state === "probe";
  if (!progress.maybeUpdate(message.index) && !caughtUp) return;
  resume(raft, progress, message);
  if (raft.maybeCommit()) {
    onCommit(raft);
    broadcastAppend(raft);
  } else if (from !== raft.id && progress.canBumpCommit(log.committed)) {
    maybeSendAppend(raft, progress, true);
  }
  if (from !== raft.id) {
    // After this response, several messages may be allowed.
    while (maybeSendAppend(raft, progress, false)) continue;
  }
  if (from === raft.leadTransferee && progress.match === log.lastIndex) {
    raft.note("info", `sent MsgTimeoutNow to ${hexId(from)} after received MsgAppResp`);
    sendTimeoutNow(raft, from);
  }
}

function resume(raft: Raft, progress: Progress, message: Message): void {
  switch (progress.state) {
    case "probe":
      progress.becomeReplicate();
      break;
    case "snapshot":
      // The leader's log has the next entries, so the snapshot is not needed any more.
      if (progress.match + 1 < raft.log.firstIndex) return;
      progress.becomeProbe();
      progress.becomeReplicate();
      break;
    case "replicate":
      progress.inflights.freeUpTo(message.index);
      break;
  }
}

/**
 * Handles a refused append. Goes back to an index at which the logs may match, with at most one step per term.
 *
 * ```
 *   index      1 2 3 4 5 6 7 8 9
 *   leader     1 3 3 3 5 5 5 5 5     refused at 9, hint (6, term 2):
 *   follower   1 1 1 1 2 2           the leader's 2 to 6 have higher terms, so they cannot match; continue after 1
 * ```
 */
function onAppendRejected(raft: Raft, progress: Progress, message: Message): void {
  let matchHint = message.rejectHint;
  if (message.logTerm > 0) matchHint = raft.log.findConflictByTerm(message.rejectHint, message.logTerm).index;
  if (message.commit > message.rejectHint) {
    onLostEntries(raft, progress, message, matchHint);
    return;
  }
  if (!progress.maybeDecrTo({ rejected: message.index, matchHint })) return;
  if (progress.state === "replicate") progress.becomeProbe();
  maybeSendAppend(raft, progress, true);
}

/**
 * Handles the report of a member that its log ends before the commit index, so that it has lost acknowledged entries.
 * The commit index stays the same. The leader sends the entries again, and counts the loss.
 *
 * Anybody can send such a report. If the leader believed it, it could send snapshots to healthy members, and nothing else
 * to them meanwhile. So it first sends an append without entries. A healthy member acknowledges it with its commit index.
 */
function onLostEntries(raft: Raft, progress: Progress, message: Message, matchHint: number): void {
  raft.note("warn", `${hexId(progress.id)} has lost entries that it acknowledged`, {
    match: progress.match,
    commit: message.commit,
    lastindex: message.rejectHint,
  });
  const { firstIndex, lastIndex } = raft.log;
  const previous = Math.max(firstIndex - 1, Math.min(matchHint, lastIndex));
  progress.regressTo(previous);
  sendAppend(raft, progress, raft.log.term(previous) ?? 0, noEntries);
  // Entries follow after the response, or after the next heartbeat if the append was lost.
  progress.flowPaused = true;
}

/** Continues replication after the response to a heartbeat. */
export function resumeAfterHeartbeat(raft: Raft, progress: Progress): void {
  progress.recentActive = true;
  progress.flowPaused = false;
  if (progress.match < raft.log.lastIndex || progress.state === "probe") maybeSendAppend(raft, progress, true);
}

/** Called when a snapshot was sent. @param failed also true if the result is unknown. */
export function onSnapshotStatus(raft: Raft, progress: Progress, failed: boolean): void {
  if (progress.state !== "snapshot") return;
  // After a failure, probing must not start after the snapshot.
  if (failed) progress.pendingSnapshot = 0;
  progress.becomeProbe();
  const outcome = failed ? "failed" : "succeeded";
  raft.note("debug", `snapshot ${outcome}, resumed sending replication messages to ${hexId(progress.id)}`);
  // Wait for the acknowledgement of the snapshot, or for the next heartbeat after a failure.
  progress.flowPaused = true;
}

/** Called when a connection is broken. Sent appends are probably lost. */
export function onUnreachable(raft: Raft, progress: Progress): void {
  if (progress.state === "replicate") progress.becomeProbe();
  raft.note("debug", `failed to send message to ${hexId(progress.id)} because it is unreachable`);
}

export function sendTimeoutNow(raft: Raft, to: MemberId): void {
  raft.send(raft.draft(MessageType.timeoutNow, to));
}
