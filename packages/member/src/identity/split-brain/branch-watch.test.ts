/** The limits and the pace of the watch. The stories test its decisions. */
import { silentLogger, TaskGroup } from "@quorate/base";
import { expect, test } from "vitest";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import { aheadHandshake, recoveredHandshake } from "../../testing/handshakes.ts";
import { BranchWatch } from "./branch-watch.ts";

const divergentWrites = { count: 1, keys: [], hasMoreKeys: false };
const goingOn = (lead: bigint) => recoveredHandshake(4, { lead, branch: { writtenAt: 15 } });

/** No machine answers it. */
function watchOf(own: Handshake) {
  const world = { nowMs: 0, askedAtMs: [] as number[] };
  const ask = async () => {
    world.askedAtMs.push(world.nowMs);
    return { kind: "refused", why: "connection refused" };
  };
  const clock = { nowMs: () => world.nowMs };
  const fail = (error: unknown) => expect.unreachable(String(error));
  const context = {
    clock,
    tasks: new TaskGroup(clock, fail),
    options: { electionMs: 1000, advertisePeerUrls: own.peerUrls },
    logger: silentLogger,
    storage: { identity: { record: {}, save: async () => undefined } },
    membership: { list: () => [] },
    rpc: { call: ask },
    fail,
  };
  const watch = new BranchWatch(context, { runId: own.runId, for: () => own, onMet: () => undefined }, {});
  watch.isRunning = true;
  return { world, watch };
}

test("a member remembers 16 machines of another branch, and none with an invalid URL", () => {
  const { watch } = watchOf(goingOn(4n));
  const meet = (url: string) => watch.onHandshake({ ...aheadHandshake(1), peerUrls: [url] }, { divergentWrites });
  meet("no URL");
  expect(watch.diverged).toEqual([]);
  for (let port = 1; port <= 20; port++) meet(`http://old:${port}`);
  expect(watch.diverged).toHaveLength(16);
});

test.each([
  [4n, [0, 5000]],
  [0n, [0, 1000, 2000, 3000, 4000, 5000]],
])("a member with the leader %i asks the other branch at %j ms", async (lead, expected) => {
  const { world, watch } = watchOf(goingOn(lead));
  watch.onHandshake(aheadHandshake(1), { divergentWrites });
  for (; world.nowMs <= 5000; world.nowMs += 500) {
    watch.onTick();
    await new Promise(setImmediate);
  }
  expect(world.askedAtMs).toEqual(expected);
});
