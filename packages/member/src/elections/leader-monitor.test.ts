import type { MemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { LeaderMonitor } from "./leader-monitor.ts";
import { partialContext } from "../testing/context.ts";

const local = 1n as MemberId;
const others = [2n, 3n] as MemberId[];

function monitorOfThree() {
  const clock = new VirtualClock();
  const warnings: object[] = [];
  const world = { lead: local, wasTransferred: false };
  const context = partialContext({
    clock,
    logger: { log: (_level: string, message: string, fields?: object) => warnings.push({ message, ...fields }) },
    localId: local,
    node: world,
    options: { heartbeatMs: 100, electionMs: 1000 },
    membership: { list: () => [local, ...others].map((id) => ({ id })) },
    get lead() {
      return world.lead;
    },
  });
  return { clock, warnings, world, monitor: new LeaderMonitor(context) };
}

test("heartbeats within twice their interval do not count as late", async () => {
  const { clock, warnings, monitor } = monitorOfThree();
  for (const ms of [100, 150, 199, 200]) {
    monitor.onTick();
    await clock.advance(ms);
  }
  monitor.onTick();
  expect(monitor.lateHeartbeats).toBe(0);
  expect(warnings).toEqual([]);
});

test("a heartbeat after twice its interval counts as late once for each other member, and is logged with its delay", async () => {
  const { clock, warnings, monitor } = monitorOfThree();
  monitor.onTick();
  await clock.advance(250);
  monitor.onTick();
  expect(monitor.lateHeartbeats).toBe(2);
  expect(warnings).toMatchObject([
    { to: "2", "heartbeat-interval": "100ms", "expected-duration": "200ms", "exceeded-duration": "50.000ms" },
    { to: "3", "exceeded-duration": "50.000ms" },
  ]);
});

test("late heartbeats that repeat are logged a minute later with their number and the longest delay", async () => {
  const { clock, warnings, world, monitor } = monitorOfThree();
  const tickAfter = async (...pausesMs: number[]) => {
    for (const ms of pausesMs) await clock.advance(ms).then(() => monitor.onTick());
  };
  await tickAfter(0, 250, 700, ...Array<number>(99).fill(300));
  expect([warnings.length, monitor.lateHeartbeats]).toEqual([2, 202]);
  world.lead = others[0] as MemberId;
  await tickAfter(30_000, 60_000);
  const summary = { "late-heartbeats": 100, "exceeded-duration": "500.000ms" };
  expect(warnings.slice(2)).toMatchObject([summary, summary]);
});

test("a pause of an election timeout is logged at once, also just after another late heartbeat", async () => {
  const { clock, warnings, monitor } = monitorOfThree();
  for (const ms of [0, 250, 1000]) await clock.advance(ms).then(() => monitor.onTick());
  expect(warnings.map((line) => line["exceeded-duration"])).toEqual(["50.000ms", "50.000ms", "800.000ms", "800.000ms"]);
});

test("a flood of leader changes causes only some log lines, and all of them count", async () => {
  const { warnings, monitor } = monitorOfThree();
  for (let term = 1; term <= 2000; term++) monitor.onLeadChanged(BigInt(term) as MemberId, term);
  expect([warnings.length, monitor.leaderChanges]).toEqual([1000, 2000]);
});

test("heartbeats count as late only if the member was already leader at the last one", async () => {
  const { clock, world, monitor } = monitorOfThree();
  world.lead = others[0] as MemberId;
  monitor.onTick();
  await clock.advance(500);
  world.lead = local;
  monitor.onTick();
  expect(monitor.lateHeartbeats).toBe(0);
  await clock.advance(500);
  world.lead = others[0] as MemberId;
  monitor.onTick();
  expect(monitor.lateHeartbeats).toBe(0);
});

test("a member records the leaders that it has lost, but neither its first one nor a leadership transfer", async () => {
  const { clock, world, monitor } = monitorOfThree();
  for (const [lead, term] of [
    [1n, 2],
    [0n, 2],
    [2n, 3],
    [0n, 4],
    [3n, 4],
    [0n, 4],
    [3n, 4],
  ] as const) {
    world.wasTransferred = term === 4;
    monitor.onLeadChanged(lead as MemberId, term);
    await clock.advance(100);
  }
  expect(monitor.losses()).toEqual([
    { leader: 1n, isElection: true, leaderlessMs: 100, agoMs: 500 },
    { leader: 3n, isElection: false, leaderlessMs: 100, agoMs: 100 },
  ]);
});
