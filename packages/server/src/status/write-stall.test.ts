import { MemoryCluster } from "@quorate/member/testing";
import { expect, test, vi } from "vitest";
import { LocalView } from "./local-view.ts";

test("a leader names the voters that writes wait for, after three election timeouts and until the next commit", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  const [hung, dead] = cluster.up().flatMap((member) => (member === leader ? [] : cluster.nameOf(member)));
  const view = new LocalView(leader, {
    activeSince: () => 1,
    dialError: () => undefined,
    diskState: () => ({ kind: "working" }),
  });
  cluster.node(cluster.nameOf(leader)).listener.onTick = () => view.onTick();
  const stallAfter = (ms: number) => cluster.clock.advance(ms).then(() => view.status().writeStall);
  cluster.kill(dead);
  expect(await stallAfter(9000)).toBe("");

  const repaired = new Promise<void>((resolve) => cluster.clock.startTimer(5000, resolve));
  vi.spyOn(cluster.node(hung).disk, "delay").mockReturnValue(repaired);
  const put = cluster.put(leader, "k", "v");
  expect(await stallAfter(2500)).toBe("");
  expect(view.isCommitLate).toBe(false);
  expect(await stallAfter(1000)).toMatch(new RegExp(`^${hung} answers, but .*; ${dead} is unreachable`));
  expect(view.isCommitLate).toBe(true);
  await cluster.settle(put);
  expect(view.status().writeStall).toBe("");
});
