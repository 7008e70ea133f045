/**
 * Lease checkpoints tell the other members how much time a long lease has left. A leader proposes one five minutes
 * after a grant. To save this time, the tests propose it themselves, with a message that members use to forward
 * proposals.
 */
import { encodeLeaseCheckpointRequest } from "@quorate/api";
import { toLeaseId, toMemberId } from "@quorate/base";
import { encodeMessage, EntryType, MessageType, newEntry, newMessage } from "@quorate/raft";
import { encodeRaftRequest, RequestKind } from "@quorate/state";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctlOk,
  ownBinary,
  pause,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";
import { grant, timeToLive, newId, renewals } from "../diff/lease-calls.ts";
import { TestServer } from "../diff/versions.ts";
import { haveAllEtcds, haveCtl, quickMemberChanges, transferLeadership } from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const granted = 6000;
const remaining = 1000;
/** Seconds. No step of these tests takes longer. */
const slack = 60;

/** Returns the flags that switch checkpoints on. They depend on the version. */
function gates(program: string, persist: boolean): string[] {
  const old = "--experimental-enable-lease-checkpoint";
  if (program === "etcd-3.5") return [old, ...(persist ? [`${old}-persist`] : [])];
  return [`--feature-gates=LeaseCheckpoint=true${persist ? ",LeaseCheckpointPersist=true" : ""}`];
}

async function checkpoint(leader: TestServer, id: number): Promise<void> {
  const checkpoints = [{ id: toLeaseId(BigInt(id)), remainingTtl: remaining }];
  const body = encodeLeaseCheckpointRequest({ checkpoints });
  const data = encodeRaftRequest(RequestKind.leaseCheckpoint, body, {
    origin: 1,
    serial: 1,
    username: "",
    authRevision: 0,
  });
  const self = toMemberId(leader.side.ids["self"] ?? 0n);
  const message = newMessage(MessageType.prop, self, toMemberId(1n), 0);
  const answer = await leader.side.http({
    peer: true,
    path: "/raft",
    method: "POST",
    headers: {
      "x-etcd-cluster-id": "{cluster}",
      "x-server-from": "1",
      "x-server-version": "3.5.0",
      "x-min-cluster-version": "3.0.0",
    },
    body: encodeMessage({ ...message, entries: [newEntry(EntryType.normal, 0, 0, data)] }),
  });
  expect(answer.status, answer.body).toBe(204);
  await leader.put("after the checkpoint");
}

/** Returns whether a lease has its full time or the time from the checkpoint. If neither, returns the seconds. */
async function leftOf(server: TestServer, id: number): Promise<"all" | "checkpoint" | number> {
  const { ttl } = await timeToLive(server, id);
  const about = (seconds: number): boolean => ttl > seconds - slack && ttl <= seconds + 1;
  return about(granted) ? "all" : about(remaining) ? "checkpoint" : ttl;
}

/** Starts another program with the data directory of a member. */
async function runWith(cluster: ServerCluster, program: string, flags: readonly string[]): Promise<TestServer> {
  const [member] = cluster.members as [ServerMember];
  if (member.started) await member.stop();
  member.program = program;
  member.flags = [...member.flags.filter((flag) => !/checkpoint|feature-gates/i.test(flag)), ...flags];
  member.start();
  await member.ready();
  return await TestServer.at(scope, cluster, member);
}

/** A new leader takes over the leases when it applies its first entry. A linearizable read waits for that. */
async function makeLeader(server: TestServer): Promise<void> {
  await transferLeadership(server.cluster, server.side.member);
  await waitFor("a read at the new leader", () => server.revision());
}

async function clusterVersion(server: TestServer): Promise<string> {
  const answer = await fetch(`${server.side.member.clientUrl}/version`);
  return ((await answer.json()) as { etcdcluster: string }).etcdcluster;
}

describe.skipIf(!haveCtl || !haveAllEtcds)("lease checkpoints", () => {
  test("a lease checkpoint survives restarts with Quorate and each version of etcd, and a renewal cancels it", async () => {
    const programs = ["etcd-3.5", "quorate", "etcd-3.6", "quorate", "etcd-3.7", "quorate"];
    const cluster = await ServerCluster.create(scope, { program: "etcd-3.5", members: 1 });
    let ids: number[] = [];
    for (const program of programs) {
      const server = await runWith(cluster, program, gates(program, true));
      const [kept, renewed] = ids;
      if (kept !== undefined && renewed !== undefined) {
        expect([await leftOf(server, kept), await leftOf(server, renewed)], program).toEqual(["checkpoint", "all"]);
        expect((await renewals(server).ask({ id: kept })).ttl).toBe(granted);
        expect(await leftOf(server, kept), program).toBe("all");
      }
      ids = [newId(), newId()];
      for (const id of ids) {
        await grant(server, id, granted);
        await checkpoint(server, id);
        // Only the next leader uses the checkpoint.
        expect(await leftOf(server, id), program).toBe("all");
      }
      await renewals(server).ask({ id: ids[1] as number });
    }
  });

  test.each(["etcd-3.6", "etcd-3.7", "quorate"])(
    "a cluster of %s keeps lease checkpoints after a restart with only the gate LeaseCheckpoint",
    async (program) => {
      const cluster = await ServerCluster.create(scope, { program, members: 1 });
      const server = await runWith(cluster, program, gates(program, false));
      await waitFor("the cluster's version", async () => /^3\.[6-9]\./.test(await clusterVersion(server)));
      const id = newId();
      await grant(server, id, granted);
      await checkpoint(server, id);
      expect(await leftOf(await runWith(cluster, program, gates(program, false)), id)).toBe("checkpoint");
    },
  );

  test.each([true, false])(
    "next to etcd 3.5, Quorate keeps lease checkpoints after a restart only with LeaseCheckpointPersist: %s",
    async (persist) => {
      const cluster = await ServerCluster.create(scope, {
        program: "quorate",
        members: ["quorate", "etcd-3.5"],
        flags: [quickMemberChanges],
      });
      for (const member of cluster.members) member.flags.push(...gates(member.program, persist));
      cluster.startAll();
      await cluster.ready();
      const [ours, theirs] = (await Promise.all(
        cluster.members.map((member) => TestServer.at(scope, cluster, member)),
      )) as [TestServer, TestServer];
      await expect.poll(() => clusterVersion(ours), { timeout: 20_000 }).toBe("3.5.0");
      const id = newId();
      await grant(ours, id, granted);
      await transferLeadership(cluster, ours.side.member);
      await checkpoint(ours, id);
      for (const next of [theirs, ours]) {
        await makeLeader(next);
        expect(await leftOf(ours, id), `${next.name} leads`).toBe("checkpoint");
      }
      await cluster.stop();
      cluster.startAll();
      await cluster.ready();
      for (const next of [theirs, ours, theirs]) {
        await makeLeader(next);
        expect(await leftOf(theirs, id), `${next.name} leads after the restart`).toBe(persist ? "checkpoint" : "all");
      }
    },
  );

  test.each([
    ["its default flags", []],
    ["the gates, and then with its default flags", gates("quorate", true)],
  ])("etcd needs no gates for the data of Quorate, which has run with %s", async (_, flags) => {
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
    const server = await runWith(cluster, "quorate", flags);
    const id = newId();
    await grant(server, id, granted);
    await checkpoint(server, id);
    if (flags.length > 0) expect(await leftOf(await runWith(cluster, "quorate", []), id)).toBe("all");
    for (const program of ["etcd-3.6", "etcd-3.7"]) {
      const etcd = await runWith(cluster, program, []);
      expect((await renewals(etcd).ask({ id })).ttl).toBe(granted);
      expect(await leftOf(etcd, id), program).toBe("all");
    }
  });

  test.each([
    { isStored: false, tool: "etcdutl-3.6", program: "etcd-3.6" },
    { isStored: true, tool: "etcdutl-3.6", program: "quorate" },
    { isStored: true, tool: "quorateutl", program: "etcd-3.6" },
  ])(
    "a lease has its whole time in $program after a restore by $tool, if checkpoints were stored: $isStored",
    async ({ isStored, tool, program }) => {
      const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
      const server = await runWith(cluster, "quorate", isStored ? gates("quorate", true) : []);
      const { member } = server.side;
      const id = newId();
      await grant(server, id, granted);
      await checkpoint(server, id);
      const snapshot = join(scope.dir(), "snapshot.db");
      await ctlOk(["snapshot", "save", snapshot], { endpoints: cluster.endpoints });
      await member.stop();
      rmSync(member.dataDir, { recursive: true });
      const own = member.flags.filter((flag) => /^--(name|data-dir|initial-(cluster|advertise-peer-urls))=/.test(flag));
      const command = tool === "quorateutl" ? ownBinary(tool) : realBinary(tool);
      expect(await runProgram(command, ["snapshot", "restore", snapshot, ...own])).toMatchObject({ code: 0 });
      expect(await leftOf(await runWith(cluster, program, []), id)).toBe("all");
    },
  );

  test.each(["etcd-3.5", "etcd-3.6", "etcd-3.7"])(
    "a member that returns to %s with default flags gives a renewed lease its whole time, and the hashes agree",
    async (program) => {
      const flags = [quickMemberChanges];
      const cluster = await ServerCluster.start(scope, { program: "quorate", members: 2, flags });
      const [first, second] = cluster.members as [ServerMember, ServerMember];
      const ours = await TestServer.at(scope, cluster, first);
      await makeLeader(ours);
      await expect.poll(() => clusterVersion(ours), { timeout: 20_000 }).toBe("3.6.0");
      const id = newId();
      await grant(ours, id, granted);
      await checkpoint(ours, id);
      await makeLeader(await TestServer.at(scope, cluster, second));
      expect(await leftOf(ours, id)).toBe("checkpoint");
      await makeLeader(ours);
      if (program === "etcd-3.5") {
        await ctlOk(["downgrade", "enable", "3.5"], { program: "etcdctl-3.6", endpoints: [first.clientUrl] });
        const version = ["endpoint", "status", "-w=fields"];
        const status = () => ctlOk(version, { program: "etcdctl-3.6", endpoints: [second.clientUrl] });
        await expect.poll(status, { timeout: 30_000 }).toContain('"StorageVersion" : "3.5.0"');
      }
      await second.stop();
      second.program = program;
      second.start();
      await cluster.ready();
      const theirs = await TestServer.at(scope, cluster, second);
      // With two members, the stop has ended the term, and either member may have won the election.
      await makeLeader(ours);
      await pause(1000);
      for (const next of [theirs, ours]) {
        await makeLeader(next);
        await renewals(next).ask({ id });
        expect(await leftOf(next, id), `${next.name} leads`).toBe("all");
      }
      const hashes = await ctlOk(["endpoint", "hashkv"], { endpoints: cluster.endpoints });
      expect(
        new Set(
          hashes
            .trim()
            .split("\n")
            .map((line) => line.split(", ")[1]),
        ).size,
      ).toBe(1);
      await second.stop();
      second.start();
      await cluster.ready();
      await makeLeader(theirs);
      expect(await leftOf(theirs, id), "after a restart").toBe("all");
    },
  );
});
