/** etcd's Go clients know all members, and one of these is removed while it runs. */
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../../library/support.ts";
import {
  bootstrapCluster,
  ctlOk,
  ownBinary,
  pause,
  planDevCluster,
  ServerCluster,
  statuses,
} from "../../support/index.ts";
import { transferLeadership } from "../etcd/support.ts";
import { haveClients, idAt, removeAt, steadyClients } from "./steady-clients.ts";

describe.skipIf(!haveClients)("the removal of a running member", () => {
  test("the cluster of npm start fails no call while etcdctl removes its leader, and then a follower", async () => {
    const dataDir = scopeOfTest().dir("dev");
    const endpoints = await planDevCluster(dataDir);
    const dev = scopeOfTest().spawn({
      name: "dev",
      command: ownBinary("quorate"),
      args: ["dev", "--data-dir", dataDir],
    });
    scopeOfTest().defer(() => dev.stop());
    await dev.waitForOutput(/is ready/);
    const { failures } = await steadyClients(endpoints);
    for (const leads of [true, false]) {
      const { endpoint } = (await statuses({ endpoints })).find((one) => (one.memberId === one.leaderId) === leads);
      endpoints.splice(endpoints.indexOf(endpoint), 1);
      await removeAt(endpoints[0], endpoint);
      await pause(2000);
    }
    expect(await failures()).toEqual([]);
  });

  test("no call fails if the leader, a follower or a spare receives its own removal, or if apply removes a spare", async () => {
    const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 5 });
    await bootstrapCluster(cluster, () => []);
    await cluster.ready();
    const { failures } = await steadyClients(cluster.endpoints);
    const tool = { program: ownBinary("quoratectl"), endpoints: cluster.endpoints };
    const spares = cluster.members.slice(3);
    const demotions = spares.map(({ name }) => `--demote=${name}`);
    await ctlOk(["member", "apply", ...demotions, "--allow-lower-tolerance", "--yes"], tool);
    const stopWhenRemoved = (member) => member.process.waitForOutput(/stays out/).then(() => member.stop());
    const removeItself = async (member) => {
      await removeAt(member.clientUrl, member.clientUrl);
      await stopWhenRemoved(member);
    };
    await ctlOk(["member", "apply", "--remove", spares[0].name, "--yes"], tool);
    await stopWhenRemoved(spares[0]);
    await removeItself(spares[1]);
    await removeItself(await cluster.leader());
    const leader = await cluster.leader();
    await removeItself(cluster.running().find((member) => member !== leader));
    expect(await failures()).toEqual([]);
  });

  test("no call fails if a member is removed while etcd leads", async () => {
    const members = ["etcd-3.6", "quorate", "quorate"];
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate", members });
    await transferLeadership(cluster, cluster.members[0]);
    const { failures } = await steadyClients(cluster.endpoints);
    await removeAt(cluster.endpoints[1], cluster.endpoints[2]);
    await cluster.members[2].process.waitForExit();
    expect(await failures()).toEqual([]);
  });

  test("a member serves again if no removal follows the notice, ignores its retries, and no call fails", async () => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate" });
    const [member] = cluster.members;
    const endpoints = [member.clientUrl];
    const { failures } = await steadyClients(cluster.endpoints);
    const [{ clusterId }] = await statuses({ endpoints });
    const body = JSON.stringify({ leave: { clusterId: BigInt(clusterId).toString(16), id: await idAt(endpoints[0]) } });
    const notify = () => fetch(`${member.peerUrl}/quorate/identity`, { method: "POST", body });
    await notify();
    expect(await (await fetch(`${member.clientUrl}/readyz`)).text()).toContain("is being removed");
    await member.ready();
    await notify();
    expect((await fetch(`${member.clientUrl}/readyz`)).status).toBe(200);
    await ctlOk(["put", "k", "v"], { endpoints });
    expect(await failures()).toEqual([]);
  });
});
