/** Plans the writes that take back only what some revisions have changed, as `git revert` does. */
import type { KeyValue } from "@quorate/api";
import { compareBytes, mapAhead, textOfBytes } from "@quorate/base";
import type { Client, WatchEvent } from "@quorate/client";
import type { UndoPlan } from "../kubernetes/object-plan.ts";
import type { KeyPast } from "../past.ts";
import { isSame } from "../plan.ts";
import { rangesAround, readKey, readRanges, type RequestRange } from "../ranges.ts";
import type { ScanCost } from "../scan-cost.ts";
import { searchRange, shortBatchRule } from "../search.ts";
import { changesByReads, changesByReplay, changesByWatch, isSameVersion, type NetChange } from "./net-changes.ts";
import { spanWith, type UndoSpan } from "./revision-spans.ts";
import { sparingLeases, type UndoDecision } from "./selection.ts";
import { headOfUndo, type Judged, toUndoPlan, type UndoScope } from "./undo.ts";

export interface RevertRequest extends UndoScope {
  readonly spans: readonly UndoSpan[];
  readonly cost: Pick<ScanCost, "warning">;
  /** How long to wait for the next event. */
  readonly silenceMs: number;
}

export interface RevertPlan extends UndoPlan {
  /** A sentence for the user about what could not be checked. */
  readonly doubt: string | undefined;
}

/** A scan of this many of the newest revisions is short, even in a large etcd. */
const shortScanRevisions = 10_000;
/** Reading this many keys takes about as long as starting a watch in etcd. */
const fewKeys = 10_000;
/** A request for one key costs about as much as this many keys in a page. */
const keysPerRequest = 20;
const readsMax = 32;

type Compared = NetChange & { readonly now: KeyValue | undefined };

function judgeRevert({ before, after, now, isInterleaved }: Compared): UndoDecision {
  if (isSame(before, now) || (isSame(before, after) && !isInterleaved)) return "leave";
  return sparingLeases(now, isInterleaved || !isSameVersion(after, now) ? "changedAgain" : "undo");
}

const toJudged = (one: Compared, isDeletedAgain: boolean): Judged => ({
  key: one.key,
  wanted: one.before,
  now: one.now,
  why: isDeletedAgain ? "changedAgain" : judgeRevert(one),
  isDeletedAgain,
});

const isMissing = (one: Compared): boolean => one.now === undefined && judgeRevert(one) === "undo";

async function countKeys(client: Client, ranges: readonly RequestRange[], revision: number): Promise<number> {
  let count = 0;
  for (const range of ranges) count += (await client.range({ ...range, revision, countOnly: true })).count;
  return count;
}

/** Adds the state of each key at `basis`, and sorts the keys. */
async function compared(
  client: Client,
  ranges: readonly RequestRange[],
  changes: readonly NetChange[],
  basis: number,
): Promise<Compared[]> {
  const states = new Map<string, KeyValue | undefined>(changes.map(({ key }) => [textOfBytes(key), undefined]));
  const areFew = changes.length * keysPerRequest < (await countKeys(client, ranges, basis));
  const read = areFew
    ? mapAhead(changes, readsMax, ({ key }) => readKey(client, key, basis))
    : readRanges(client, ranges, basis);
  for await (const kv of read)
    if (kv !== undefined && states.has(textOfBytes(kv.key))) states.set(textOfBytes(kv.key), kv);
  return changes
    .map((one) => ({ ...one, now: states.get(textOfBytes(one.key)) }))
    .sort((a, b) => compareBytes(a.key, b.key));
}

/** A missing key has no revision, so only its events show that others have created and deleted it again. */
async function deletedAgain(
  client: Client,
  { ranges, spans, silenceMs }: RevertRequest,
  missing: readonly Compared[],
  last: number,
): Promise<{ readonly found: Set<Compared>; readonly isComplete: boolean }> {
  const byName = new Map(missing.map((one) => [textOfBytes(one.key), one]));
  const found = new Set<Compared>();
  const onEvents = (events: readonly WatchEvent[]): void => {
    for (const {
      kv: { key, modRevision },
    } of events) {
      const one = byName.get(textOfBytes(key));
      if (one?.before === undefined || modRevision <= one.before.modRevision || modRevision > last) continue;
      if (spanWith(spans, modRevision) === undefined) found.add(one);
    }
  };
  const search = {
    first: spans[0]?.first ?? 1,
    last,
    silenceMs,
    onEvents,
    isLastBatch: shortBatchRule(client, last),
  };
  const watched = rangesAround(
    missing.map(({ key }) => key),
    ranges,
  );
  const ends = await Promise.all(watched.map((range) => searchRange(client, range, search)));
  return { found, isComplete: ends.every(({ first, isComplete }) => isComplete && first === search.first) };
}

/** Only reads, and never makes a long scan of a large etcd. @throws the errors of the client, such as `compacted`. */
export async function planRevert(client: Client, request: RevertRequest): Promise<RevertPlan> {
  const { ranges, spans, cost } = request;
  const first = spans[0]?.first ?? 1;
  const last = spans.at(-1)?.last ?? 1;
  const head = await headOfUndo(client, request, last);
  const basis = head.revision;
  const mayWatch = cost.warning === undefined || basis - first <= shortScanRevisions;
  const keysPerSpan =
    (await countKeys(client, ranges, Math.max(1, first - 1))) + (await countKeys(client, ranges, last));
  const watches = mayWatch && spans.length * keysPerSpan > Math.max(fewKeys, last - first);
  const watched = watches ? await changesByWatch(client, ranges, spans, request.silenceMs) : undefined;
  const changes = await compared(client, ranges, watched ?? (await changesByReads(client, ranges, spans)), basis);

  const missing = changes.filter(isMissing);
  const again = mayWatch ? await deletedAgain(client, request, missing, basis) : undefined;
  const judged = changes.map((one) => toJudged(one, again?.found.has(one) === true));
  const reason = again === undefined ? "A search would block the writes of etcd" : "The search did not end";
  const doubt = `${reason}, so it is unknown whether a client has created and deleted the missing keys again since.`;
  const plan = await toUndoPlan(client, judged, head, { ...request, mayHideMarks: true, oldRevision: first - 1 });
  return { ...plan, doubt: missing.length === 0 || again?.isComplete === true ? undefined : doubt };
}

/** Like `planRevert`, with the old values from a backup. @param last the revision at which the backup ends. */
export async function planRevertFrom(
  client: Client,
  past: KeyPast,
  last: number,
  request: UndoScope & Pick<RevertRequest, "spans">,
): Promise<UndoPlan> {
  const { ranges, spans } = request;
  const end = spans.at(-1)?.last ?? 1;
  const { changes, writtenAgain } = await changesByReplay(past, ranges, spans, Math.max(end, last));
  // The replay can take longer than the cluster keeps a revision.
  const head = await headOfUndo(client, request, end);
  const judged = (await compared(client, ranges, changes, head.revision)).map((one) =>
    toJudged(one, isMissing(one) && writtenAgain.has(textOfBytes(one.key))),
  );
  return await toUndoPlan(client, judged, head, {
    ...request,
    mayHideMarks: true,
    oldRevision: (spans[0]?.first ?? 1) - 1,
  });
}
