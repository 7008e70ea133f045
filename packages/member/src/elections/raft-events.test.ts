import { emptyConfState, MessageType } from "@quorate/raft";
import { expect, test } from "vitest";
import { raftEventLogger } from "./raft-events.ts";

function linesOf(events) {
  const lines = [];
  const logger = { log: (level, message) => lines.push(`${level}: ${message}`) };
  const onEvent = raftEventLogger(0xa1n, { logger, clock: { nowMs: () => 0 } });
  for (const event of events) onEvent({ term: 7, ...event });
  return lines;
}

test.each([
  ["info: a1 became leader at term 7", { kind: "elected", voters: [0xa1n] }],
  ["info: a1 is starting a new election at term 7", { kind: "campaignStarted", cause: "timeout" }],
  ["info: a1 no leader at term 7; a proposal cannot be forwarded", { kind: "noLeader", dropped: "proposal" }],
  [
    "info: recovered term or commit index from the log, because the hard state is older",
    { kind: "recovered", stored: {}, used: {} },
  ],
  [
    "warn: a1 starts no election in term 7, because it must first apply a committed membership change",
    { kind: "campaignBlocked", obstacle: "unappliedChange" },
  ],
  [
    "debug: a1 starts no election in term 7, because it is not a voter",
    { kind: "campaignBlocked", obstacle: "notVoter" },
  ],
  ["info: a1 gives b2 its vote for term 7", { kind: "voted", candidate: 0xb2n, isPreVote: false }],
  [
    "info: a1 refuses b2 its pre-vote for term 7, because it has a leader",
    { kind: "voted", candidate: 0xb2n, isPreVote: true, refusal: "hasLeader" },
  ],
  [
    "warn: a1 gives up the leadership of term 7, because no quorum has answered for an election timeout",
    { kind: "steppedDown", cause: "noQuorum" },
  ],
  [
    "info: a1 ends its campaign in term 7, because too many voters have refused",
    { kind: "campaignEnded", cause: "outvoted" },
  ],
  [
    "info: a1 stays leader, because b2 has not taken over within an election timeout",
    { kind: "transferExpired", to: 0xb2n },
  ],
  ["warn: b2 has lost entries that it had acknowledged; check its disk", { kind: "entriesLost", member: 0xb2n }],
  [
    "warn: a1 ignores a MsgApp from b2, because its entries leave a gap",
    { kind: "inputIgnored", from: 0xb2n, type: MessageType.app, fault: "gap" },
  ],
  [
    "info: a1 now uses the configuration voters=(a1 b2)",
    { kind: "configured", config: { ...emptyConfState, voters: [0xb2n, 0xa1n] } },
  ],
])("an event of Raft is logged as %s", (line, event) => {
  expect(linesOf([event])).toEqual([line]);
});

test("a flood of Raft's events does not flood the log", () => {
  expect(linesOf(Array.from({ length: 2000 }, () => ({ kind: "noLeader", dropped: "read" })))).toHaveLength(1000);
});
