import type { LogIndex, MemberId, Random, Term } from "@quorate/base";
import type { RaftEvent } from "./events.ts";
import type { Entry, Snapshot } from "./types.ts";

/** The settings of a node. Each limit in bytes can be Infinity. A hook may read the node, but must give it no input. */
export interface RaftConfig {
  readonly id: MemberId;
  /** Each election timeout is drawn from `[electionTicks, 2 * electionTicks)`. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly random: Random;
  /** A member raises its term only after a quorum has said that it could win (§9.6). */
  readonly preVote: boolean;
  /** A leader steps down without a quorum (§6.2), and a member with a live leader ignores candidates (§4.2.3). */
  readonly checkQuorum: boolean;
  /** Encoded bytes of the entries in one append. The first entry always fits. */
  readonly sizePerMessageMax: number;
  /** Appends with entries that one replica has not acknowledged. */
  readonly inflightMessagesMax: number;
  /** Encoded bytes of these entries. The last append may cross the limit. */
  readonly inflightBytesMax: number;
  /** Proposed data that a leader has not committed. The first proposal and empty ones always fit. */
  readonly uncommittedBytesMax: number;
  /** Encoded bytes of the committed entries that the caller has taken and not applied. The first entry always fits. */
  readonly committedBytesPerReadyMax: number;
  /** Fencing: false forbids the vote in `term` for a candidate with this log, also if that is the member itself. */
  readonly allowsVote?: (term: Term, lastIndex: LogIndex, lastTerm: Term) => boolean;
  /**
   * Returns a snapshot for a replica. The caller may send a newer one, and must call `reportSnapshot` afterwards.
   * After undefined, the leader asks again when the replica has answered a later heartbeat.
   */
  readonly snapshot: (to: MemberId) => Snapshot | undefined;
  /**
   * Returns compacted entries for one append: at least one, starting at `first`. After "reading", the leader asks again
   * when the caller has called `onEntriesRead`. After undefined, the replica gets a snapshot.
   */
  readonly storedEntries?: (to: MemberId, first: LogIndex) => readonly Entry[] | "reading" | undefined;
  /** The first call can come from the node's constructor. */
  readonly onEvent?: (event: RaftEvent) => void;
}
