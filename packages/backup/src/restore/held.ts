/** A history is *held* from the moment that the cluster leaves it, until an operator agrees. Nothing of it is pruned. */
import { shellWord } from "@quorate/api";
import type { History } from "../format/names.ts";
import type { Target } from "../target.ts";

export const endOf = ({ pieces }: History): number => pieces.at(-1)?.last ?? 0;

export interface HeldHistory extends History {
  /** The newest history is known to have its revisions up to this one. */
  readonly shared: number;
}

const partings = ({ notes }: History): number[] => notes.flatMap(({ kind, value }) => (kind === "parted" ? value : []));

/** The cluster may have gone back further with each later history. Nothing is known of one that has no note, or has expired. */
function sharedSince({ number }: History, histories: readonly History[]): number {
  const left = histories.slice(0, -1).filter((one) => one.number >= number);
  const isKnown = number + left.length === histories.at(-1)?.number && left.every((one) => partings(one).length > 0);
  return isKnown ? Math.min(...left.flatMap(partings)) : 1;
}

function isHeld(history: History, next: History | undefined): boolean {
  if (next === undefined) return false;
  // Another ID gets into a target only through --accept-cluster. A note says that the old cluster was running all the same.
  const isReplaced = next.number === history.number + 1 && next.clusterId !== history.clusterId;
  if (isReplaced && partings(history).length === 0) return false;
  return !history.notes.some(({ kind, value }) => kind === "released" && value >= endOf(history));
}

export const heldHistories = (histories: readonly History[]): HeldHistory[] =>
  histories
    .filter((history, at) => isHeld(history, histories[at + 1]))
    .map((history) => ({ ...history, shared: sharedSince(history, histories) }));

export function heldText(history: HeldHistory): string {
  const first = history.shared + 1;
  const last = endOf(history);
  const lacking = first > last ? "" : `, and may lack the writes of its revisions ${first} to ${last}`;
  return `the cluster does not continue history ${history.name}${lacking}`;
}

export function heldAdvice({ store }: Target, history: HeldHistory): string {
  const identity = history.pieces.some(({ isEncrypted }) => isEncrypted) ? " --identity KEY-FILE" : "";
  const target = shellWord(store.name) + identity;
  const undo = `quoratectl undo --all-keys --from ${target} --history ${history.number} --lost-after ${history.shared}`;
  return `\`${undo}\` brings them back. When the cluster is as it should be, run \`quoratectl backup accept ${target}\`.`;
}
