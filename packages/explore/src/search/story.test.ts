import { expect, test } from "vitest";
import { scopeNamed } from "../scopes.ts";
import { replayStory } from "./story.ts";

const lostPut = (index) => ({
  kind: "fault",
  fault: `a committed entry is lost: m3 leads term 3 without entry ${index} (put, term 2)`,
});
const noVote = { kind: "impossible", step: "m2 answers the request for a vote of m3" };

test.each([
  ["wiped", "wiped"],
  ["rolled back", "rolled-back"],
])("a %s member elects a leader without a committed put, unless it is fenced", (loss, name) => {
  const before = `
    m1 takes a put
    m2 answers the append of m1  # This commits the put.
    m2 is ${loss}
    m3 campaigns`;
  const scope = scopeNamed(name);
  expect(replayStory({ ...scope, lacksFencing: true }, `${before}\n${noVote.step}`)).toEqual(lostPut(3));
  expect(replayStory(scope, `${before}\nm3 answers the call of m2\n${noVote.step}`)).toEqual(noVote);
});

test.each([
  ["both other voters have reported", "m1 answers the call of m2\nm3 answers the call of m2"],
  [
    "a leader has confirmed a read",
    `m1 answers the call of m2
     m2 answers the heartbeat of m1
     m3 answers the heartbeat of m1
     m2 gets the read index of m1
     m3 answers the call of m2`,
  ],
])("a copy votes again after %s", (_what, steps) => {
  const story = `m2 is rolled back\n${steps}\nm3 campaigns\n${noVote.step}\nm1 answers the append of m3`;
  expect(replayStory(scopeNamed("rolled-back"), story)).toEqual({ kind: "safe" });
});

test("a copy among four voters gives no vote while the leader can count its forgotten acknowledgements", () => {
  const story = `
    m1 proposes remove m4
    m1 takes a put
    m2 answers the append of m1
    m2 answers the append of m1
    m2 is rolled back
    m3 answers the call of m2
    m4 answers the call of m2
    m3 answers the append of m1
    m1 applies a change  # m1 and the original m2 are now a quorum, which commits the put.
    m3 campaigns
    m4 answers the request for a vote of m3
    ${noVote.step}`;
  expect(replayStory(scopeNamed("rolled-back-among-four"), story)).toEqual(noVote);
});

test.each([
  ["follows the leader", ""],
  ["is in a pre-vote", "m3 campaigns  # m3 has no leader now, but keeps its term."],
])("a copy asks again if a voter has reported while it %s, and that leader has crashed since", (_what, preVote) => {
  const before = `
    m1 stops syncing
    m1 takes a put
    m2 answers the append of m1
    m2 is rolled back
    ${preVote}
    m3 answers the call of m2
    m3 answers the append of m1  # The original m2 and m3 are a quorum, which commits the put.
    m1 restarts with commit 1
    m1 answers the call of m2`;
  const electing = (name) => `
    ${name} campaigns
    m2 answers the request for a pre-vote of ${name}
    m2 answers the request for a vote of ${name}`;
  const replay = (...parts) => replayStory(scopeNamed("outdated-report"), [before, ...parts].join("\n"));
  const again = "m3 answers the call of m2";
  const impossible = (step) => ({ kind: "impossible", step });
  expect(replay(electing("m1"))).toEqual(impossible("m2 answers the request for a pre-vote of m1"));
  expect(replay(again, electing("m1"))).toEqual(impossible("m2 answers the request for a vote of m1"));
  expect(replay(again, electing("m3"))).toEqual({ kind: "safe" });
});

test("known issue: a write is lost if a leader has lost its vote, and no report names it", () => {
  const story = `
    m1 proposes remove m1
    m2 answers the append of m1
    m4 answers the append of m1
    m3 answers the append of m1
    m3 answers the append of m1
    m1 takes a put
    m2 answers the append of m1
    m1 applies a change
    m3 gets the heartbeat of m1
    m4 gets the heartbeat of m1
    m3 applies a change
    m4 applies a change
    m2 is rolled back
    m3 campaigns
    m4 campaigns
    m3 answers the call of m2
    m4 answers the call of m2
    m3 answers the call of m2
    m4 answers the append of m1  # The original m2 and m4 are a quorum, which commits the put.
    m2 answers the request for a pre-vote of m3
    ${noVote.step}`;
  const scope = { ...scopeNamed("rolled-back"), members: 4, voters: 4, preVote: true, plans: [["remove m1"]] };
  expect(replayStory(scope, story)).toEqual(lostPut(4));
});

test("known issue: a write of a removal is lost if the only remaining voter that has it is rolled back", () => {
  const story = `
    m1 proposes remove m1
    m3 gets the append of m1
    m2 answers the append of m1
    m3 gets the append of m1
    m3 applies a change
    m1 takes a put
    m2 answers the append of m1  # m1 has not applied its removal, so m1 and m2 commit the put.
    m2 is rolled back
    m3 campaigns
    m3 answers the call of m2
    m3 campaigns
    ${noVote.step}`;
  const scope = { ...scopeNamed("rolled-back"), terms: 2, plans: [["remove m1"]] };
  expect(replayStory(scope, story)).toEqual({ kind: "fault", fault: lostPut(4).fault.replace("term 3", "term 4") });
});

test.each([
  ["loses", "m1 restarts with commit 2", { kind: "impossible", step: "m2 gets the append of m1" }],
  ["keeps", "m1 restarts with commit 2 and 1 of its unsynced records", { kind: "safe" }],
])("a leader that %s a sent entry in a crash gets the vote of its receiver only with it", (_what, crash, result) => {
  const story = `
    m1 stops syncing
    m1 proposes remove m3
    m2 gets the append of m1
    ${crash}
    m1 campaigns
    m2 answers the request for a vote of m1
    m2 gets the append of m1`;
  expect(replayStory(scopeNamed("shrink"), story)).toEqual(result);
});
