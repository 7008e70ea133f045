import type { LogIndex, MemberId, Term } from "@quorate/base";
import type { ConfState } from "./types.ts";

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/** What a leader knows about one member, in the words of `/debug/vars`. */
export interface ProgressStatus {
  readonly id: MemberId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
  readonly isLearner: boolean;
  /** How often the member has lost entries that it had acknowledged to this leader. */
  readonly regressions: number;
}

/** A copy of a node's state. All lists are sorted by ID. */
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
  /** One row for each member, also for the leader. Empty in other roles. */
  readonly progress: readonly ProgressStatus[];
}
