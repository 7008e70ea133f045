import { resolve } from "node:path";
import { expect, test } from "vitest";
import { StallDetector } from "../disk/stall-detector.ts";
import { othersCanServe } from "./stall-handler.ts";

/** Each phase has one operation on the disk, or none, and a sample every 100 ms. */
function stateAfter(phases, electionMs = 1000) {
  const detector = new StallDetector({ electionMs, heartbeatMs: 100 });
  let atMs = 0;
  let applied = 0;
  for (const { ms, isIdle = false, applies = false, waiting = 1, stepMs = 100 } of phases) {
    const oldest = isIdle ? undefined : { name: "sync", path: "/data/member/wal/0.tmp" };
    for (const endMs = atMs + ms; atMs <= endMs; atMs += stepMs) {
      applied += Number(applies);
      detector.add({ oldest, applied, known: applied + waiting });
    }
  }
  return detector.state;
}

test.each([
  ["many short syncs", "working", Array.from({ length: 9 }, () => ({ ms: 900 }))],
  ["a sync of one election timeout", "overdue", [{ ms: 1000 }]],
  ["a sync of almost three", "overdue", [{ ms: 2900 }]],
  ["a sync of three", "stalled", [{ ms: 3000 }]],
  ["a long sync during which entries are applied", "overdue", [{ ms: 9000, applies: true }]],
  ["a long sync for which no entry waits", "overdue", [{ ms: 9000, waiting: 0 }]],
  ["a wait for entries while the disk is idle", "working", [{ ms: 9000, isIdle: true }]],
  ["a pause of the process during a sync", "working", [{ ms: 9000, stepMs: 9000 }]],
  ["a stall and a short calm", "stalled", [{ ms: 3000 }, { ms: 1500, isIdle: true }]],
  ["a stall and more slow syncs", "stalled", [{ ms: 3000 }, { ms: 1500 }, { ms: 1500 }]],
  ["a stall and a calm of two election timeouts", "working", [{ ms: 3000 }, { ms: 2000, isIdle: true }]],
  ["a second stall", "stalled", [{ ms: 3000 }, { ms: 2000, isIdle: true }, { ms: 3000 }]],
])("after %s, a disk counts as %s", (_what, kind, phases) => {
  expect(stateAfter(phases).kind).toBe(kind);
});

test("with a short election timeout, a stall needs 1.5 s, and names the directory", () => {
  expect(stateAfter([{ ms: 1400 }], 100).kind).toBe("overdue");
  expect(stateAfter([{ ms: 1500 }], 100).reason).toBe(
    `its disk hangs: a sync in ${resolve("/data/member/wal")} has lasted 2 s`,
  );
});

const well = { role: "voter", half: "", state: "healthy", isDiskSlow: false };
const slow = { ...well, isDiskSlow: true };
const hung = { ...slow, state: "stalled" };

test.each([
  ["two working voters", true, [hung, well, { ...well, state: "catching-up" }]],
  ["no others", false, [hung]],
  ["one other voter", false, [hung, well]],
  ["a slow voter among three", false, [hung, slow, well]],
  ["a slow voter among five", true, [hung, slow, well, well, well]],
  ["a dead voter among three", false, [hung, { ...well, state: "unreachable" }, well]],
  ["working learners", false, [hung, { ...well, role: "learner" }, { ...well, role: "learner" }]],
  ["no vote of its own", true, [{ ...hung, role: "learner" }, well]],
  ["an old half that needs it", false, [hung, well, { ...well, half: "incoming" }]],
])("a stalled member with %s sends its clients away: %s", (_what, expected, members) => {
  expect(othersCanServe(members)).toBe(expected);
});
