/** Chooses the voter that takes over from a leader. Writes wait during a hand-over, so none starts unless it can help. */
import type { LogIndex, MemberId } from "@quorate/base";

/** A voter other than the leader. */
export interface PossibleHeir {
  readonly id: MemberId;
  /** It has stored the log up to here. */
  readonly match: LogIndex;
  /** It is disconnected, silent or fenced, its fsync is overdue, or it lags by more than a hand-over may take. */
  readonly isUnfit: boolean;
  /** The last hand-over to it has failed, perhaps because it installs a snapshot. */
  readonly hasFailed: boolean;
}

export type HandOverCause =
  /** The leader stops or loses its vote. The heir must have stored the entry at `index`. */
  | { readonly kind: "leaving"; readonly index: LogIndex }
  /** `isBypassed`: a quorum commits fast enough without the leader's disk. */
  | { readonly kind: "overdue-disk"; readonly isBypassed: boolean };

/** Returns undefined if no hand-over should start. Of equal voters, the first one wins. */
export function chooseHeir(cause: HandOverCause, others: readonly PossibleHeir[]): MemberId | undefined {
  const fit = others.filter(({ isUnfit, match }) => !isUnfit && (cause.kind !== "leaving" || match >= cause.index));
  // A vote needs an fsync. If the heir needs the vote of a slow disk, each election times out before that arrives.
  if (cause.kind === "overdue-disk" && !(cause.isBypassed && 2 * fit.length > others.length + 1)) return undefined;
  return fit.sort((a, b) => Number(a.hasFailed) - Number(b.hasFailed) || b.match - a.match)[0]?.id;
}
