import { silentLogger } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { RemovalDrain } from "./removal-drain.ts";

function draining({ leftMs = 0, appliedMs = 0, electionMs = 1000 } = {}) {
  const clock = new VirtualClock();
  const events = [];
  const counters = () => ({ proposalsPending: Number(clock.nowMs() < appliedMs) });
  const listeners = {
    grpc: { haveClientsLeft: () => clock.nowMs() >= leftMs },
    pause: () => events.push(`pause ${clock.nowMs()}`),
    resume: () => events.push(`resume ${clock.nowMs()}`),
  };
  const parts = { listeners, streams: { sendAway: async () => undefined }, logger: silentLogger };
  return { clock, events, drain: new RemovalDrain({ clock, counters, options: { electionMs } }, parts) };
}

test.each([
  [{}, 0],
  [{ leftMs: 40 }, 40],
  [{ appliedMs: 70 }, 70],
  [{ leftMs: 60_000 }, 1000],
  [{ leftMs: 60_000, electionMs: 5000 }, 1000],
  [{ leftMs: 60_000, electionMs: 500 }, 500],
])("a leaving member waits for open calls, but at most for an election timeout or 1 s (%j)", async (calls, tookMs) => {
  const { clock, drain } = draining(calls);
  await clock.finish(drain.begin());
  expect(clock.nowMs()).toBe(tookMs);
});

test.each([1000, 5000])(
  "a member serves again 2 s after its drain, unless it was removed (election timeout %i ms)",
  async (electionMs) => {
    const { clock, drain, events } = draining({ electionMs });
    await drain.begin();
    await clock.advance(60_000);
    expect(drain.refusal).toBeUndefined();
    await drain.begin();
    drain.stop();
    await clock.advance(10_000);
    expect([events, drain.refusal]).toEqual([
      ["pause 0", "resume 2000", "pause 60000"],
      "this member is being removed",
    ]);
  },
);

test.each([1000, 10_000, 59_000])("a removal that is retried every %i ms drains the clients only once", async (ms) => {
  const { clock, drain, events } = draining();
  while (clock.nowMs() < 200_000) {
    await drain.begin();
    await clock.advance(ms);
  }
  expect(events).toEqual(["pause 0", "resume 2000"]);
});

test.each([
  [false, ["pause 0", "resume 3000"]],
  [true, ["pause 0"]],
])("a slow drain leaves 2 s for the commit, unless the member stops during it: %s", async (stops, expected) => {
  const { clock, drain, events } = draining({ leftMs: 60_000 });
  const drained = drain.begin();
  if (stops) drain.stop();
  await clock.finish(drained);
  await clock.advance(10_000);
  expect(events).toEqual(expected);
});
