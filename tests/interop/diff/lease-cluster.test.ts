/**
 * Compares leases, locks and elections with etcd 3.5, 3.6 and 3.7 in clusters of two members: on leaders, followers and
 * learners, without a leader, and after restarts.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ctlOk, pause, realBinary, Scope, type ServerMember, waitFor } from "../../support/index.ts";
import { waitUntilKnown } from "../etcd/support.ts";
import type { Answer } from "./answers.ts";
import { bodyOf, waitForKeys, waitingKeys, newIds, PendingCall } from "./lock-calls.ts";
import { grant, hasEnded, timeToLive, listLeases, newId, renewals, revoke, unknownId } from "./lease-calls.ts";
import { TestServer, realVersions, Versions } from "./versions.ts";

const scope = new Scope();
afterAll(() => scope.close());

const ctl = "etcdctl-3.7";
const unavailable = 14;
const failedPrecondition = 9;

describe.skipIf(realVersions.length === 0 || realBinary(ctl) === undefined)(
  "leases, locks and elections in clusters work as in etcd 3.5, 3.6 and 3.7",
  () => {
    let versions: Versions;
    /** The leader and the follower of each cluster. */
    let pairs: ReadonlyMap<TestServer, readonly [TestServer, TestServer]>;

    async function leaderAndFollower({ cluster }: TestServer): Promise<readonly [TestServer, TestServer]> {
      const leader = await cluster.leader();
      const follower = cluster.members.find((member) => member !== leader) as ServerMember;
      return [await TestServer.at(scope, cluster, leader), await TestServer.at(scope, cluster, follower)];
    }

    beforeAll(async () => {
      versions = await Versions.start(scope, {
        members: 2,
        flags: ["--strict-reconfig-check=false", "--election-timeout=1000"],
      });
      pairs = new Map(await versions.run(async (server) => [server, await leaderAndFollower(server)] as const));
    });

    /** Runs a script with the leader and the follower of each cluster, and expects equal results. */
    const agreed = <T>(script: (leader: TestServer, follower: TestServer) => Promise<T>): Promise<T> =>
      versions.agreed((server) => script(...(pairs.get(server) as readonly [TestServer, TestServer])));

    /** Returns an answer without its header. Terms differ between clusters. */
    const headless = (answer: Answer): unknown => {
      const { header, ...rest } = bodyOf<{ header: { memberId: string } }>(answer);
      return { ...rest, by: header.memberId };
    };

    test("a follower grants, renews, shows and revokes leases like the leader, and the header names the follower", async () => {
      const id = newId();
      const answers = await agreed(async (leader, follower) => {
        const granted = headless(await grant(follower, id, 60));
        await follower.write("Put", { key: "f", lease: id });
        const stream = renewals(follower);
        for (const lease of [id, unknownId, id]) stream.send({ id: lease });
        const renewed = (await stream.take(3)).map(({ ttl }) => ttl);
        const remaining = headless(await follower.ask("Lease/LeaseTimeToLive", { id, keys: true }));
        const unknown = headless(await follower.ask("Lease/LeaseTimeToLive", { id: unknownId, keys: true }));
        const lists = [await listLeases(leader), await listLeases(follower)];
        const revoked = headless(await revoke(follower, id));
        const after = await stream.ask({ id });
        return {
          granted,
          renewed,
          remaining: { ...(remaining as object), ttl: 0 },
          unknown,
          lists,
          revoked,
          after: after.ttl,
        };
      });
      expect(answers).toMatchObject({
        granted: { by: "self" },
        remaining: { by: "self", keys: ["f"] },
        renewed: [60, 0, 60],
      });
      expect(answers.lists).toEqual([[String(id)], [String(id)]]);
    });

    test("renewals through a follower keep a lease alive, and after the last one it ends on all members", async () => {
      const id = newId();
      await agreed(async (leader, follower) => {
        await grant(leader, id, 4);
        await leader.write("Put", { key: "kept", lease: id });
        const stream = renewals(follower);
        for (let renewal = 0; renewal < 12; renewal++) {
          expect((await stream.ask({ id })).ttl).toBe(4);
          await pause(500);
        }
        for (const server of [leader, follower]) {
          await waitFor("the lease to end", () => hasEnded(server, id));
          // That answer came from the leader. A linearizable read waits until this member has caught up.
          await server.revision();
          const { count } = bodyOf<{ count: number }>(await server.call("Range", { key: "kept", serializable: true }));
          expect(count).toBe(0);
        }
      });
    });

    test("a lock passes between clients of the leader and of the follower", async () => {
      const ids = newIds(3) as [number, number, number];
      await agreed(async (leader, follower) => {
        const turns = [leader, follower, leader];
        const calls: PendingCall[] = [];
        for (const [i, server] of turns.entries()) {
          await grant(server, ids[i] as number, 60);
          calls.push(new PendingCall(server.ask("Lock/Lock", { name: "shared", lease: ids[i] as number })));
          await waitForKeys(server, "shared", i + 1);
        }
        for (const [i, call] of calls.entries()) {
          const { key } = bodyOf<{ key: string }>(await call.answer);
          expect(calls[i + 1]?.settled).toBeUndefined();
          expect((await (turns[i] === leader ? follower : leader).ask("Lock/Unlock", { key })).code).toBe(0);
        }
      });
    });

    test("a learner refuses leases, locks and elections", async () => {
      const refusals = await versions.run(async ({ cluster }) => {
        const learner = await cluster.join();
        await ctlOk(["member", "add", learner.name, "--learner", `--peer-urls=${learner.peerUrl}`], {
          program: ctl,
          endpoints: cluster.endpoints.slice(0, 2),
        });
        await waitUntilKnown(learner, cluster.running());
        learner.start();
        await learner.ready();
        const asked = TestServer.withoutIds(scope, cluster, learner);
        const answers = await Promise.all(
          ["Lease/LeaseGrant", "Lease/LeaseRevoke", "Lease/LeaseTimeToLive", "Lease/LeaseLeases", "Lock/Lock"]
            .concat(["Lock/Unlock", "Election/Campaign", "Election/Proclaim", "Election/Resign", "Election/Leader"])
            .map((method) => asked.ask(method, {})),
        );
        for (const method of ["Lease/LeaseKeepAlive", "Election/Observe"]) {
          const stream = asked.stream(method);
          stream.send({});
          stream.halfClose();
          answers.push(await stream.end());
        }
        return { program: learner.program, answers };
      });
      for (const { program, answers } of refusals) {
        const code = program === "etcd-3.5" ? unavailable : failedPrecondition;
        const refusal = { code, message: "etcdserver: rpc not supported for learner" };
        const ofRenewal = program === "quorate" ? { ...refusal, code: unavailable } : refusal;
        expect(answers, program).toEqual(answers.map(() => refusal).with(-2, ofRenewal));
      }
    });

    test('without a leader, lease renewals fail with "no leader", at once for clients that require a leader', async () => {
      const id = newId();
      const outcomes = await agreed(async (leader, follower) => {
        await grant(leader, id, 60);
        const patient = renewals(follower);
        const idle = renewals(follower);
        const demanding = follower.stream("Lease/LeaseKeepAlive", { hasleader: "true" });
        await Promise.all([patient, idle].map((stream) => stream.ask({ id })));
        await leader.side.member.kill();
        const demanded = await demanding.end();
        patient.send({ id });
        const observer = follower.stream("Election/Observe");
        observer.send({ name: "without" });
        observer.halfClose();
        const observed = observer.end();
        const [renewed, remaining, locked, led] = await Promise.all([
          patient.end(),
          follower.ask("Lease/LeaseTimeToLive", { id }),
          follower.ask("Lock/Lock", { name: "without", lease: id }),
          follower.ask("Election/Leader", { name: "without" }),
        ]);
        // An intended difference: etcd ends the stream without an error.
        const isOurs = follower.name === "quorate";
        expect(await observed, follower.name).toEqual(isOurs ? led : { code: 0, message: "" });
        leader.side.member.start();
        await leader.side.member.ready();
        return { demanded, renewed, remaining, locked, led, idle: (await idle.ask({ id })).ttl };
      });
      const noLeader = { code: unavailable, message: "etcdserver: no leader" };
      expect(outcomes).toMatchObject({ demanded: noLeader, renewed: noLeader, remaining: noLeader, idle: 60 });
      // The write has reached the time limit of the request and keeps this code. All other errors of locks and elections
      // have the code `unknown`.
      expect(outcomes.locked).toEqual({ code: 4, message: "context deadline exceeded" });
      expect(outcomes.led).toEqual({ code: 2, message: "etcdserver: request timed out" });
    });

    test("clients that wait for a lock or observe an election continue after their cluster had no leader", async () => {
      const ids = newIds(2) as [number, number];
      await agreed(async (leader, follower) => {
        for (const id of ids) await grant(leader, id, 60);
        const { key } = bodyOf<{ key: string }>(await follower.ask("Lock/Lock", { name: "patient", lease: ids[0] }));
        const waiting = new PendingCall(follower.ask("Lock/Lock", { name: "patient", lease: ids[1] }, 40_000));
        await waitForKeys(follower, "patient", 2);
        const news = follower.stream<{ kv: { key: string } }>("Election/Observe");
        news.send({ name: "patient" });
        news.halfClose();
        expect((await news.next()).kv.key).toBe(key);
        await leader.side.member.kill();
        // Wait until the follower has noticed it.
        await follower.stream("Lease/LeaseKeepAlive", { hasleader: "true" }).end();
        leader.side.member.start();
        await leader.side.member.ready();
        expect(waiting.settled).toBeUndefined();
        await follower.ask("Lock/Unlock", { key });
        return { locked: headless(await waiting.answer), next: (await news.next()).kv.key };
      });
    });

    test.each(["follower", "leader"])(
      "a %s that is stopped regularly deletes the keys of clients that wait for a lock or an election",
      async (role) => {
        const ids = newIds(3) as [number, number, number];
        const name = `stopped-${role}`;
        const left = await versions.agreed(async (server) => {
          const [leader, follower] = await leaderAndFollower(server);
          const stopped = role === "leader" ? leader : follower;
          for (const id of ids) await grant(stopped, id, 600);
          const { key } = bodyOf<{ key: string }>(await stopped.ask("Lock/Lock", { name, lease: ids[0] }));
          const waiting = [
            new PendingCall(stopped.ask("Lock/Lock", { name, lease: ids[1] }, 60_000)),
            new PendingCall(stopped.ask("Election/Campaign", { name, lease: ids[2] }, 60_000)),
          ];
          await waitForKeys(stopped, name, 3);
          const { member } = stopped.side;
          await member.stop(30_000);
          member.start();
          await member.ready();
          const codes = await Promise.all(waiting.map(async ({ answer }) => (await answer).code));
          return { keys: await waitingKeys(stopped, name), codes, holder: key };
        });
        expect(left).toEqual({ keys: [left.holder], codes: [unavailable, unavailable], holder: left.holder });
      },
    );

    test("leases keep their keys and get their full TTL again after a restart of all members", async () => {
      const id = newId();
      const lives = await agreed(async (leader, follower) => {
        await grant(leader, id, 30);
        await leader.write("Put", { key: "restarted", lease: id });
        await pause(2500);
        const before = await timeToLive(leader, id);
        expect(before.ttl).toBeLessThanOrEqual(27);
        const members = [leader, follower].map(({ side }) => side.member);
        await Promise.all(members.map((member) => member.kill()));
        const restartedMs = performance.now();
        for (const member of members) member.start();
        await Promise.all(members.map((member) => member.ready()));
        const after = await timeToLive(follower, id);
        expect(after.ttl).toBeGreaterThanOrEqual(30 - Math.ceil((performance.now() - restartedMs) / 1000));
        expect(after.ttl).toBeLessThanOrEqual(30);
        return [before, after].map(({ grantedTtl, keys }) => ({ grantedTtl, keys }));
      });
      expect(lives[1]).toEqual({ grantedTtl: 30, keys: ["restarted"] });
    });
  },
);
