import { VirtualClock } from "@quorate/base/testing";
import type { Span, StateMachine } from "@quorate/state";
import { expect, test } from "vitest";
import { newAuthor } from "../requests/author.ts";
import { AuthorRing } from "./author-ring.ts";
import { Authors, timelineOf } from "./authors.ts";

const mib = 1024 * 1024;
const user = (name: string) => newAuthor("client", name, "", "10.0.0.7");

test("the ring allocates nothing before the first write, and keeps the last million in 11 MiB", () => {
  const ring = new AuthorRing(64 * mib);
  expect([ring.bytes, ring.find(1)]).toEqual([0, undefined]);
  const authors = [user("alice"), user("bob"), user("carol")];
  for (let i = 1; i <= 1_100_000; i++) ring.add(2 * i, 1000 * i, authors[i % 3]);
  expect(ring.bytes).toBeLessThan(11 * mib);
  for (let i = 100_001; i <= 1_100_000; i += 997) {
    expect(ring.find(2 * i)).toEqual({ author: authors[i % 3], seconds: i });
    expect(ring.find(2 * i + 1)).toBeUndefined();
  }
  expect(ring.evictedRevision).toBeGreaterThan(190_000);
  expect([ring.find(ring.evictedRevision), ring.find(ring.evictedRevision + 2)?.seconds]).toEqual([
    undefined,
    ring.evictedRevision / 2 + 1,
  ]);
});

test.each([30_000, mib])("the ring stays within %i bytes if each write has another author", (bytesMax) => {
  const ring = new AuthorRing(bytesMax);
  let peak = 0;
  for (let i = 1; i <= 5000; i++) {
    ring.add(i, 0, user(`${i}`.padEnd(100)));
    peak = Math.max(peak, ring.bytes);
  }
  expect(peak).toBeLessThanOrEqual(bytesMax);
  const revisions = Array.from({ length: 5000 }, (_, at) => at + 1);
  expect(revisions.map((i) => ring.find(i)?.author.user.trim())).toEqual(
    revisions.map((i) => (i > ring.evictedRevision ? `${i}` : undefined)),
  );
  expect(ring.evictedRevision).toBeLessThan(5000);
});

test("the ring tells revisions apart whose difference needs more than 32 bits", () => {
  const ring = new AuthorRing(mib);
  ring.add(5, 0, user("alice"));
  ring.add(2 ** 32 + 6, 0, user("bob"));
  expect([5, 6, 2 ** 32 + 5, 2 ** 32 + 6].map((revision) => ring.find(revision)?.author.user)).toEqual([
    "alice",
    undefined,
    undefined,
    "bob",
  ]);
});

const span = (term: number, from: number, to: number, revision: number, mark = 0xa): Span => ({
  term,
  from,
  to,
  revision,
  mark,
  isWhole: true,
  markIndex: mark === 0 ? 0 : from + 1,
});

test.each([
  ["in the last term", [span(2, 1, 9, 1), span(3, 10, 20, 5, 0xb)], 6, "3-b"],
  ["that is the last one of its term", [span(2, 1, 9, 1), span(3, 10, 20, 5, 0xb)], 5, "2-a"],
  ["after a term without writes", [span(2, 1, 9, 1), span(3, 10, 10, 5, 0), span(4, 11, 20, 5, 0xc)], 6, "4-c"],
  ["before the first span", [span(2, 7, 9, 4)], 4, ""],
  ["in a span that the lineage has dropped", [span(2, 1, 9, 1), span(9, 50, 60, 40)], 20, ""],
  ["before a span whose first revision is unknown", [span(2, 1, 9, 1), span(3, 10, 20, 0)], 6, ""],
  ["in a span without a checksum", [span(2, 1, 9, 1, 0)], 2, ""],
])("timeline of a revision %s", (_, spans, revision, timeline) => {
  expect(timelineOf(spans, revision)).toBe(timeline);
});

test.each([
  ["the same timeline keeps", span(2, 1, 30, 1), "alice"],
  ["another timeline clears", span(2, 1, 30, 1, 0xb), ""],
  ["an unknown timeline clears", span(2, 30, 30, 0, 0), ""],
])("a snapshot of %s the records", (_, installed, name) => {
  const stateOf = (one: Span, revision: number) =>
    ({ extension: { lineage: { spans: [one] } }, store: { revision } }) as StateMachine;
  const authors = new Authors(new VirtualClock(), mib);
  authors.onApplied(user("alice"), 1, 2);
  authors.onSnapshot(stateOf(span(2, 1, 9, 1), 2), stateOf(installed, 20));
  expect(authors.find(stateOf(installed, 20), [2])).toMatchObject({ authors: [{ user: name }], snapshotRevision: 20 });
});
