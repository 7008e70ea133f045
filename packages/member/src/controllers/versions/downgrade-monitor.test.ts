import { membershippb } from "@quorate/api";
import { answered, type MemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { partialContext } from "../../testing/context.ts";
import { ClusterVersionMonitor } from "./cluster-version-monitor.ts";
import { DowngradeMonitor } from "./downgrade-monitor.ts";

const self = 1n as MemberId;
const other = 2n as MemberId;
const member = (id: MemberId): object => ({ id, name: `m${id}`, peerUrls: [`http://m${id}`], clientUrls: [] });

/** A leader of version 3.6 in a cluster of 3.7 that goes back to 3.6. */
function downgrading(otherVersion: { server: string }) {
  const clock = new VirtualClock();
  const membership = { clusterVersion: "3.7.0", list: () => [member(self), member(other)] };
  const downgrade = {
    targetVersion: "3.6.0",
    get isEnabled() {
      return this.targetVersion !== "";
    },
  };
  const context = partialContext({
    clock,
    localId: self,
    lead: self,
    options: { serverVersion: "3.6.14", downgradeCheckMs: 5000 },
    membership,
    storage: { stateMachine: { downgrade } },
    peerRpc: { versions: async () => answered({ ...otherVersion, cluster: "" }) } as never,
  });
  const requests = {
    whenProposed: async (_kind: number, body: Uint8Array) => {
      const { ver } = membershippb.decodeClusterVersionSetRequest(body);
      if (ver === "") downgrade.targetVersion = "";
      else membership.clusterVersion = ver;
    },
    proposeV2: () => undefined,
  };
  const monitors = [new ClusterVersionMonitor(context, requests), new DowngradeMonitor(context, requests)];
  for (const monitor of monitors) monitor.start();
  return { clock, membership, downgrade };
}

describe("a downgrade", () => {
  test("lowers the cluster version, and ends when all members run the target version", async () => {
    const versions = { server: "3.7.3" };
    const { clock, membership, downgrade } = downgrading(versions);
    await clock.advance(20_000);
    expect([membership.clusterVersion, downgrade.targetVersion]).toEqual(["3.6.0", "3.6.0"]);
    versions.server = "3.6.2";
    await clock.advance(5_000);
    expect([membership.clusterVersion, downgrade.targetVersion]).toEqual(["3.6.0", ""]);
  });
});
