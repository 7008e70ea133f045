import { mapAhead } from "@quorate/base";
import { LockedSegmentError, SegmentError } from "../errors.ts";
import type { Timeline, Segment } from "../format/names.ts";
import type { BackupTarget } from "../target.ts";
import type { LongTask } from "../work.ts";
import { routeTo, spansOf } from "./coverage.ts";
import { gapText, nearestText } from "./explain.ts";
import { withJumps } from "./jumps.ts";
import { identityAdvice, readsMax } from "./rebuild.ts";

export interface Check {
  readonly level: "ok" | "warning" | "error";
  readonly text: string;
  /** The text says why the keys were not compared with the cluster. */
  readonly isUncompared?: true;
}

async function damageOf(
  target: BackupTarget,
  segment: Segment,
  { signal }: LongTask,
): Promise<[Segment, SegmentError] | undefined> {
  try {
    for await (const _chunk of target.read(segment)) signal.throwIfAborted();
    return undefined;
  } catch (error) {
    if (!(error instanceof SegmentError)) throw error;
    return error.isGone ? undefined : [segment, error];
  }
}

const damageShownMax = 20;

/** Reads every segment, and names the gaps. */
export async function checkSegments(
  target: BackupTarget,
  { name, segments, notes }: Timeline,
  work: LongTask,
): Promise<Check[]> {
  const damaged = new Map<Segment, string>();
  let done = 0;
  let locked = 0;
  for await (const damage of mapAhead(segments, readsMax, (segment) => damageOf(target, segment, work))) {
    if (damage?.[1] instanceof LockedSegmentError) locked += 1;
    else if (damage !== undefined) damaged.set(damage[0], damage[1].message);
    work.onProgress("Reading segments:", ++done, segments.length, "items");
  }
  const intact = segments.filter((segment) => !damaged.has(segment));
  const spans = spansOf(intact);
  const checks: Check[] = [];
  const add = (isOk: boolean, text: string): number =>
    checks.push({ level: isOk ? "ok" : "error", text: `timeline ${name}: ${text}` });
  if (locked < segments.length)
    add(damaged.size === 0, `${intact.length - locked} of ${segments.length - locked} segments are intact`);
  if (locked > 0)
    add(false, `${locked} segments were not checked, because they fit no key in --identity. ${identityAdvice}`);
  for (const [segment, problem] of [...damaged].slice(0, damageShownMax)) {
    const first = segment.kind === "events" ? segment.first : segment.last;
    const lost = [first, segment.last].find((revision) => routeTo(intact, revision) === undefined);
    const effect = lost === undefined ? "Other segments have its revisions." : nearestText(spans, lost);
    checks.push({ level: "error", text: `${problem}. ${effect}` });
  }
  for (const { state, ...span } of withJumps(spansOf(segments), notes)) {
    if (state === "restorable" || state === "usersChanged") continue;
    if (state === "jumped") {
      add(true, `a recovery or a restore has skipped the revisions ${span.first} to ${span.last}, which is no gap`);
      continue;
    }
    const text = `${gapText(name, { state, ...span })}. ${nearestText(spans, span.first)}`;
    checks.push({ level: state === "missing" ? "error" : "warning", text });
  }
  return checks;
}
