import { expect, test } from "vitest";
import { remedyFor } from "./remedy.ts";

const ids = (...numbers) => numbers.map(BigInt);
/** The member with this number, in a cluster of three. Its log ends at `index`, and is committed up to 90. */
const m = (number, condition = "intact", index = 100, { term = 2, ...more } = {}) => ({
  id: number === undefined ? undefined : BigInt(number),
  timeline: 0,
  condition,
  last: { term, index },
  commit: 90,
  hasWrites: true,
  voters: [ids(1, 2, 3)],
  learners: [],
  ...more,
});
const among = (voters, holders, learners = []) => holders.map((one) => ({ ...one, voters, learners }));
const one = [ids(1)];
const two = [ids(1, 2)];
const three = [ids(1, 2, 3)];
const five = [ids(1, 2, 3, 4, 5)];
const diverged = (number, hasWrites) => m(number, "intact", 200, { term: 9, timeline: 1, hasWrites });

function words(remedy) {
  const of = (holders) => holders.map(({ id }) => id ?? "?").join("");
  if (remedy.kind === "choose") return remedy.timelines.map((timeline) => words(timeline.remedy)).join(" | ");
  if (remedy.kind === "bring-back")
    return `${remedy.needed} of ${remedy.missing.join("")}, or ${words(remedy.otherwise)}`;
  const who = remedy.trust ?? remedy.start ?? (remedy.from ? [remedy.from] : []);
  return `${remedy.kind} ${of(who)}${remedy.replace?.length > 0 ? `, replace ${of(remedy.replace)}` : ""}`.trim();
}

test.each([
  ["no directory", "restore-backup", []],
  ["only empty directories", "restore-backup", [m(1, "empty"), m(2, "empty")]],
  ["a quorum of intact voters", "start 21", [m(1), m(2, "intact", 101)]],
  ["a quorum and a longer damaged log", "start 12, replace 3", [m(1), m(2), m(3, "damaged", 101)]],
  [
    "a quorum that has the last committed entry",
    "start 12, replace 3",
    [m(1), m(2), m(3, "damaged", 101, { commit: 100 })],
  ],
  ["a quorum that lacks a committed entry", "rebuild 3", [m(1), m(2), m(3, "damaged", 101, { commit: 101 })]],
  ["one voter of three", "1 of 23, or force 1", [m(1)]],
  ["two directories of one voter", "1 of 23, or force 1, replace 1", [m(1), m(1, "intact", 95)]],
  ["a voter and a newer copy", "1 of 3, or trust-copy 2", [m(1), m(2, "copy", 148)]],
  ["a voter and an older copy", "1 of 3, or trust-copy 2", [m(1), m(2, "copy", 95)]],
  ["copies of all voters", "start 123", [m(1, "copy"), m(2, "copy"), m(3, "copy")]],
  ["two copies and a wiped disk", "trust-copy 12, replace ?", [m(1, "copy"), m(2, "copy"), m(undefined, "empty")]],
  ["a copy from before the cluster grew", "1 of 3, or force 2, replace 1", [m(1, "copy", 95, { voters: one }), m(2)]],
  ["a copy and half of the voters", "1 of 4, or trust-copy 3", among([ids(1, 2, 3, 4)], [m(1), m(2), m(3, "copy")])],
  [
    "more copies than a quorum needs",
    "1 of 5, or trust-copy 4",
    among(five, [m(1), m(2), m(3, "copy"), m(4, "copy", 101)]),
  ],
  ["too few copies for a quorum", "2 of 345, or force 2, replace 1", among(five, [m(1), m(2, "copy", 101)])],
  ["a copy of the only voter", "start 1", among(one, [m(1, "copy")])],
  ["a copy of the only voter without its learner", "trust-copy 1", among(one, [m(1, "copy")], ids(2))],
  [
    "a floor that no log reaches",
    "1 of 3, or trust-copy 2",
    [m(1), m(2, "intact", 95, { floor: { term: 2, index: 101 } })],
  ],
  ["a floor that a log reaches", "start 12", [m(1), m(2, "intact", 95, { floor: { term: 2, index: 100 } })]],
  [
    "a shorter log of a higher term",
    "1 of 345, or force 2, replace 1",
    among(five, [m(1), m(2, "intact", 95, { term: 3 })]),
  ],
  [
    "a learner with the newest log",
    "1 of 3, or force 4, replace 12",
    among(three, [m(1), m(2, "copy"), m(4, "intact", 101)], ids(4)),
  ],
  ["a learner and a voter with equal logs", "1 of 23, or force 1, replace 4", among(three, [m(4), m(1)], ids(4))],
  ["a quorum of only one half", "1 of 345, or force 1, replace 2", among([ids(1, 4, 5), ids(1, 2, 3)], [m(1), m(2)])],
  [
    "only replaced disks without writes",
    "restore-backup",
    [1, 2, 3].map((id) => m(id, "replaced", 3, { hasWrites: false })),
  ],
  ["a replaced disk with the newest log", "force 2, replace 1", among(two, [m(1), m(2, "replaced", 101)])],
  ["a removed member with uncommitted entries", "1 of 23, or force 1, replace 4", [m(1), m(4, "removed", 101)]],
  ["only a removed member", "2 of 123, or rebuild 4", [m(4, "removed")]],
  ["the damaged directory of the only member", "rebuild 1", among(one, [m(1, "damaged")])],
  ["a damaged directory with the newest log", "1 of 3, or rebuild 2", [m(1), m(2, "damaged", 101)]],
  ["a damaged directory and an equal intact one", "1 of 3, or force 2, replace 1", [m(1, "damaged"), m(2)]],
  [
    "a single member and an empty majority",
    "start 1, replace 23",
    [...among(one, [m(1)]), diverged(2, false), diverged(3, false)],
  ],
  ["a survivor and an empty majority", "force 1, replace 23", [m(1), diverged(2, false), diverged(3, false)]],
  [
    "writes in two timelines",
    "start 23, replace 1 | force 1, replace 23",
    [m(1), diverged(2, true), diverged(3, true)],
  ],
])("the remedy for %s is: %s", (_, expected, holders) => {
  expect(words(remedyFor(holders))).toBe(expected);
});
