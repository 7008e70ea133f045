import type { LogIndex, MemberId, Term } from "@quorate/base";
import type { MembershipEffect } from "@quorate/state";

/** A change of state that other parts of the member must know about. The loop dispatches each effect. */
export type Effect =
  /** There is a new leader, or none any more. */
  | { readonly kind: "leaderChanged"; readonly lead: MemberId }
  /** Entries up to `index` are applied. */
  | { readonly kind: "applied"; readonly index: LogIndex }
  /** An empty entry was applied: the first entry of a new leader, or a replacement for a change that Raft refused. */
  | { readonly kind: "leaderEntryApplied"; readonly term: Term }
  /** The entry at `index` changed the members. */
  | { readonly kind: "membersChanged"; readonly index: LogIndex; readonly change: MembershipEffect }
  /** The entry at `index` is one that etcd cannot read. */
  | { readonly kind: "jointEntryApplied"; readonly index: LogIndex }
  /** A received snapshot replaced the state. It may contain proposals up to the ordinal `lastIncluded`. */
  | { readonly kind: "stateReplaced"; readonly lastIncluded: number };
