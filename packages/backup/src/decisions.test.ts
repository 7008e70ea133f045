import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { decideAgentStart, snapshotReason, tailBeforeGap } from "./agent/decisions.ts";
import { Ages, defaultKeepMs, expiryOf } from "./agent/expiry.ts";
import { SegmentListing } from "./format/listing.ts";
import { type Timeline, pathOf, snapshotsOf } from "./format/names.ts";
import { retainedTimelines, retainedText } from "./restore/retained.ts";
import { checkSnapshots } from "./restore/verify.ts";
import { routeTo, spansOf } from "./restore/coverage.ts";
import { withJumps } from "./restore/jumps.ts";
import { chooseTimeline } from "./restore/point.ts";
import { timelinesOf, segmentsOf, wordsOf } from "./testing/segments.ts";

/** As if agents had seen each segment at its time. */
const expiredSegments = (timelines: Timeline[], nowMs: number, keepMs: number) =>
  timelines.flatMap((one) =>
    [...one.segments, ...one.unfinished].filter(expiryOf(one, timelines, ({ lastMs }) => nowMs - lastMs, keepMs)),
  );

test.each([
  ["s5 6-8 9-9", "restorable 5-9"],
  ["s5 3-7 6-6 7-9", "restorable 5-9"],
  ["s5 6-8 s9<9", "restorable 5-9"],
  ["s5 6-7 10-12", "restorable 5-7, missing 8-12"],
  ["s5 6-7 10-14 s12", "restorable 5-7, missing 8-11, restorable 12-14"],
  ["s5 6-7 s12<8", "restorable 5-7, unrecorded 8-11, restorable 12-12"],
  ["s5 s12<8", "restorable 5-5, missing 6-11, restorable 12-12"],
  ["2-3 s6", "baseless 2-5, restorable 6-6"],
  ["2-3", "baseless 2-3"],
])("the segments %s have the spans %s", (words, spans) => {
  expect(
    spansOf(segmentsOf(words))
      .map(({ state, first, last }) => `${state} ${first}-${last}`)
      .join(", "),
  ).toBe(spans);
});

test.each([
  ["s1 2-3 2-6 4-4 5-9", 7, undefined, "s1 2-6 5-9"],
  ["s1 2-9 s4 s8", 7, undefined, "s4 2-9"],
  ["s4 s4@50", 4, undefined, "s4@50"],
  ["s4 s4@50", 4, 49, "s4"],
  ["s1 s4@50 5-6", 6, 6, "s4@50 5-6"],
])("the route through %s to revision %i at time %s is %s", (words, revision, atMs, expected) => {
  const route = routeTo(segmentsOf(words), revision, atMs);
  expect(route && wordsOf([route.snapshot, ...route.events])).toBe(expected);
});

test("for random segments, spans and routes agree with a naive model, and pruning keeps every kept time", () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 200; round++) {
    const starts = Array.from({ length: 12 }, () => 1 + random.below(25));
    const words = starts.map((at) => (random.below(4) === 0 ? `s${at}` : `${at}-${at + random.below(5)}`)).join(" ");
    const [timeline] = timelinesOf(words);
    const { segments } = timeline;
    const model: number[] = [];
    const all = Array.from({ length: 30 }, (_, at) => at + 1);
    for (const at of all) {
      const follows = model.includes(at - 1);
      if (segments.some((p) => (p.kind === "snapshot" ? p.last === at : follows && p.first <= at && at <= p.last)))
        model.push(at);
    }
    const good = spansOf(segments).filter(({ state }) => state === "restorable");
    expect(
      all.filter((at) => good.some(({ first, last }) => first <= at && at <= last)),
      words,
    ).toEqual(model);
    expect(
      all.filter((at) => routeTo(segments, at)),
      words,
    ).toEqual(model);
    const cutoff = random.below(30);
    const expired = expiredSegments([timeline], 100, 100 - cutoff);
    const kept = segments.filter((segment) => !expired.includes(segment));
    expect(
      model.filter((at) => at >= cutoff && !routeTo(kept, at)),
      words,
    ).toEqual([]);
  }
});

test.each([
  ["s1 2-4 5-7 s6 8-12 s11", 10, "s1 2-4"],
  ["s1 2-4 5-7 s6 8-12 s11", 5, ""],
  ["s1 2-4 s4 5-7", 99, "s1 2-4"],
  ["s1 2-4 released-4 | s2@20", 19, ""],
  ["s1 2-4 released-4 | s2@20", 20, "s1 2-4"],
  ["s1 2-4@30 released-4 | s2@20", 25, ""],
  ["s1 2-4 s4 | s2@20 s3@21", 99, "s2@20"],
  ["s4 s4@50", 10, ""],
  ["s1 2-4 s4", Number.NEGATIVE_INFINITY, ""],
])("of %s, keeping the times since %d removes '%s'", (words, sinceMs, expired) => {
  expect(wordsOf(expiredSegments(timelinesOf(words), 100, 100 - sinceMs))).toBe(expired);
});

test("pruning removes an unfinished file after a day, and never a file with another name", () => {
  const [timeline] = timelinesOf("2-3");
  const name = pathOf(timeline.segments[0], new Uint8Array(32)).slice(1);
  const listing = new SegmentListing(timeline.name).add([
    `${name}.0123abcd.part`,
    `${name}.bak`,
    `copy of ${name}`,
    "notes.part",
  ]);
  const parsed = { ...timeline, ...listing.finish() };
  expect([parsed.segments, expiredSegments([parsed], 3_600_000, 1000)]).toEqual([[], []]);
  expect(wordsOf(expiredSegments([parsed], 90_000_000, 1000))).toBe(`${timeline.name}/${name}.0123abcd.part`);
});

test("the age of a segment is measured, continues from the stored one, and ignores the time in its name", () => {
  const timelines = timelinesOf("s1@999999 s2");
  const first = new Ages();
  const second = new Ages();
  first.see(timelines, {}, 100);
  first.see(timelines, { s2: 5 }, 150);
  expect(first.toRecord(170)).toEqual({ "s1@999999": 70, s2: 70 });
  const [later] = timelinesOf("s2 3-4 s4");
  second.see([later], first.toRecord(170), 9000);
  expect(later.segments.map((segment) => second.of(segment, 9001))).toEqual([71, 0, 1]);
});

const day = 86_400_000;

test.each([
  ["s1", 14 * day],
  [`s1 s2@${80 * day} 3-3@${94 * day}`, 14 * day],
  [`s1 s2 3-3@${16 * day}`, undefined],
])("without a stored period, a target with %s is kept for %s ms", (words, keepMs) => {
  expect(defaultKeepMs(timelinesOf(words))).toBe(keepMs);
});

test.each([
  ["s1 2-9", []],
  ["s1 2-9 | s1", ["revisions 2 to 9"]],
  ["s1 2-9 parted-8 | s1 2-5 parted-4 parted-2 | s1", ["revisions 3 to 9", "revisions 3 to 5"]],
  ["s1 2-9 parted-3 | s1 2-5 parted-4 | s1", ["revisions 4 to 9", "revisions 5 to 5"]],
  ["s1 2-9 parted-8 | s1 2-5 released-5 | s1", ["revisions 2 to 9"]],
  ["s1 2-9 parted-9 | s1", ["000a$"]],
  ["s1 2-9 released-9 | s1", []],
  ["s1 2-9 released-8 | s1", ["revisions 2 to 9"]],
])("of the timelines %s, those with %j are retained", (words, texts) => {
  expect(retainedTimelines(timelinesOf(words)).map(retainedText)).toEqual(
    texts.map((text) => expect.stringMatching(text)),
  );
});

test("an accepted cluster releases only the timeline just before it, also after that one has expired", () => {
  const [first, second, third] = timelinesOf("s5 | s1 | s9");
  const accepted = { ...third, clusterId: "b" };
  expect([retainedTimelines([first, second, accepted]), retainedTimelines([first, accepted])]).toMatchObject([
    [first],
    [first],
  ]);
});

test.each([
  ["s1 2-3 overdue-1", undefined, 1],
  ["s1 2-3 s3 overdue-1", 1000, 0],
  ["s1 2-3@3601001", 1000, 0],
  ["s1 2-3@3601002", 1000, 1],
  ["s1 2-3@3601002", undefined, 0],
])("with %s and an interval of %s ms, verify has %i errors about snapshots", (words, intervalMs, count) => {
  expect(checkSnapshots(timelinesOf(words)[0], intervalMs)).toHaveLength(count);
});

test.each([
  [false, "1-1 2-4 4-5 6-6 8-9"],
  [true, "1-1 2-6 8-9"],
])("a long listing drops covered segments, and keeps the gaps (outline: %s)", (isOutline, expected) => {
  const segments = segmentsOf("s1 2-2 3-3 4-4 2-4 4-5 6-6 8-8 9-9 8-9").map((one) => ({ ...one, setup: one.mark }));
  const names = segments.map((segment) => pathOf(segment, new Uint8Array(32)).slice(1));
  for (const order of [names, names.toReversed()]) {
    const listed = new SegmentListing("h", { isOutline, foldStep: 3 }).add(order).finish();
    expect(listed.segments.map(({ first, last }) => `${first ?? last}-${last}`).join(" ")).toBe(expected);
    expect([listed.isFolded, spansOf(listed.segments)]).toEqual([true, spansOf(segments)]);
  }
});

const [newest] = timelinesOf("s5 6-9");
const encrypted = { ...newest, segments: newest.segments.map((segment) => ({ ...segment, isEncrypted: true })) };
const other = { clusterId: "b", revision: 20 };

test.each([
  ["an empty target", { newest: undefined }, { kind: "newTimeline", timeline: "0001-000000000000000a" }],
  ["its own target", {}, { kind: "compare", tail: { last: 9 } }],
  ["the same last revision", { overlap: "same" }, { kind: "continue", timeline: newest.name }],
  ["another last revision", { overlap: "different" }, { kind: "newTimeline", timeline: "0002-000000000000000a" }],
  ["a compacted last revision", { overlap: "unknown" }, { kind: "unsure", timeline: "0002-000000000000000a" }],
  ["a cluster that went back", { head: { clusterId: "a", revision: 8 } }, { kind: "newTimeline" }],
  ["another cluster", { head: other }, { kind: "otherCluster", owner: "a" }],
  ["a third cluster", { head: other, acceptedClusterId: "a" }, { kind: "otherCluster" }],
  ["an accepted cluster", { head: other, acceptedClusterId: "b" }, { timeline: "0002-000000000000000b" }],
  ["an encrypted target and no key", { newest: encrypted }, { kind: "needsEncryption" }],
  ["an encrypted target and a key", { newest: encrypted, encrypts: true }, { kind: "compare" }],
] as const)("an agent decides its start with %s", (_title, facts, verdict) => {
  const usual = { newest, head: { clusterId: "a", revision: 9 }, acceptedClusterId: undefined, overlap: undefined };
  expect(decideAgentStart({ ...usual, encrypts: false, ...facts })).toMatchObject(verdict);
});

test.each([
  ["s5 6-9", undefined],
  ["2-3 s5", undefined],
  ["s5 8-9", 5],
  ["s1 s5<2 6-7 s12<2", 7],
])("with the segments %s, an agent tries to fill a gap after revision %s", (words, last) => {
  expect(tailBeforeGap(segmentsOf(words))?.last).toBe(last);
});

const [base] = snapshotsOf(newest.segments);

test.each([
  ["no reason", {}],
  ["the interval", { nowMs: 105 }],
  ["in the future", { nowMs: -5000 }],
  ["users", { setup: "other" }],
  ["a setting", { setup: "0123456789abcdef", settings: "fedcba00", base: { ...base, setup: "0123456789000000" } }],
  ["no reason", { setup: "0123456789abcdef", settings: "fedcba00", base: { ...base, setup: "0123456789fedcba" } }],
  // A member of etcd has answered, which tells no settings.
  ["no reason", { setup: "0123456789abcdef", base: { ...base, setup: "0123456789fedcba" } }],
  ["lacks a segment", { base: undefined }],
  ["many events", { eventBytes: 2 ** 26 }],
  ["no reason", { eventBytes: 2 ** 26, base: { ...base, receivedBytes: 2 ** 30 } }],
  ["no reason", { eventBytes: 2 ** 26, base: { ...base, bytes: 2 ** 28 } }],
])("the decision about a snapshot names %s (row %#)", (reason, needs) => {
  expect(
    snapshotReason({ base, setup: "", eventBytes: 0, nowMs: 104, intervalMs: 100, ...needs }) ?? "no reason",
  ).toContain(reason);
});

test.each([
  [{}, 2],
  [{ atMs: 19 }, 1],
  [{ atMs: 20 }, 2],
  [{ revision: 3 }, 1],
  [{ revision: 9 }, 1],
  [{ revision: 6 }, "several timelines"],
  [{ revision: 6, timeline: "1" }, 1],
  [{ timeline: "0001-000000000000000a" }, 1],
  [{ timeline: "3" }, "no timeline"],
])("after a restore, the request %j chooses: %s", (request, expected) => {
  const choose = (): number => chooseTimeline(timelinesOf("s1 2-9 | s5@20 6-7@30"), request).number;
  if (typeof expected === "string") expect(choose).toThrow(expected);
  else expect(choose()).toBe(expected);
});

test.each([
  ["s5 s100<6 raised-100", "jumped 6-99"],
  ["s5 s101<6 raised-100", "jumped 6-100"],
  ["s5 s104<6 raised-100", "jumped 6-100, unrecorded 101-103"],
  ["s5 s100<6", "unrecorded 6-99"],
  ["s5 s100<6 jumped-100", "unrecorded 6-99"],
  ["s5 s100<6 s200<101 raised-100", "jumped 6-99, unrecorded 101-199"],
  ["s5 s100<8 raised-100", "missing 6-99"],
])("next to the restorable spans, the timeline %s is listed with %s", (words, listed) => {
  const [{ segments, notes }] = timelinesOf(words);
  const others = withJumps(spansOf(segments), notes).filter(({ state }) => state !== "restorable");
  expect(others.map(({ state, first, last }) => `${state} ${first}-${last}`).join(", ")).toBe(listed);
});
