import { type MemberId, noMember, utf8Encode } from "@quorate/base";
import { EntryType, newEntry } from "@quorate/raft";
import { Lineage } from "@quorate/state";
import { expect, test } from "vitest";
import { type LogSummary, lastCommonRevision, forkPointIndex, relationOf } from "./lineage.ts";

/** @param text entries such as `2a`: a term, and data if there is any. Those before `|` are committed and applied. */
function log(text: string, { leads = false, knownFrom = 1 } = {}): LogSummary {
  const [committed = "", later = ""] = text.split("|");
  const commit = committed.trim().split(" ").length;
  const words = `${committed} ${later}`.trim().split(/ +/);
  const termAt = (index: number) => Number(words[index - 1]?.[0]);
  const lineage = new Lineage();
  lineage.skipTo(knownFrom - 1, termAt(knownFrom - 1));
  let revision = 1;
  for (const [i, word] of words.entries()) {
    const entry = newEntry(EntryType.normal, termAt(i + 1), i + 1, utf8Encode(word.slice(1)));
    if (entry.index >= knownFrom) lineage.add(entry, i < commit ? revision : 0);
    if (i < commit && entry.term > 1 && word.length > 1) revision += 1;
  }
  const id = 1n as MemberId;
  const lastIndex = words.length;
  const ends = { commit, commitTerm: termAt(commit), applied: commit, lastIndex, term: termAt(lastIndex) };
  return { id, lead: leads ? id : noMember, revision, spans: lineage.spans, ...ends };
}

test.each([
  ["a member that lags behind", log("1m 2 2a"), log("1m 2 2a 2b 3 3c", { leads: true }), "related"],
  ["entries that a new leader will replace", log("1m 2 2a | 2b 2c"), log("1m 2 2a 3 3d", { leads: true }), "related"],
  ["a deposed leader", log("1m 2 2a | 3 3x", { leads: true }), log("1m 2 2a 2b 4"), "related"],
  ["other names in the first entries", log("1m"), log("1n 2 2a"), "unknown"],
  ["lineages without overlap", log("1m 2 2a"), log("1m 2 2a 2b 2c 2d", { knownFrom: 6 }), "unknown"],
  ["two first starts with equal terms and indexes", log("1m 2 2a"), log("1m 2 2b"), 2],
  ["two leaders of one term, before any commit", log("1m 2 2a | 3 3b"), log("1m 2 2a | 3 3c"), 4],
  ["a term that begins elsewhere", log("1m 2 2a | 2b 3"), log("1m 2 2a | 3"), 4],
  ["other committed entries", log("1m 2 2a 2b"), log("1m 2 2a 3"), 4],
  ["a leader that lacks a committed entry", log("1m 2 2a 2b"), log("1m 2 2a | 3", { leads: true }), 4],
  ["a leader whose log ends early", log("1m 2 2a 2b 2c 2d", { knownFrom: 6 }), log("1m 2 | 3", { leads: true }), 3],
])("the lineages tell whether Raft may mix two logs: %s", (_title, a, b, expected) => {
  const relation = typeof expected === "number" ? { kind: "forked", index: expected } : { kind: expected };
  expect([relationOf(a, b), relationOf(b, a)]).toEqual([relation, relation]);
});

test("the last common revision of a fork comes from the log that begins a term there", () => {
  const old = log("1m 2 2a 2b 2c 4 4d");
  const fork = log("1m 2 2a 3 3x 3y");
  expect([lastCommonRevision(old, fork, 4), lastCommonRevision(fork, old, 4)]).toEqual([2, 2]);
});

test("two first starts are told apart after a thousand elections", () => {
  const [a, b] = ["a", "b"].map((data): LogSummary => {
    const lineage = new Lineage(log(`1m 2 2${data}`).spans);
    for (let term = 3; term < 1000; term++)
      lineage.add(newEntry(EntryType.normal, term, term + 1, new Uint8Array(0)), 0);
    return { ...log("1m"), spans: lineage.spans };
  }) as [LogSummary, LogSummary];
  expect(a.spans.length).toBeLessThan(200);
  expect(relationOf(a, b)).toEqual({ kind: "forked", index: 2 });
});

const elected = (term, from, to, mark) => ({ term, from, to, isWhole: true, markIndex: mark && from + 1, mark });
const recovered = (term, from, to, mark) => ({ ...elected(term, from, to, mark), markIndex: from });
const installing = (term, at) => ({ ...elected(term, at, at, 0), isWhole: false });
const drilled = [elected(2, 4, 12, 1), recovered(3, 13, 17, 2), elected(4, 18, 21, 3)];

test.each([
  ["has gone on, and installs a snapshot with the same term", [elected(2, 4, 14, 1), installing(4, 20)], 13],
  ["has lagged, and installs a snapshot with the same term", [elected(2, 4, 10, 1), installing(4, 20)], 11],
  [
    "was recovered too, and has just elected a leader",
    [drilled[0], recovered(3, 13, 17, 9), elected(4, 18, 18, 0)],
    13,
  ],
  ["has the recovery, and installs a snapshot", [drilled[0], drilled[1], installing(4, 20)], 21],
  ["has forgotten the recovery, but has the mark of the next term", [elected(4, 18, 20, 3)], 21],
])("a recovered log shares only what is proven with one that %s", (_, spans, index) => {
  expect([forkPointIndex({ spans }, { spans: drilled }), forkPointIndex({ spans: drilled }, { spans })]).toEqual([
    index,
    index,
  ]);
});
