/** Chooses the transferee for a leadership transfer. Writes wait during a transfer, so none starts unless it can help. */
import type { LogIndex, MemberId } from "@quorate/base";

/** A voter other than the leader. */
export interface PossibleTransferee {
  readonly id: MemberId;
  /** The last index that the voter has stored. */
  readonly match: LogIndex;
  /** The voter is disconnected, silent or fenced, its fsync is overdue, or it cannot catch up during a transfer. */
  readonly isUnfit: boolean;
  /** The last transfer to this voter has failed, perhaps because the voter is installing a snapshot. */
  readonly hasFailed: boolean;
}

export type TransferCause =
  /** The leader stops or loses its vote. The transferee must have stored the entry at `index`. */
  | { readonly kind: "leaving"; readonly index: LogIndex }
  /** `isBypassed`: a quorum commits fast enough without the leader's disk. */
  | { readonly kind: "overdue-disk"; readonly isBypassed: boolean };

/** Returns the transferee, or undefined if no transfer should start. Of equal voters, the first one wins. */
export function chooseTransferee(cause: TransferCause, others: readonly PossibleTransferee[]): MemberId | undefined {
  const fit = others.filter(({ isUnfit, match }) => !isUnfit && (cause.kind !== "leaving" || match >= cause.index));
  // A vote needs an fsync. If the transferee needs the vote of a slow disk, each election times out before that arrives.
  if (cause.kind === "overdue-disk" && !(cause.isBypassed && 2 * fit.length > others.length + 1)) return undefined;
  return fit.sort((a, b) => Number(a.hasFailed) - Number(b.hasFailed) || b.match - a.match)[0]?.id;
}
