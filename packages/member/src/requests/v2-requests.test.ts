import { membershippb } from "@quorate/api";
import { anonymous, type ApplyResult, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";

test("after an upgrade from etcd 3.5, the log has no requests that would end members of etcd 3.7", async () => {
  const overrides = { serverVersion: "3.5.0" };
  const cluster = await MemoryCluster.start(1, { overrides });
  const [member] = cluster.up();
  if (member === undefined) throw new Error("the member does not run");
  const setVersion = (ver: string): Promise<ApplyResult> =>
    new Promise((resolve, reject) => {
      const body = membershippb.encodeClusterVersionSetRequest({ ver });
      member.propose(RequestKind.clusterVersionSet, body, { settle: resolve, fail: reject }, anonymous);
    });
  await cluster.settle(setVersion("3.5.0"));
  await cluster.clock.advance(100);
  expect(member.raftStatus().firstIndex).toBe(1);
  const { lastIndex } = member.raftStatus();
  await cluster.settle(setVersion("3.6.0"));
  await cluster.clock.until(() => member.raftStatus().firstIndex > lastIndex);
  await cluster.settle(setVersion("3.7.0"));
  await cluster.clock.advance(100);
  expect(member.raftStatus().firstIndex).toBe(lastIndex + 2);
});
