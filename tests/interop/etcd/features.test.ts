import { afterAll, describe, expect, test } from "vitest";
import { ctl, ownBinary, realBinary, Scope, ServerCluster, type ServerMember, waitFor } from "../../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const etcds = ["etcd-3.6", "etcd-3.7"];

describe.skipIf(etcds.some((name) => realBinary(name) === undefined))("features in a mixed cluster", () => {
  test("members of etcd and of Quorate support a downgrade, and a refusal names the member that is down", async () => {
    const members = ["quorate", "quorate", ...etcds];
    const cluster = await ServerCluster.start(scope, { program: "quorate", members });
    const [first, second] = cluster.members as [ServerMember, ServerMember];
    const downgrade = async (...args: string[]): Promise<string> => {
      const tool = { program: ownBinary("quoratectl"), endpoints: [first.clientUrl] };
      const { stdout, stderr } = await ctl(["downgrade", ...args], tool);
      return stdout + stderr;
    };
    const { headers } = await fetch(`${first.peerUrl}/version`);
    expect(headers.get("X-Quorate-Features")?.split(",")).toContain("downgrade");
    await waitFor("the downgrade to be valid", async () => (await downgrade("validate", "3.5")).includes("success"));

    await second.stop();
    await first.ready();
    for (const action of ["validate", "enable"]) {
      expect(await downgrade(action, "3.5")).toMatch(/etcdserver: not capable.*member m2 \(\w+\) does not answer\./s);
    }
    second.start();
    await second.ready();
    expect(await downgrade("enable", "3.5")).toContain("Downgrade enable success");
  });
});
