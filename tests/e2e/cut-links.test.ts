/** Two followers that reach the leader, but not each other. */
import { expect, test } from "vitest";
import { doctor } from "../doctor/support.ts";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { ctl, ctlOk, ownBinary, ServerCluster } from "../support/index.ts";
import { PeerNetwork } from "../support/peer-network.ts";

const patience = { timeout: 40_000, interval: 500 };

test("status, metrics, doctor and plans count a cut link between followers", { timeout: 180_000 }, async () => {
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", flags: ["--unsafe-no-fsync"] });
  const network = await PeerNetwork.between(scopeOfTest(), cluster);
  cluster.startAll();
  await cluster.ready();
  const leader = await cluster.leader();
  const [a, b] = cluster.members.filter((member) => member !== leader);
  const tool = { program: ownBinary("quoratectl"), endpoints: [a.clientUrl] };
  const canLose = async (): Promise<string> => {
    const texts = await Promise.all(cluster.endpoints.map(async (url) => await (await fetch(`${url}/metrics`)).text()));
    return texts.map((text) => /^quorate_cluster_can_lose_members (.*)/m.exec(text)?.[1]).join();
  };
  await expect.poll(canLose, patience).toBe("1,1,1");

  network.cutOff(a, b);
  await expect.poll(canLose, patience).toBe("0,0,0");
  const fact = `${a.name} and ${b.name} have no connection`;
  expect(await ctlOk(["member", "status"], tool)).toMatch(new RegExp(`can lose 0 members.*${fact}`, "s"));
  const report = await doctor(cluster.endpoints);
  expect([report.names, report.find("link-cut").evidence]).toEqual([["no-tolerance", "link-cut"], [fact]]);
  const removal = await ctl(["member", "apply", "--remove", leader.name, "--allow-lower-tolerance", "--yes"], tool);
  expect(removal.stderr).toContain(`would leave no quorum. ${fact}`);

  network.heal();
  await expect.poll(canLose, patience).toBe("1,1,1");
  await leader.stop();
  await clientOfTest({ endpoints: [a.clientUrl], timeoutMs: 30_000 })
    .keyspace("")
    .put("k", "v");
});
