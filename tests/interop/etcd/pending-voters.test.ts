import { afterEach, describe, expect, test } from "vitest";
import { accepted, refused } from "../../e2e/support/advice.ts";
import { freePort, Scope, ServerCluster, type ServerMember } from "../../support/index.ts";
import { etcdctl, etcds, hashes, haveCtl, listed, waitUntilKnown } from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

async function rolesAt(member: ServerMember): Promise<string> {
  const { members } = JSON.parse(await accepted(member, "member status -w json")) as { members: { role: string }[] };
  return members.map(({ role }) => role).join();
}

// Older versions cannot join a cluster that has only members of Quorate, because its version is 3.6.
describe.skipIf(!haveCtl).each(etcds.filter((name) => name >= "etcd-3.6"))("%s as a new member", (etcd) => {
  test(`${etcd} joins a single member as a pending voter, and gets its vote by itself`, async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const [first] = cluster.members as [ServerMember];
    const second = await cluster.join("m2", etcd);
    await etcdctl([first], "member", "add", "m2", `--peer-urls=${second.peerUrl}`);
    await etcdctl([first], "put", "before", "its start");
    second.start();
    await expect.poll(() => rolesAt(first), { timeout: 20_000, interval: 200 }).toBe("voter,voter");
    await expect.poll(() => listed(second, second), { timeout: 20_000, interval: 200 }).toMatch(/started.*false$/);
    await etcdctl([second], "put", "after", "its start");
    expect((await hashes(cluster.members)).distinct).toHaveLength(1);
  });

  test(`${etcd} joins as a pending voter although a learner has the only place`, async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const [first] = cluster.members as [ServerMember];
    const learner = await cluster.join();
    await learner.startJoining([first.clientUrl], "--learner").waitForOutput(/join: .*succeeded/);
    const third = await cluster.join("m3", etcd);
    await etcdctl([first], "member", "add", "m3", `--peer-urls=${third.peerUrl}`);
    await etcdctl([first], "put", "before", "its start");
    await waitUntilKnown(third, [learner]);
    third.start();
    await expect.poll(() => rolesAt(first), { timeout: 60_000, interval: 200 }).not.toContain("pending");
    await third.ready();
    await etcdctl([first], "put", "after", "its start");
    expect((await hashes([first, third])).distinct).toHaveLength(1);
  });

  test(`next to a learner with ${etcd}, a single voter refuses an addition, and names the holder of the place`, async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const [first] = cluster.members as [ServerMember];
    const learner = await cluster.join("m2", etcd);
    await etcdctl([first], "member", "add", "m2", "--learner", `--peer-urls=${learner.peerUrl}`);
    await learner.start().waitForOutput(/ready to serve client requests/);
    const add = `member add m3 --peer-urls=http://127.0.0.1:${await freePort()}`;
    await refused(first, add, /not enough started members[^]*cluster would stop[^]*\(m2\) holds one/);
  });
});

describe.skipIf(!haveCtl).each(etcds)("%s as a voter", (etcd) => {
  test(`an update counts ${etcd} only where it answers with its own ID`, async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: ["quorate", etcd, etcd] });
    const [m1, m2, m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
    const alias = ({ peerUrl }: ServerMember): string => peerUrl.replace("127.0.0.1", "localhost");
    await accepted(m1, `member update m1 --peer-urls=http://127.0.0.1:${await freePort()}`);
    await refused(
      m1,
      `member update m2 --peer-urls=${alias(m3)}`,
      /\(m2\) does not answer.*another server answers there/,
    );
    await accepted(m1, `member update m2 --peer-urls=${alias(m2)}`);
    await accepted(m1, `member update m1 --peer-urls=${m1.peerUrl}`);
    expect(await listed(m1, m1)).toContain("m1");
  });
});
