/** What an operator sees and decides when the cluster has left a timeline. */
import { plural } from "@quorate/base";
import { allKeys } from "@quorate/keys";
import { BackupError, UnrestorableError } from "../errors.ts";
import { liveKeys, withDatabase } from "../format/database.ts";
import type { Timeline } from "../format/names.ts";
import { withScratchFile } from "../scratch.ts";
import type { BackupTarget } from "../target.ts";
import { timeText } from "../times.ts";
import type { LongTask } from "../work.ts";
import { lastRevisionOf, retainedTimelines } from "./retained.ts";
import { chooseTimeline, type RestoreRequest } from "./point.ts";
import { rebuild } from "./rebuild.ts";

async function keysText(target: BackupTarget, timeline: Timeline, path: string, work: LongTask): Promise<string> {
  try {
    await rebuild(target, timeline, {}, path, work);
  } catch (error) {
    if (error instanceof UnrestorableError) return `an unknown number of keys (${error.message})`;
    throw error;
  }
  const { size } = await withDatabase(path, "read", (database) => liveKeys(database, [allKeys], () => true));
  return `${size} ${plural(size, "key")}`;
}

/** Returns a line for each retained timeline and for those after it, with the number of keys at its end. */
export async function retainedTimelineLines(
  target: BackupTarget,
  timelines: readonly Timeline[],
  work: LongTask,
): Promise<string[]> {
  const from = retainedTimelines(timelines)[0]?.number ?? Infinity;
  const lines: string[] = [];
  for (const timeline of timelines.filter(({ number }) => number >= from)) {
    const keys = await withScratchFile((path) => keysText(target, timeline, path, work));
    const time = timeText(timeline.segments.at(-1)?.lastMs ?? 0);
    lines.push(
      `  timeline ${timeline.name} has ${keys}, and ends with revision ${lastRevisionOf(timeline)} of ${time}`,
    );
  }
  return lines;
}

/** Like `chooseTimeline`, but the user must name a timeline that follows a retained one. @throws BackupError */
export async function chooseSafely(
  target: BackupTarget,
  timelines: readonly Timeline[],
  request: RestoreRequest,
  work: LongTask,
): Promise<Timeline> {
  const chosen = chooseTimeline(timelines, request);
  const retained = retainedTimelines(timelines).find(({ number }) => number < chosen.number);
  if (retained === undefined || request.timeline !== undefined || request.revision !== undefined) return chosen;
  const error = new BackupError(
    `the cluster has left timeline ${retained.name}, so the newer state may lack writes`,
    `Choose a timeline by its number, such as --history ${retained.number}.`,
  );
  error.details = await retainedTimelineLines(target, timelines, work);
  throw error;
}

/** Records that an operator has agreed. The timeline then expires like any other. */
export const release = (target: BackupTarget, timeline: Timeline): Promise<void> =>
  target.writeNote(timeline.name, { kind: "released", value: lastRevisionOf(timeline) });
