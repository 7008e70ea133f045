import { DowngradeAction, encodeDowngradeRequest, MaintenanceMethods } from "@quorate/api";
import { expect, test, vi } from "vitest";
import { ServedMember } from "../../testing/served-member.ts";

test("a cluster cannot be downgraded to 3.4 or below, because its members of etcd 3.4 and 3.5 would end", async () => {
  const served = await ServedMember.start();
  const version = vi.spyOn(served.member.stateMachine.membership, "clusterVersion", "get");
  const enable = (target: string): Promise<Uint8Array> =>
    served.call(
      MaintenanceMethods.downgrade,
      encodeDowngradeRequest({ action: DowngradeAction.ENABLE, version: target }),
    );
  for (const [cluster, target] of [
    ["3.4.0", "3.3"],
    ["3.5.0", "3.4"],
  ] as const) {
    version.mockReturnValue(cluster);
    await expect(enable(target)).rejects.toThrow("etcdserver: invalid downgrade target version");
  }
  version.mockReturnValue("3.6.0");
  await enable("3.5");
  expect(served.member.stateMachine.downgrade.targetVersion).toBe("3.5.0");
});
