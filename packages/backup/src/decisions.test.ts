import { newKeyValue } from "@quorate/api";
import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { decideStart, expiredPieces, snapshotReason, tailBeforeHole } from "./agent/decisions.ts";
import { parseHistory, pathOf, snapshotsOf } from "./format/names.ts";
import { routeTo, spansOf } from "./restore/coverage.ts";
import { chooseHistory } from "./restore/point.ts";
import { historiesOf, piecesOf, wordsOf } from "./testing/pieces.ts";
import { differencesOf, planLines, toTransactions } from "./undo/plan.ts";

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
])("the pieces %s have the spans %s", (words, spans) => {
  expect(
    spansOf(piecesOf(words))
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
  const route = routeTo(piecesOf(words), revision, atMs);
  expect(route && wordsOf([route.snapshot, ...route.events])).toBe(expected);
});

test("for random pieces, spans and routes agree with a naive model, and pruning keeps every kept time", () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 200; round++) {
    const starts = Array.from({ length: 12 }, () => 1 + random.below(25));
    const words = starts.map((at) => (random.below(4) === 0 ? `s${at}` : `${at}-${at + random.below(5)}`)).join(" ");
    const [history] = historiesOf(words);
    const { pieces } = history;
    const model: number[] = [];
    const all = Array.from({ length: 30 }, (_, at) => at + 1);
    for (const at of all) {
      const follows = model.includes(at - 1);
      if (pieces.some((p) => (p.kind === "snapshot" ? p.last === at : follows && p.first <= at && at <= p.last)))
        model.push(at);
    }
    const good = spansOf(pieces).filter(({ state }) => state === "restorable");
    expect(
      all.filter((at) => good.some(({ first, last }) => first <= at && at <= last)),
      words,
    ).toEqual(model);
    expect(
      all.filter((at) => routeTo(pieces, at)),
      words,
    ).toEqual(model);
    const cutoff = random.below(30);
    const expired = expiredPieces([history], 100, 100 - cutoff);
    const kept = pieces.filter((piece) => !expired.includes(piece));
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
  ["s1 2-4 | s2@20", 19, ""],
  ["s1 2-4 | s2@20", 20, "s1 2-4"],
  ["s1 2-4@30 | s2@20", 25, ""],
  ["s1 2-4 s4", Number.NEGATIVE_INFINITY, ""],
])("of %s, keeping the times since %d removes '%s'", (words, sinceMs, expired) => {
  expect(wordsOf(expiredPieces(historiesOf(words), 100, 100 - sinceMs))).toBe(expired);
});

test("pruning removes an unfinished file after a day, and never a file with another name", () => {
  const [history] = historiesOf("2-3");
  const name = pathOf(history.pieces[0], new Uint8Array(32)).slice(1);
  const parsed = parseHistory(history, [`${name}.0123abcd.part`, `${name}.bak`, `copy of ${name}`, "notes.part"]);
  expect([parsed.pieces, expiredPieces([parsed], 3_600_000, 1000)]).toEqual([[], []]);
  expect(wordsOf(expiredPieces([parsed], 90_000_000, 1000))).toBe(`${history.name}/${name}.0123abcd.part`);
});

const [newest] = historiesOf("s5 6-9");
const encrypted = { ...newest, pieces: newest.pieces.map((piece) => ({ ...piece, isEncrypted: true })) };
const other = { clusterId: "b", revision: 20 };

test.each([
  ["an empty target", { newest: undefined }, { kind: "newHistory", history: "0001-000000000000000a" }],
  ["its own target", {}, { kind: "compare", tail: { last: 9 } }],
  ["the same last revision", { overlap: "same" }, { kind: "continue", history: newest.name }],
  ["another last revision", { overlap: "different" }, { kind: "newHistory", history: "0002-000000000000000a" }],
  ["a compacted last revision", { overlap: "compacted" }, { kind: "hole", history: newest.name, lostFrom: 10 }],
  ["a cluster that went back", { head: { clusterId: "a", revision: 8 } }, { kind: "newHistory" }],
  ["another cluster", { head: other }, { kind: "otherCluster", owner: "a" }],
  ["a third cluster", { head: other, acceptedClusterId: "a" }, { kind: "otherCluster" }],
  ["an accepted cluster", { head: other, acceptedClusterId: "b" }, { history: "0002-000000000000000b" }],
  ["an encrypted target and no key", { newest: encrypted }, { kind: "needsEncryption" }],
  ["an encrypted target and a key", { newest: encrypted, encrypts: true }, { kind: "compare" }],
] as const)("an agent decides its start with %s", (_title, facts, verdict) => {
  const usual = { newest, head: { clusterId: "a", revision: 9 }, acceptedClusterId: undefined, overlap: undefined };
  expect(decideStart({ ...usual, encrypts: false, ...facts })).toMatchObject(verdict);
});

test.each([
  ["s5 6-9", undefined],
  ["2-3 s5", undefined],
  ["s5 8-9", 5],
  ["s1 s5<2 6-7 s12<2", 7],
])("with the pieces %s, an agent tries to fill a hole after revision %s", (words, last) => {
  expect(tailBeforeHole(piecesOf(words))?.last).toBe(last);
});

const [base] = snapshotsOf(newest.pieces);

test.each([
  ["no reason", {}],
  ["the interval", { nowMs: 105 }],
  ["users", { setup: "other" }],
  ["lacks a piece", { base: undefined }],
  ["many events", { eventBytes: 2 ** 26 }],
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
  [{ revision: 6 }, "several histories"],
  [{ revision: 6, history: "1" }, 1],
  [{ history: "0001-000000000000000a" }, 1],
  [{ history: "3" }, "no history"],
])("after a restore, the wish %j chooses: %s", (wish, expected) => {
  const choose = (): number => chooseHistory(historiesOf("s1 2-9 | s5@20 6-7@30"), wish).number;
  if (typeof expected === "string") expect(choose).toThrow(expected);
  else expect(choose()).toBe(expected);
});

const kv = (key: string, value: string, more = {}) => ({
  ...newKeyValue(),
  key: Buffer.from(key),
  value: Buffer.from(value),
  ...more,
});

test("an undo lists the keys whose value or lease differs, and quotes their bytes", async () => {
  const past = [kv("a\x1b", "1"), kv("c", "1"), kv("d", "1"), kv("e", "1"), kv("z", "")];
  const now = [kv("b", "2"), kv("c", "1", { modRevision: 9 }), kv("d", "2"), kv("e", "1", { lease: 1n })];
  const transactions = [await differencesOf(past.values(), now.values())];
  expect([...planLines({ basis: 9, transactions, skipped: [] })]).toEqual([
    'put    "a\\x1b" = "1"',
    'delete "b", now "2"',
    'put    "d" = "1", now "2"',
    'put    "e" = "1", now "1" with lease 0000000000000001',
    'put    "z" = ""',
  ]);
});

test.each([
  [
    [1, 1, 1, 1],
    [3, 1],
  ],
  [
    [600_000, 600_000, 1, 1_400_000, 1],
    [1, 2, 1, 1],
  ],
])("an undo of values with %j bytes has transactions of %j keys", (sizes, counts) => {
  const differences = sizes.map((size) => ({ key: Buffer.from("k"), past: kv("k", "v".repeat(size)), now: undefined }));
  expect(toTransactions(differences, 3).map(({ length }) => length)).toEqual(counts);
});
