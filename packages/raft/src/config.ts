// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { invariant, type Logger, type LogIndex, type MemberId, type Random, type Term } from "@quorate/base";
import type { Snapshot } from "./types.ts";

/** Settings of the Raft core. A limit in bytes can be Infinity. */
export interface RaftConfig {
  readonly id: MemberId;
  /**
   * Minimum of ticks without a leader before an election. The timeout is random in [electionTicks, 2 × electionTicks).
   */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly random: Random;
  /** A candidate first asks whether it could win, before it starts a new term (§9.6). */
  readonly preVote: boolean;
  /** A leader without a quorum steps down, and members with a leader ignore vote requests (§6.2). */
  readonly checkQuorum: boolean;
  /** Maximum size of the encoded entries in one append. It contains at least one entry. */
  readonly sizePerMessageMax: number;
  readonly inflightMessagesMax: number;
  /** Maximum size of unacknowledged data to one member. At least `sizePerMessageMax`. */
  readonly inflightBytesMax: number;
  /** Maximum size of uncommitted data of a leader. If there is none, a proposal of any size is accepted. */
  readonly uncommittedBytesMax: number;
  /** Maximum size of the encoded entries that are being applied. One entry is always allowed. */
  readonly committedBytesPerReadyMax: number;
  readonly disableProposalForwarding?: boolean;
  /** A leader steps down as soon as it has applied its own removal. */
  readonly stepDownOnRemoval: boolean;
  /** A request for a vote and its refusal contain the commit index. etcd's library neither sends nor reads this. */
  readonly tellsCommitToCandidates?: boolean;
  /** Asked before each vote and pre-vote for a log that ends at `lastIndex`, also before this member's own. */
  readonly allowsVote?: (term: Term, lastIndex: LogIndex, lastTerm: Term) => boolean;
  readonly logger: Logger;
  /**
   * Returns the latest snapshot for the member `to`, which lags behind, or undefined if it is not ready yet. The
   * configuration of the snapshot must be the one at its index, also during `applyConfChange`.
   */
  readonly snapshot: (to: MemberId) => Snapshot | undefined;
}

/** Checks the settings. */
export function checkConfig(config: RaftConfig): void {
  const { electionTicks, heartbeatTicks } = config;
  invariant(config.id !== 0n, "the member has no ID");
  invariant(heartbeatTicks > 0, "heartbeat ticks must be positive", () => ({ heartbeatTicks }));
  invariant(electionTicks > heartbeatTicks, "election ticks must exceed heartbeat ticks", () => ({ electionTicks }));
  invariant(config.inflightMessagesMax > 0, "inflightMessagesMax must be positive");
  invariant(config.sizePerMessageMax >= 0, "sizePerMessageMax must not be negative");
  invariant(config.inflightBytesMax >= config.sizePerMessageMax, "inflightBytesMax must be at least sizePerMessageMax");
  invariant(config.inflightBytesMax > 0, "inflightBytesMax must be positive");
  invariant(config.uncommittedBytesMax > 0, "uncommittedBytesMax must be positive");
  invariant(config.committedBytesPerReadyMax > 0, "committedBytesPerReadyMax must be positive");
}
