/**
 * Finds the revisions that follow a change of users which no snapshot has. A restore refuses them, and `list` and
 * `verify` report them.
 *
 * The agent asks for the state of the users after each revision, so the last writes of a lost cluster have no answer.
 * That is no sign of a change, and these revisions can be restored.
 */
import { mapAhead } from "@quorate/base";
import { LockedSegmentError, SegmentError } from "../errors.ts";
import { authStateOf } from "../format/database.ts";
import { fitsSnapshot, UsersState } from "../format/events.ts";
import { type EventsSegment, type SnapshotSegment, snapshotsOf, type Timeline } from "../format/names.ts";
import type { AuthState } from "../format/setup.ts";
import type { BackupTarget } from "../target.ts";
import type { LongTask } from "../work.ts";
import { eventsAfter, type RevisionSpan, spansOf } from "./coverage.ts";
import type { ListedSpan } from "./jumps.ts";
import { readsMax, withSnapshot } from "./rebuild.ts";

/** Revisions in a row for which the agent has got the same answer. */
export interface AnswerRun extends Omit<RevisionSpan, "state"> {
  /** As in `Recorded`. */
  readonly users: string;
}

export interface JudgedRun extends Omit<RevisionSpan, "state"> {
  readonly verdict: "same" | "changed" | "unchecked";
}

/** A revision without an answer is judged by the next answer, or by a change before it. */
export function judgeRuns(runs: readonly AnswerRun[], fits: (users: string) => boolean): JudgedRun[] {
  const verdictOf = (run: AnswerRun | undefined): JudgedRun["verdict"] | undefined =>
    run && (fits(run.users) ? "same" : "changed");
  return runs.map(({ users, ...span }, at) => {
    // Its neighbours have other answers, so they are not unknown.
    const own = verdictOf(runs[users === UsersState.unknown ? at + 1 : at]);
    return { ...span, verdict: own ?? (verdictOf(runs[at - 1]) === "changed" ? "changed" : "unchecked") };
  });
}

/** Reads the answers after a snapshot, as far as intact segments lead. */
export async function answersAfter(
  target: BackupTarget,
  listed: Timeline,
  snapshot: SnapshotSegment,
  work: LongTask,
): Promise<AnswerRun[]> {
  const runs: AnswerRun[] = [];
  const end = (): number => runs.at(-1)?.last ?? snapshot.last;
  const read = (segment: EventsSegment) => target.readEvents(segment);
  const without = new Set<string>();
  for (let timeline = listed; ; timeline = await target.timeline(listed, { without })) {
    try {
      for await (const { revisions } of mapAhead(eventsAfter(timeline.segments, end()), readsMax, read)) {
        work.signal.throwIfAborted();
        for (const { revision, atMs, users = UsersState.unknown } of revisions) {
          if (revision <= end()) continue;
          const open = runs.at(-1)?.users === users ? runs.pop() : undefined;
          runs.push({ users, first: revision, firstMs: atMs, ...open, last: revision, lastMs: atMs });
        }
      }
      return runs;
    } catch (error) {
      if (!(error instanceof SegmentError) || error instanceof LockedSegmentError) throw error;
      without.add(error.path);
    }
  }
}

/** Like `spansOf`, but it also reads the events after the newest snapshot. @throws BackupError */
export async function spansWithUsers(target: BackupTarget, timeline: Timeline, work: LongTask): Promise<ListedSpan[]> {
  const spans = spansOf(timeline.segments);
  const snapshot = snapshotsOf(timeline.segments).at(-1);
  if (snapshot === undefined) return spans;
  const answers = await answersAfter(target, timeline, snapshot, work);
  const judge = (auth?: AuthState): JudgedRun[] => judgeRuns(answers, (users) => fitsSnapshot(users, snapshot, auth));
  const hasChange = (runs: readonly JudgedRun[]): boolean => runs.some(({ verdict }) => verdict === "changed");
  // The name of the snapshot usually explains all answers, which saves its download.
  const runs = hasChange(judge()) ? judge(await withSnapshot(target, snapshot, work, authStateOf)) : [];
  if (!hasChange(runs)) return spans;
  return spans.flatMap((span) => {
    if (snapshot.last < span.first || span.last < snapshot.last) return span;
    const parts: ListedSpan[] = [{ ...span, last: snapshot.last, lastMs: snapshot.lastMs }];
    for (const { verdict, first, firstMs, last, lastMs } of runs) {
      const state = verdict === "changed" ? "usersChanged" : "restorable";
      const open = parts.at(-1)?.state === state ? parts.pop() : undefined;
      parts.push({ state, first, firstMs, ...open, last, lastMs });
    }
    // Damage may have ended the reading early.
    return parts.map((part) => (part === parts.at(-1) ? { ...part, last: span.last, lastMs: span.lastMs } : part));
  });
}
