import { answered, noResponse, silentLogger, sleepOn, timedOut } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { MemoryCluster } from "@quorate/member/testing";
import { asksAgain, checkNoDuplicateMember } from "./duplicate-member-check.ts";

const paused = timedOut(1000, true);
const off = timedOut(1000, false);
const noRoute = noResponse("no route", false);

test.each([
  [paused, false, 9, true],
  [off, true, 9, true],
  [noRoute, true, 9, true],
  [off, false, 1, false],
  [off, undefined, 2, true],
  [off, undefined, 3, false],
  [noRoute, undefined, 1, false],
])(
  "after %j, heard by the leader: %s, in round %i, a moved member asks again: %s",
  (result, isHeardByLeader, round, asks) => {
    expect(asksAgain({ result, isHeardByLeader, round })).toBe(asks);
  },
);

test.each([
  ["quorate start at another URL", {}, "http://copy", /already runs at http:..m1(?!.*member (add|update)).*as usual$/],
  ["quorate start at its own URL", {}, "http://m1", /started after 1000 ms/],
  ["etcd's flags", undefined, "http://copy", /started after 1000 ms/],
])("a start with %s meets an original that needs 3 s for an answer", async (_line, peers, url, outcome) => {
  const clock = new VirtualClock();
  const members = [1n, 2n].map((id) => ({ id, peerUrls: [`http://m${id}`] }));
  const closed = async () => ({ kind: "closed" });
  const runsAs = (_urls, _who, ms) =>
    sleepOn(clock, Math.min(ms, 3000)).then(() => (ms < 3000 ? paused : answered(true)));
  const mode = { kind: peers ? "start" : "flags" };
  const ports = { clock, logger: silentLogger, mode, peerRpc: { members: closed, identity: closed, runsAs } };
  const storage = {
    memberId: 1n,
    identity: { record: {}, save: async () => undefined },
    logged: { members },
  };
  const startedMs = clock.nowMs();
  const check = checkNoDuplicateMember({ advertisePeerUrls: [url], seedPeers: peers && "m2" }, ports, storage);
  expect(await clock.finish(check.then(() => `started after ${clock.nowMs() - startedMs} ms`, String))).toMatch(
    outcome,
  );
});

test("a refused copy stays out while its original is down, until it starts with --trust-copy", async () => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(2000);
  async function restart(doesOriginalRun: boolean, trustCopy = false): Promise<void> {
    cluster.kill("m1");
    const { options, storage } = await cluster.boot("m1");
    const closed = async () => ({ kind: "closed" });
    const peerRpc = { members: closed, runsAs: doesOriginalRun ? async () => answered(true) : closed };
    await cluster.settle(checkNoDuplicateMember({ ...options, trustCopy }, { clock: cluster.clock, peerRpc }, storage));
  }
  await expect(restart(true)).rejects.toThrow("already runs at");
  await expect(restart(true, true)).rejects.toThrow("already runs at");
  await expect(restart(false)).rejects.toThrow(/ran at http:..m1.*once with --trust-copy/);
  await restart(false, true);
  await expect(restart(false)).resolves.toBeUndefined();
});
