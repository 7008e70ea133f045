import { silentLogger } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { RemovalDrain } from "./removal-drain.ts";

function draining({ leftMs = 0, appliedMs = 0 } = {}) {
  const clock = new VirtualClock();
  const events = [];
  const counters = () => ({ proposalsPending: Number(clock.nowMs() < appliedMs) });
  const listeners = {
    grpc: { haveClientsLeft: () => clock.nowMs() >= leftMs },
    pause: () => events.push(`pause ${clock.nowMs()}`),
    resume: () => events.push(`resume ${clock.nowMs()}`),
  };
  const parts = { listeners, streams: { endAll: () => undefined }, logger: silentLogger };
  return { clock, events, drain: new RemovalDrain({ clock, counters, options: { electionMs: 1000 } }, parts) };
}

test.each([
  [{}, 0],
  [{ leftMs: 40 }, 40],
  [{ appliedMs: 70 }, 70],
  [{ leftMs: 60_000 }, 1000],
])("a leaving member waits for open calls, but at most for an election timeout (%j)", async (calls, tookMs) => {
  const { clock, drain } = draining(calls);
  await clock.finish(drain.begin());
  expect(clock.nowMs()).toBe(tookMs);
});

test("a member serves again three election timeouts after the last notice, unless it was removed", async () => {
  const { clock, drain, events } = draining();
  for (const ms of [1000, 9000]) {
    await drain.begin();
    await clock.advance(ms);
  }
  expect(drain.refusal).toBeUndefined();
  await drain.begin();
  drain.stop();
  await clock.advance(10_000);
  expect([events, drain.refusal]).toEqual([["pause 0", "resume 4000", "pause 10000"], "this member is being removed"]);
});
