/** A history is *held* from the moment that the cluster leaves it, until an operator agrees. Nothing of it is pruned. */
import { shellWord } from "@quorate/api";
import type { History } from "../format/names.ts";
import type { Target } from "../target.ts";

export const endOf = ({ pieces }: History): number => pieces.at(-1)?.last ?? 0;

export const heldHistories = (histories: readonly History[]): History[] =>
  histories.filter((history, at) => {
    const next = histories[at + 1];
    // Another ID gets into a target only through --accept-cluster.
    if (next === undefined || (next.number === history.number + 1 && next.clusterId !== history.clusterId))
      return false;
    return !history.notes.some(({ kind, value }) => kind === "released" && value >= endOf(history));
  });

/** Agents of earlier releases wrote no note. */
function sharedOf({ notes }: History): number {
  const values = notes.filter(({ kind }) => kind === "parted").map(({ value }) => value);
  return values.length === 0 ? 1 : Math.min(...values);
}

export function heldText(history: History): string {
  const [first, last] = [sharedOf(history) + 1, endOf(history)];
  const lacking = first > last ? "" : `, and may lack the writes of its revisions ${first} to ${last}`;
  return `the cluster does not continue history ${history.name}${lacking}`;
}

export function heldAdvice({ store }: Target, history: History): string {
  const identity = history.pieces.some(({ isEncrypted }) => isEncrypted) ? " --identity KEY-FILE" : "";
  const target = shellWord(store.name) + identity;
  const undo = `quoratectl undo --all-keys --from ${target} --history ${history.number} --lost-after ${sharedOf(history)}`;
  return `\`${undo}\` brings them back. When the cluster is as it should be, run \`quoratectl backup accept ${target}\`.`;
}
