/** A timeline is *retained* from the moment that the cluster leaves it, until an operator agrees. Nothing of it is pruned. */
import { shellWord } from "@quorate/api";
import type { Timeline } from "../format/names.ts";
import type { BackupTarget } from "../target.ts";

export const lastRevisionOf = ({ segments }: Timeline): number => segments.at(-1)?.last ?? 0;

export interface RetainedTimeline extends Timeline {
  /** The newest timeline is known to have its revisions up to this one. */
  readonly shared: number;
}

const divergences = ({ notes }: Timeline): number[] =>
  notes.flatMap(({ kind, value }) => (kind === "parted" ? value : []));

/** The cluster may have gone back further with each later timeline. Nothing is known of one that has no note, or has expired. */
function sharedSince({ number }: Timeline, timelines: readonly Timeline[]): number {
  const left = timelines.slice(0, -1).filter((one) => one.number >= number);
  const isKnown = number + left.length === timelines.at(-1)?.number && left.every((one) => divergences(one).length > 0);
  return isKnown ? Math.min(...left.flatMap(divergences)) : 1;
}

function isRetained(timeline: Timeline, next: Timeline | undefined): boolean {
  if (next === undefined) return false;
  // Another ID gets into a target only through --accept-cluster. A note says that the old cluster was running all the same.
  const isReplaced = next.number === timeline.number + 1 && next.clusterId !== timeline.clusterId;
  if (isReplaced && divergences(timeline).length === 0) return false;
  return !timeline.notes.some(({ kind, value }) => kind === "released" && value >= lastRevisionOf(timeline));
}

export const retainedTimelines = (timelines: readonly Timeline[]): RetainedTimeline[] =>
  timelines
    .filter((timeline, at) => isRetained(timeline, timelines[at + 1]))
    .map((timeline) => ({ ...timeline, shared: sharedSince(timeline, timelines) }));

export function retainedText(timeline: RetainedTimeline): string {
  const first = timeline.shared + 1;
  const last = lastRevisionOf(timeline);
  const lacking = first > last ? "" : `, and may lack the writes of its revisions ${first} to ${last}`;
  return `the cluster does not continue timeline ${timeline.name}${lacking}`;
}

export function retainedAdvice({ store }: BackupTarget, timeline: RetainedTimeline): string {
  const identity = timeline.segments.some(({ isEncrypted }) => isEncrypted) ? " --identity KEY-FILE" : "";
  const target = shellWord(store.name) + identity;
  const undo = `quoratectl undo --all-keys --from ${target} --history ${timeline.number} --lost-after ${timeline.shared}`;
  return `\`${undo}\` brings them back. When the cluster is as it should be, run \`quoratectl backup accept ${target}\`.`;
}
