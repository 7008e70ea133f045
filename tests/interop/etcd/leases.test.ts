/** Leases, locks and elections in clusters with Quorate and several versions of etcd. Each program leads in turn. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { pause, scaled, Scope, ServerCluster, type ServerMember, waitFor } from "../../support/index.ts";
import { bodyOf, waitForKeys, waitingKeys, newIds, PendingCall } from "../diff/lock-calls.ts";
import { grant, hasEnded, timeToLive, listLeases, newId, renewals, revoke, unknownId } from "../diff/lease-calls.ts";
import { quick } from "../diff/pair.ts";
import type { Tree } from "../diff/schema.ts";
import { TestServer } from "../diff/versions.ts";
import {
  haveAllEtcds,
  putMany,
  hashes,
  haveCtl,
  quickMemberChanges,
  addMember,
  transferLeadership,
  shortLog,
} from "./support.ts";

/** etcd 3.7 crashes on entries of 3.5, so these two cannot be in one cluster. */
const clusters: readonly (readonly string[])[] = [
  ...scaled([], [["quorate", "etcd-3.5", "etcd-3.6"]]),
  ["quorate", "etcd-3.6", "etcd-3.7"],
];

/** Returns the seconds since a time of `performance.now`, rounded up. */
const secondsSince = (ms: number): number => Math.ceil((performance.now() - ms) / 1000);

describe.skipIf(!haveCtl || !haveAllEtcds).each(clusters.map((kinds) => ({ kinds, names: kinds.join(", ") })))(
  "a cluster of $names",
  ({ kinds }) => {
    const scope = new Scope();
    let cluster: ServerCluster;
    let servers: TestServer[] = [];

    beforeAll(async () => {
      const flags = [...quick, "--election-timeout=1000", quickMemberChanges];
      cluster = await ServerCluster.start(scope, { program: "quorate", members: kinds, flags });
      servers = await Promise.all(cluster.members.map((member) => TestServer.at(scope, cluster, member)));
    });
    afterAll(() => scope.close());

    const memberOf = (kind: string): ServerMember =>
      cluster.members.find(({ program }) => program === kind) as ServerMember;
    const serverOf = (member: ServerMember): TestServer => servers[cluster.members.indexOf(member)] as TestServer;
    const countOf = async (server: TestServer, prefix: string): Promise<number> =>
      (await waitingKeys(server, prefix)).length;
    /** Waits until the lease is gone on all members, and compares their keys. */
    async function goneEverywhere(id: number, prefix: string): Promise<void> {
      await waitFor("the lease to be gone everywhere", async () => {
        const lists = await Promise.all(servers.map((server) => listLeases(server)));
        return lists.every((ids) => !ids.includes(String(id)));
      });
      for (const server of servers) expect(await countOf(server, prefix), server.name).toBe(0);
      expect((await hashes(cluster.members)).distinct).toHaveLength(1);
    }

    test.each(kinds)("when %s leads, every member can grant, renew, show and revoke leases", async (kind) => {
      await transferLeadership(cluster, memberOf(kind));
      for (const server of servers) {
        const id = newId();
        expect(await grant(server, id, 60), server.name).toMatchObject({ code: 0, body: { ttl: 60 } });
        await server.write("Put", { key: `told/${id}`, lease: id });
        for (const asked of servers) {
          const renewedMs = performance.now();
          const stream = renewals(asked);
          for (const lease of [id, unknownId, id]) stream.send({ id: lease });
          stream.halfClose();
          expect(
            (await stream.take(3)).map(({ ttl }) => ttl),
            asked.name,
          ).toEqual([60, 0, 60]);
          expect(await stream.end(), asked.name).toEqual({ code: 0, message: "" });
          const { ttl, ...rest } = await timeToLive(asked, id);
          expect(rest, asked.name).toMatchObject({ grantedTtl: 60, keys: [`told/${id}`] });
          expect(ttl, asked.name).toBeGreaterThanOrEqual(60 - secondsSince(renewedMs));
          expect((await timeToLive(asked, unknownId)).ttl, asked.name).toBe(-1);
        }
        expect((await revoke(server, id)).code, server.name).toBe(0);
        await goneEverywhere(id, "told");
      }
    });

    test.each(kinds)(
      "when %s leads and a lease expires, it is gone on all members, and all have the same keys",
      async (kind) => {
        const id = newId();
        await transferLeadership(cluster, memberOf(kind));
        const startedMs = performance.now();
        await grant(servers[0] as TestServer, id, 3);
        for (const [i, server] of servers.entries()) await server.write("Put", { key: `expired/${i}`, lease: id });
        let renewedMs = startedMs;
        // Renewals through each member in turn keep it alive.
        for (const server of [...servers, ...servers]) {
          await pause(600);
          renewedMs = performance.now();
          expect((await renewals(server).ask({ id })).ttl, server.name).toBe(3);
        }
        expect(renewedMs - startedMs).toBeGreaterThan(3000);
        await waitFor("the keys to go", async () => (await countOf(servers[0] as TestServer, "expired")) === 0);
        expect(performance.now() - renewedMs).toBeGreaterThan(2900);
        await goneEverywhere(id, "expired");
      },
    );

    test("a lease lives at least its TTL after each change between leaders with different programs", async () => {
      const [own, older, newer] = kinds as [string, string, string];
      await transferLeadership(cluster, memberOf(newer));
      for (const kind of scaled([own, older], [own, older, own, newer])) {
        const from = serverOf(await cluster.leader());
        const to = serverOf(memberOf(kind));
        const [short, long] = newIds(2) as [number, number];
        await grant(servers[2] as TestServer, long, 60);
        await grant(servers[1] as TestServer, short, 3);
        await (servers[0] as TestServer).write("Put", { key: "moved/short", lease: short });
        await pause(1000);
        const changedMs = performance.now();
        // The short lease has two seconds left, which is too little for several starts of etcdctl.
        const moved = await from.ask("Maintenance/MoveLeader", { targetId: String(to.side.ids["self"]) });
        expect(moved, kind).toMatchObject({ code: 0 });
        for (const server of servers) await waitFor("a read under the new leader", () => server.revision());
        expect((await timeToLive(servers[0] as TestServer, long)).ttl, kind).toBeGreaterThanOrEqual(
          60 - secondsSince(changedMs),
        );
        await waitFor("the short lease to end", async () => (await countOf(servers[0] as TestServer, "moved")) === 0);
        expect(performance.now() - changedMs, kind).toBeGreaterThan(3000);
        await goneEverywhere(short, "moved");
        expect((await revoke(servers[1] as TestServer, long)).code).toBe(0);
      }
    });

    test.each(kinds)("when %s leads, a lock passes between clients of all members", async (kind) => {
      await transferLeadership(cluster, memberOf(kind));
      const ids = newIds(servers.length);
      const calls: PendingCall[] = [];
      for (const [i, server] of servers.entries()) {
        await grant(server, ids[i] as number, 60);
        calls.push(new PendingCall(server.ask("Lock/Lock", { name: "shared", lease: ids[i] as number })));
        await waitForKeys(server, "shared", i + 1);
      }
      for (const [i, call] of calls.entries()) {
        const { key } = bodyOf<{ key: string }>(await call.answer);
        expect(key).toBe(`shared/${ids[i]?.toString(16)}`);
        expect(calls.filter(({ settled }) => settled !== undefined)).toHaveLength(i + 1);
        // Some clients release the lock, and others lose their lease.
        const next = servers[(i + 1) % servers.length] as TestServer;
        const released = i % 2 === 0 ? next.ask("Lock/Unlock", { key }) : revoke(next, ids[i] as number);
        expect((await released).code).toBe(0);
      }
    });

    test("an election passes between candidates of all members while the Raft leader changes too", async () => {
      const ids = newIds(servers.length);
      const observers = servers.map((server) => {
        const stream = server.stream<{ kv: { value: string } }>("Election/Observe");
        stream.send({ name: "chair" });
        stream.halfClose();
        return stream;
      });
      const calls: PendingCall[] = [];
      for (const [i, server] of servers.entries()) {
        await grant(server, ids[i] as number, 600);
        const body = { name: "chair", lease: ids[i] as number, value: `${i}` };
        calls.push(new PendingCall(server.ask("Election/Campaign", body, 60_000)));
        await waitForKeys(server, "chair", i + 1);
      }
      for (const [i, call] of calls.entries()) {
        const { leader } = bodyOf<{ leader: Tree }>(await call.answer);
        await transferLeadership(cluster, cluster.members[(i + 2) % servers.length] as ServerMember);
        const server = servers[(i + 3) % servers.length] as TestServer;
        expect((await server.ask("Election/Proclaim", { leader, value: `${i}, again` })).code).toBe(0);
        for (const stream of observers) {
          expect((await stream.take(2)).map(({ kv }) => kv.value)).toEqual([`${i}`, `${i}, again`]);
        }
        expect((await server.ask("Election/Resign", { leader })).code).toBe(0);
      }
      await Promise.all(ids.map((id) => revoke(servers[0] as TestServer, id)));
      expect((await hashes(cluster.members)).distinct).toHaveLength(1);
    });
  },
);

describe.skipIf(!haveCtl || !haveAllEtcds)("members that join from a snapshot", () => {
  const scope = new Scope();
  afterAll(() => scope.close());

  test.each([
    ["quorate", "etcd-3.7"],
    ["etcd-3.6", "quorate"],
  ])(
    "a member with %s that joins %s from a snapshot has all leases and their keys, and can end them as leader",
    async (program, host) => {
      const flags = [...quick, "--election-timeout=1000", quickMemberChanges];
      const cluster = await ServerCluster.create(scope, { program: host, members: 1, flags });
      const [first] = cluster.members as [ServerMember];
      first.flags.push(...shortLog(host));
      cluster.startAll();
      await cluster.ready();
      const server = await TestServer.at(scope, cluster, first);
      const [kept, revoked, short] = newIds(3) as [number, number, number];
      for (const id of [kept, revoked]) await grant(server, id, 600);
      await grant(server, short, scaled(6, 12));
      // The short lease must last until the new member leads, however long its start takes.
      const stream = renewals(server);
      const renewing = setInterval(() => stream.send({ id: short }), 1000);
      onTestFinished(() => clearInterval(renewing));
      for (const id of [kept, revoked, short]) await server.write("Put", { key: `held/${id}`, lease: id });
      await server.write("Put", { key: "moved", lease: revoked });
      await server.write("Put", { key: "moved", lease: kept });
      await putMany(first, "many/", 400);
      const guest = await addMember(cluster, first, program);
      await transferLeadership(cluster, guest);
      clearInterval(renewing);
      const asked = await TestServer.at(scope, cluster, guest);
      expect((await timeToLive(asked, kept)).keys.toSorted()).toEqual([`held/${kept}`, "moved"]);
      expect((await revoke(server, revoked)).code).toBe(0);
      expect(await waitingKeys(asked, "held")).toEqual([`held/${kept}`, `held/${short}`]);
      await waitFor("the short lease to end", () => hasEnded(server, short), {
        timeoutMs: 40_000,
      });
      expect(await waitingKeys(server, "held")).toEqual([`held/${kept}`]);
      expect((await hashes(cluster.members)).distinct).toHaveLength(1);
      await Promise.all(cluster.members.map((member) => member.kill()));
    },
  );
});
