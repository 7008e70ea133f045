import { expect, test } from "vitest";
import {
  aheadHandshake,
  membersOf,
  oldHandshake,
  recoveredHandshake,
  reportOf,
  restoredHandshake,
} from "@quorate/member/testing";
import { decideKeep } from "./keep-decision.ts";

const stoppedHandshake = (n, more = {}) =>
  aheadHandshake(n, { fenceKind: "stopped", branch: { isStopped: true }, ...more });
const old = (n, more) => reportOf(stoppedHandshake(n, more));
const recovered = (more) => reportOf(recoveredHandshake(4), more);
const remembering = (handshake, divergentWrites = { count: 1 }) =>
  recovered({ divergedMembers: [{ handshake, divergentWrites }] });
const neighbour = reportOf(restoredHandshake(5, { branch: { members: membersOf(5) } }));
const names = (list) => list.map((one) => (one.handshake ?? one).name).join();

function textOf({ kind, kept, leaving, unseen, dropped, recovery }) {
  if (kind !== "keep") return kind;
  const absent = dropped.flatMap((log) => log.absent).join();
  const more = [
    names(unseen) && `unseen ${names(unseen)}`,
    absent && `absent ${absent}`,
    recovery && `jump without ${names(recovery.missing)}`,
  ];
  return [`${names(kept)} drop ${names(leaving)}`, ...more.filter(Boolean)].join("; ");
}

test.each(
  [
    ["m4", [old(1), old(2), old(3), recovered()], "m4 drop m1,m2,m3"],
    ["4", [old(1), old(2), recovered(), neighbour], "m4 drop m1,m2; unseen m3; absent 3"],
    ["m3", [old(1), reportOf(recoveredHandshake(3))], "m3 drop m1; unseen m2,m4"],
    ["http://m4:2380", [old(1), recovered()], "m4 drop m1; unseen m2,m3"],
    ["m4", [old(1), old(2, { fenceKind: "copy" }), recovered()], "m4 drop m1,m2; unseen m3"],
    ["m4", [old(1, { isJoint: true }), old(2), recovered()], "m4 drop m1,m2; unseen m3"],
    ["m4", [old(1), remembering(stoppedHandshake(2))], "m4 drop m1,m2; unseen m3; absent 3"],
    ["m4", [old(1), remembering(aheadHandshake(2))], "m4 drop m1,m2; unseen m3"],
    ["m4", [old(1, { revision: 990, applied: 10 }), recovered()], "m4 drop m1; unseen m2,m3; jump without "],
    ["m4", [old(1), recovered({ isConfirmed: false })], "m4 drop m1; unseen m2,m3; jump without "],
    ["m1", [old(1), old(2, { to: 21 }), recovered()], "m2,m1 drop m4; jump without m4"],
    ["m1", [old(1), reportOf(aheadHandshake(3, { lead: 3n })), recovered()], "m3,m1 drop m4; jump without m4"],
    ["m1", [old(1), old(2, { fenceKind: "lost" }), recovered()], "m1 drop m4; jump without m2,m3,m4"],
    ["m1", [old(1), old(2)], "m1,m2 drop ; jump without "],
    ["m1", [reportOf(stoppedHandshake(1), { connected: [2n] }), recovered()], "hidden"],
    ["m1", [reportOf(oldHandshake(1)), neighbour], "no-choice"],
    ["m4", [recovered({ divergedMembers: [{ handshake: stoppedHandshake(1) }] })], "no-choice"],
    ["m1", [old(1, { fenceKind: "lost" }), recovered()], "m1 drop m4; jump without m2,m3,m4"],
    ["m1", [old(1, { lastTerm: 1, hasWrites: false }), recovered()], "no-data"],
    ["m1", [old(1), reportOf(recoveredHandshake(4, { name: "m1" }))], "ambiguous"],
    ["M1", [old(1), recovered()], "unknown-member"],
  ].map(([member, reports, expected]) => [member, expected, reports]),
)("recover --keep %s gives '%s' (row %#)", (member, expected, reports) => {
  expect(textOf(decideKeep(member, reports))).toBe(expected);
});

test("recover --keep stores one log for members with the same writes", () => {
  expect(decideKeep("m4", [old(1), old(2, { to: 21 }), recovered()]).dropped).toMatchObject([
    { spans: [{}, { to: 21 }] },
  ]);
});

test("the plan of recover --keep has the machines that wait with damaged files", () => {
  const damaged = { kind: "waiting", name: "m2", condition: "damaged" };
  expect(decideKeep("m4", [old(1), damaged, recovered()]).waiting).toEqual([damaged]);
});
