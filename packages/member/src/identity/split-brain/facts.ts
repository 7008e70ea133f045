/** What goes into `decideSplitBrain`, and what comes out. The names of the rules are those of the table in `decide.ts`. */
import type { MemberId } from "@quorate/base";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import type { ConflictingPeer } from "../handshake/conflicting-peer.ts";

/** The last handshakes of the reachable members. `ConflictHandler` collects them when one shows a conflict. */
export interface ConflictFacts {
  readonly kind: "conflict";
  readonly own: Handshake;
  readonly branchPeers: readonly Handshake[];
  /** The conflicting peers. `removedVoters` are the voters of a peer that this member's timeline has removed. */
  readonly conflictingPeers: readonly (ConflictingPeer & { readonly removedVoters: readonly MemberId[] })[];
  /** The peer URLs that this directory records for this member. */
  readonly storedUrls: readonly string[];
  /**
   * The voters of this member's cluster. Until the member has applied its first entries: itself and all that it calls.
   */
  readonly voters: readonly MemberId[];
  readonly hasLeader: boolean;
  /** Whether this member has `--rejoin`, and its directory holds no write of a client. */
  readonly mayRejoin: boolean;
  /** The removal of its ID may only mean that a successor has its address. See `RejoinWatch`. */
  readonly mayHaveSuccessor: boolean;
}

export type ExitRule = "forced-out" | "claimed" | "outnumbered" | "outranked";

export interface ConflictExit {
  readonly kind: "exit";
  readonly rule: ExitRule;
  readonly conflictingPeers: readonly [ConflictingPeer, ...ConflictingPeer[]];
  /** The member was removed, so a supervisor must not start it again. */
  readonly isFinal: boolean;
}

export type ConflictStep =
  | { readonly kind: "stay" }
  | { readonly kind: "moved" | "replaced"; readonly witness: Handshake }
  | { readonly kind: "rejoin"; readonly peer: ConflictingPeer }
  | ConflictExit;

/** `fencedBy`: this conflicting peer has shown that the directory must take no part in Raft, also after a restart. */
export type ConflictDecision = ConflictStep & { readonly fencedBy: ConflictingPeer | undefined };

/** The reports of both branches. `BranchWatch` collects them after this member has met a recovered or restored one. */
export interface BranchFacts {
  readonly kind: "branches";
  readonly own: Handshake;
  /** The members of any branch that have just been heard. `isConfirmed`: a quorum has confirmed its state. */
  readonly heard: readonly { readonly handshake: Handshake; readonly isConfirmed: boolean }[];
  /** The last handshakes of all members of other branches that still matter, also of those that are off. */
  readonly remembered: readonly Handshake[];
  /** Whether each branch peer has answered, or has failed to, since the other branch was met. */
  readonly hasAskedBranchPeers: boolean;
}

export type BranchDecision =
  | { readonly kind: "stay" | "abstain" }
  | { readonly kind: "stop" | "join"; readonly other: Handshake }
  | { readonly kind: "resume"; readonly branchPeer: Handshake };

export type RecoveryRule =
  "dropped" | "removed" | "contained" | "stopped" | "chosen" | "rank" | "written" | "unwritten" | "no-quorum" | "apart";

/** The row of part R that fits a pair of members. */
export interface PairDecision {
  readonly rule: RecoveryRule;
  /** One of the two handshakes. */
  readonly loser: Handshake;
  readonly outcome: "joins" | "stops" | "waits";
}
