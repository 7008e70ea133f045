import { expect, test, vi } from "vitest";
import { SimProcess } from "../time/scheduler.ts";
import { LeaseTime } from "./lease-time.ts";

test("the check of lease times asks a paused leader only after its pause, and only once", () => {
  const process = new SimProcess(0);
  const timeToLive = vi.fn(async () => ({ ttlSeconds: 5 }));
  const member = {
    lessor: { isPrimary: true, timeToLive },
    stateMachine: { leases: new Set([1n]) },
    raftStatus: () => ({ role: "leader", term: 1 }),
  };
  const scheduler = { nowUs: 0 };
  const plan = { driftPpm: 0, faults: [] };
  const time = new LeaseTime({ scheduler, plan, leader: () => ({ member, process }), guard: (check) => check() });
  process.hold(0, 1000);
  time.onAnswer(1n, { askedUs: 0, ttlSeconds: 5 });
  const questions = [999, 1000, 1001].map((nowUs) => {
    scheduler.nowUs = nowUs;
    time.checkSuccession();
    return timeToLive.mock.calls.length;
  });
  expect(questions).toEqual([0, 1, 1]);
});
