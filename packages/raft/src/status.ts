// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import type { LogIndex, MemberId, Term } from "@quorate/base";
import { toConfState } from "./configuration.ts";
import type { ProgressState } from "./progress.ts";
import type { Raft, Role } from "./raft.ts";
import type { ConfState } from "./types.ts";

/** What a leader knows about one member, or about itself. */
export interface ProgressStatus {
  readonly id: MemberId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: ProgressState;
  /** Whether the member has sent a message since the last quorum check. */
  readonly recentActive: boolean;
  /** Index of the snapshot that is being sent, or 0. */
  readonly pendingSnapshot: LogIndex;
  readonly isLearner: boolean;
  readonly isPaused: boolean;
  /** Number of unacknowledged appends. */
  readonly inflight: number;
  /** Number of times that the member has lost acknowledged entries in this term. This should always be 0. */
  readonly regressions: number;
}

/** The state of a member at one moment. */
export interface RaftStatus {
  readonly id: MemberId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: MemberId;
  readonly lead: MemberId;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly leadTransferee: MemberId;
  readonly config: ConfState;
  /** Sorted by ID. Empty unless this member is the leader. */
  readonly progress: readonly ProgressStatus[];
}

function progressOf(raft: Raft): ProgressStatus[] {
  return raft.tracker.members.map((progress) => ({
    id: progress.id,
    match: progress.match,
    next: progress.next,
    state: progress.state,
    recentActive: progress.recentActive,
    pendingSnapshot: progress.pendingSnapshot,
    isLearner: progress.isLearner,
    isPaused: progress.isPaused(),
    inflight: progress.inflights.count,
    regressions: progress.regressions,
  }));
}

export function raftStatusOf(raft: Raft): RaftStatus {
  const { log } = raft;
  return {
    id: raft.id,
    role: raft.role,
    term: raft.term,
    vote: raft.vote,
    lead: raft.lead,
    commit: log.committed,
    applied: log.applied,
    firstIndex: log.firstIndex,
    lastIndex: log.lastIndex,
    leadTransferee: raft.leadTransferee,
    config: toConfState(raft.tracker.configuration),
    progress: raft.role === "leader" ? progressOf(raft) : [],
  };
}
