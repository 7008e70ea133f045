import { cpSync } from "node:fs";
import { afterEach, describe, expect, test } from "vitest";
import { ctlOk, realBinary, Scope, ServerCluster, type ServerMember, serverCommand } from "../support/index.ts";
import { currentListOf, idOf } from "./support/members.ts";

const scope = new Scope();
afterEach(() => scope.close());

let copies = 0;

/**
 * Prepares a member with a copy of another member's data directory, with its own ports and the name of the original.
 */
async function copyOf(cluster: ServerCluster, original: ServerMember, program = "quorate"): Promise<ServerMember> {
  copies += 1;
  const copy = await cluster.join(`copy${copies}`, program);
  cluster.members.pop();
  copy.flags = copy.flags.map((flag) => (flag.startsWith("--name=") ? `--name=${original.name}` : flag));
  cpSync(original.dataDir, copy.dataDir, { recursive: true });
  return copy;
}

/**
 * Expects that `copy` refuses to start, that its error contains the URL of the original, and that the cluster
 * continues.
 */
async function expectRefused(cluster: ServerCluster, copy: ServerMember, id: string, url: string): Promise<void> {
  const { endpoints } = cluster;
  const before = await currentListOf(cluster.members[1] as ServerMember);
  copy.start();
  expect(await copy.process.waitForExit()).toEqual({ code: 1, signal: null });
  expect(copy.process.output).toContain(`member ${id} already runs at ${url}`);
  for (const endpoint of endpoints) await ctlOk(["put", "k", endpoint], { endpoints: [endpoint] });
  expect(await currentListOf(cluster.members[1] as ServerMember)).toEqual(before);
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("a copy of a member's data directory", () => {
  test("a copy of a data directory does not start while its original runs, even if the original has moved", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const [original, other] = cluster.members as [ServerMember, ServerMember];
    const id = await idOf(other, original);
    const copy = await copyOf(cluster, original);
    await expectRefused(cluster, copy, id, original.peerUrl);
    expect(original.process.output).toContain("another process starts as this member");

    const moved = await copyOf(cluster, original);
    await original.stop();
    await ctlOk(["member", "update", id, `--peer-urls=${moved.peerUrl}`], { endpoints: [other.clientUrl] });
    moved.start();
    await moved.ready();
    cluster.members[0] = moved;
    await expectRefused(cluster, copy, id, moved.peerUrl);
    await cluster.stop();
  });

  test.skipIf(serverCommand("etcd-3.6") === undefined)(
    "a copy of a data directory does not start while real etcd runs with the original",
    async () => {
      const cluster = await ServerCluster.start(scope, { program: "quorate", members: ["etcd-3.6", "quorate"] });
      const [original, other] = cluster.members as [ServerMember, ServerMember];
      const copy = await copyOf(cluster, original);
      await expectRefused(cluster, copy, await idOf(other, original), original.peerUrl);
      await cluster.stop();
    },
  );

  test.skipIf(serverCommand("etcd-3.6") === undefined)(
    "members log a warning when real etcd runs with a copy of a member's data",
    async () => {
      const cluster = await ServerCluster.start(scope, { program: "quorate" });
      const [original, other] = cluster.members as [ServerMember, ServerMember];
      const copy = await copyOf(cluster, original, "etcd-3.6");
      copy.start();
      const said = await other.process.waitForOutput(/two processes run as the same member.*/);
      expect(said[0]).toContain(copy.peerUrl);
      expect(said[0]).toContain(original.peerUrl);
      await copy.kill();
      await cluster.stop();
    },
  );
});
