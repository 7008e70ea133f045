import {
  decodeWatchResponse,
  encodeCompactionRequest,
  encodeWatchRequest,
  KVMethods,
  newWatchCreateRequest,
  WatchMethods,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { ServedMember } from "../../testing/served-member.ts";

/** Three members at revision 3. One follower serves the watches. */
async function clusterWith(isRestored: boolean) {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  const follower = cluster.up().find((member) => member !== leader);
  if (isRestored) follower.stateMachine.extension.put("repeats-revisions", "0", 0);
  const put = () => cluster.settle(cluster.put(leader, "k", "v"));
  for (let at = 0; at < 2; at++) await put();
  await cluster.clock.advance(100);
  const served = ServedMember.around(follower, cluster.clock);
  const stream = served.stream(WatchMethods.watch);
  return {
    ...{ cluster, served, put, name: cluster.nameOf(follower) },
    watch: (startRevision: number) =>
      stream.send(
        encodeWatchRequest({
          createRequest: { ...newWatchCreateRequest(), key: utf8Encode("k"), startRevision, watchId: startRevision },
        }),
      ),
    /** Returns the start and the compacted revision of each watch that has ended. */
    ended: async (afterMs = 1000) => {
      await cluster.clock.advance(afterMs);
      return stream.answers
        .map(decodeWatchResponse)
        .flatMap((one) => (one.canceled ? [[one.watchId, one.compactRevision]] : []));
    },
  };
}

test.each([
  [
    "after a restore, only a watch beyond the next revision ends as compacted",
    true,
    [
      [5, 1],
      [50, 1],
    ],
  ],
  ["without a restore, a watch may start in the future", false, []],
])("%s", async (_, isRestored, expected) => {
  const { watch, ended } = await clusterWith(isRestored);
  for (const start of [3, 4, 5, 50]) watch(start);
  expect(await ended()).toEqual(expected);
});

test("after a restore, a member that lags ends a watch only when it has the revision of its leader", async () => {
  const { cluster, name, put, watch, ended } = await clusterWith(true);
  cluster.cut(cluster.nameOf(cluster.leader()), name);
  for (let at = 0; at < 3; at++) await put();
  for (const start of [7, 8]) watch(start);
  expect(await ended(500)).toEqual([]);
  cluster.heal();
  expect(await ended(2000)).toEqual([[8, 1]]);
});

test("after a restore, a member asks again if its leader has not answered", async () => {
  const { cluster, name, watch, ended } = await clusterWith(true);
  cluster.isolate(name);
  watch(50);
  expect(await ended(20_000)).toEqual([]);
  cluster.heal();
  expect(await ended(10_000)).toEqual([[50, 1]]);
});

test("after the first compaction of a restored cluster, a watch may start in the future", async () => {
  const { served, watch, ended } = await clusterWith(true);
  await served.call(KVMethods.compact, encodeCompactionRequest({ revision: 2 }));
  watch(50);
  expect(await ended()).toEqual([]);
});
