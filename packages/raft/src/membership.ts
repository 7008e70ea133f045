// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { invariant, type LogIndex, noMember } from "@quorate/base";
import { type ConfChangeOutcome, changeConfiguration, toConfState } from "./configuration.ts";
import { answerRead, servePostponedReads } from "./leader.ts";
import { proposeLeaveJoint } from "./proposal.ts";
import type { Raft } from "./raft.ts";
import { broadcastAppend, maybeSendAppend } from "./replication.ts";
import type { ConfChange, ConfChangeV2, ConfState } from "./types.ts";

/** Changes of members. They take effect when their entry is applied (§4). */

const noMembers: ReadonlySet<never> = new Set();

/**
 * Applies a committed change of members.
 *
 * @param change "none" if the state machine refused the change. The configuration then stays the same.
 * @returns the new configuration.
 */
export function applyConfChange(raft: Raft, change: ConfChange | ConfChangeV2 | "none"): ConfState {
  const current = raft.tracker.configuration;
  // A snapshot arrived after this entry was returned for applying. It already contains this change and later ones.
  if (raft.log.pendingSnapshot !== undefined) return toConfState(current);
  const outcome: ConfChangeOutcome =
    change === "none" ? { configuration: current, fresh: noMembers } : changeConfiguration(current, change);
  // The caller passes "none" instead of an impossible change.
  invariant("configuration" in outcome, "a change of members cannot be applied", () => ({
    outcome,
    change,
    current: toConfState(current),
  }));
  raft.setConfiguration(outcome.configuration, outcome.fresh);
  if (raft.role === "leader") updateLeader(raft);
  return toConfState(outcome.configuration);
}

/**
 * Returns why a committed change of members has no effect. Undefined if it can be applied. Leaders refuse such changes,
 * so only a forged message can contain one.
 */
export function confChangeFault(raft: Raft, change: ConfChange | ConfChangeV2): string | undefined {
  if (raft.log.pendingSnapshot !== undefined) return undefined;
  const outcome = changeConfiguration(raft.tracker.configuration, change);
  return "refused" in outcome ? outcome.refused : undefined;
}

/** Updates the state of a leader after a change of members. */
function updateLeader(raft: Raft): void {
  const { tracker } = raft;
  const { voters, outgoing } = tracker.configuration;
  if (tracker.get(raft.id) === undefined || raft.isLearner) {
    if (raft.config.stepDownOnRemoval) raft.becomeFollower(raft.term, noMember);
    return;
  }
  if (raft.maybeCommit()) {
    // The new quorum may be smaller.
    servePostponedReads(raft);
    broadcastAppend(raft);
  } else {
    // Send entries to new members at once, not at the next heartbeat.
    for (const progress of tracker.members) {
      if (progress.id !== raft.id) maybeSendAppend(raft, progress, false);
    }
  }
  if (tracker.isOnlyVoter(raft.id)) {
    for (const request of raft.readOnly.takeAll()) answerRead(raft, request);
  }
  const target = raft.leadTransferee;
  if (!voters.has(target) && !outgoing.has(target)) raft.leadTransferee = noMember;
}

/** Called when all entries up to `index` are applied. */
export function onApplied(raft: Raft, index: LogIndex): void {
  raft.releaseUncommitted(raft.log.appliedTo(index));
  leaveJointIfDue(raft);
}

/** Called when the snapshot at `index` is installed. */
export function onSnapshotApplied(raft: Raft, index: LogIndex): void {
  raft.log.stableSnapshotTo(index);
  raft.releaseUncommitted(raft.log.appliedTo(index));
  leaveJointIfDue(raft);
}

/** Leaves a joint configuration with `autoLeave` as soon as it is applied. */
function leaveJointIfDue(raft: Raft): void {
  if (raft.role !== "leader" || !raft.tracker.configuration.autoLeave) return;
  if (raft.log.applied < raft.pendingConfIndex) return;
  const result = proposeLeaveJoint(raft);
  if (result.kind === "accepted") raft.note("info", "initiating automatic transition out of joint configuration");
  else raft.note("debug", `not initiating automatic transition out of joint configuration: ${result.reason}`);
}
