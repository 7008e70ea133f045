/**
 * Compares the Election service with etcd 3.5, 3.6 and 3.7, on clusters of one member. All servers get the same calls,
 * and each field of their responses must be the same. DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { pause, Scope, waitFor } from "../../support/index.ts";
import type { Answer } from "./answers.ts";
import {
  bodyOf,
  failed,
  grantAll,
  waitForKeys,
  waitingKeys,
  newIds,
  PendingCall,
  revisionOf,
  sessionExpired,
} from "./lock-calls.ts";
import { timeToLive, listLeases, revoke, unknownId } from "./lease-calls.ts";
import type { Tree } from "./schema.ts";
import { type TestServer, realVersions, Versions } from "./versions.ts";

const scope = new Scope();
afterAll(() => scope.close());

const notLeader = failed("election: not leader");
const noLeader = failed("election: no leader");
const missingLeader = failed('"leader" field must be provided');

const campaign = (server: TestServer, name: string, lease: number, value = ""): Promise<Answer> =>
  server.ask("Election/Campaign", { name, lease, value });
const proclaim = (server: TestServer, leader: Tree, value: string): Promise<Answer> =>
  server.ask("Election/Proclaim", { leader, value });
const resign = (server: TestServer, leader: Tree): Promise<Answer> => server.ask("Election/Resign", { leader });
const leaderOf = (server: TestServer, name: string): Promise<Answer> => server.ask("Election/Leader", { name });

/** Returns the leader in the response of a campaign, in the form that requests need. */
const wonBy = (answer: Answer | undefined): Tree => bodyOf<{ leader: Tree }>(answer).leader;
const valueOf = (answer: Answer | undefined): string => bodyOf<{ kv: { value: string } }>(answer).kv.value;

describe.skipIf(realVersions.length === 0)("the Election service answers like etcd 3.5, 3.6 and 3.7", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope);
  });
  beforeEach(() => versions.alignRevisions());

  /** Starts one campaign for each lease, one after the other. The first one wins. */
  async function startCampaigns(server: TestServer, name: string, leases: readonly number[]): Promise<PendingCall[]> {
    await grantAll(server, leases);
    const calls: PendingCall[] = [];
    for (const lease of leases) {
      calls.push(new PendingCall(campaign(server, name, lease, String(calls.length))));
      await waitForKeys(server, name, calls.length);
    }
    await calls[0]?.answer;
    return calls;
  }

  describe("campaigns", () => {
    test("a campaign without other candidates wins at once, and its response has key, lease and revision", async () => {
      const leases = newIds(1);
      const answers = await versions.agreed(async (server) => {
        const [won] = await startCampaigns(server, "alone", leases);
        return [await won?.answer, await leaderOf(server, "alone")];
      });
      const leader = wonBy(answers[0]);
      expect(leader).toMatchObject({
        name: "alone",
        key: `alone/${leases[0]?.toString(16)}`,
        lease: String(leases[0]),
      });
      expect(leader["rev"]).toBe(revisionOf(answers[0]));
      expect(answers[1]).toMatchObject({ body: { kv: { value: "0", modRevision: leader["rev"] } } });
    });

    test("a leader that campaigns again wins with its new value, and the header has the revision before this change", async () => {
      const leases = newIds(1) as [number];
      const answers = await versions.agreed(async (server) => {
        const [first] = await startCampaigns(server, "twice", leases);
        const revision = await server.put("between");
        const same = await campaign(server, "twice", leases[0], "0");
        const other = await campaign(server, "twice", leases[0], "new");
        expect([revisionOf(same), revisionOf(other)]).toEqual([revision, revision]);
        return [await first?.answer, same, other, await leaderOf(server, "twice")];
      });
      expect(wonBy(answers[2])).toEqual(wonBy(answers[0]));
      expect(answers[3]).toMatchObject({ body: { kv: { value: "new", version: 2 } } });
    });

    test("a campaign waits for all older candidates, and the header has the revision at its start", async () => {
      const leases = newIds(4);
      await versions.agreed(async (server) => {
        const calls = await startCampaigns(server, "order", leases);
        const results: Answer[] = [];
        for (const [i, call] of calls.entries()) {
          const won = await call.answer;
          expect(revisionOf(won)).toBe(wonBy(won)["rev"]);
          await pause(50);
          expect(calls.map(({ settled }) => settled !== undefined)).toEqual(calls.map((_, at) => at <= i));
          results.push(won, await leaderOf(server, "order"), await resign(server, wonBy(won)));
        }
        return [...results, await leaderOf(server, "order")];
      });
    });

    test("a waiting campaign still wins if the value of its own key is changed", async () => {
      const leases = newIds(2) as [number, number];
      const answers = await versions.agreed(async (server) => {
        const [first, second] = await startCampaigns(server, "changing", leases);
        const again = new PendingCall(campaign(server, "changing", leases[1], "later"));
        await waitFor("the new value", async () => {
          const answer = await server.call("Range", { key: `changing/${leases[1].toString(16)}` });
          return bodyOf<{ kvs: { value: string }[] }>(answer).kvs[0]?.value === "later";
        });
        await pause(100);
        expect([second?.settled, again.settled]).toEqual([undefined, undefined]);
        await resign(server, wonBy(await first?.answer));
        return [await second?.answer, await again.answer, await leaderOf(server, "changing")];
      });
      expect(valueOf(answers[2])).toBe("later");
    });

    test("a canceled campaign deletes its key, so that the next candidate can win", async () => {
      const leases = newIds(3) as [number, number, number];
      await versions.agreed(async (server) => {
        const [first] = await startCampaigns(server, "canceled", [leases[0]]);
        await grantAll(server, leases.slice(1));
        const gone = server.stream("Election/Campaign");
        gone.send({ name: "canceled", lease: leases[1] });
        gone.halfClose();
        await waitForKeys(server, "canceled", 2);
        const third = new PendingCall(campaign(server, "canceled", leases[2]));
        await waitForKeys(server, "canceled", 3);
        gone.cancel();
        await waitForKeys(server, "canceled", 2);
        await resign(server, wonBy(await first?.answer));
        return [await third.answer, await waitingKeys(server, "canceled")];
      });
    });

    test("a campaign without a lease gets one of 60 s, and an unknown lease is refused", async () => {
      const answers = await versions.run(async (server) => {
        const won = await server.ask("Election/Campaign", { name: "anonymous" });
        const { lease, key } = wonBy(won) as { lease: string; key: string };
        expect(await timeToLive(server, lease), server.name).toMatchObject({ grantedTtl: 60, keys: [key] });
        expect(key).toBe(`anonymous/${BigInt(lease).toString(16)}`);
        return await campaign(server, "refused", unknownId);
      });
      expect(answers).toEqual(answers.map(() => failed("etcdserver: requested lease not found")));
    });

    test("a campaign fails as soon as its lease ends; in etcd it wins later, without a key", async () => {
      const leases = newIds(2) as [number, number];
      await versions.run(async (server) => {
        const [first, second] = await startCampaigns(server, "lost", leases);
        await revoke(server, leases[1]);
        const isOurs = server.name === "quorate";
        await (isOurs ? second?.answer : pause(300));
        expect(second?.settled, server.name).toEqual(isOurs ? sessionExpired("election") : undefined);
        await resign(server, wonBy(await first?.answer));
        expect((await second?.answer)?.code, server.name).toBe(isOurs ? 2 : 0);
        expect(await waitingKeys(server, "lost")).toEqual([]);
      });
    });

    test("an election can have an empty name", async () => {
      const leases = newIds(1);
      const answers = await versions.agreed(async (server) => {
        const [won] = await startCampaigns(server, "", leases);
        return [await won?.answer, await leaderOf(server, ""), await resign(server, wonBy(await won?.answer))];
      });
      expect(answers.map((answer) => answer?.code)).toEqual([0, 0, 0]);
    });
  });

  describe("leaders", () => {
    test("a leader proclaims values, and each header has the revision of the value", async () => {
      const leases = newIds(1);
      await versions.agreed(async (server) => {
        const [won] = await startCampaigns(server, "speaks", leases);
        const leader = wonBy(await won?.answer);
        return [
          await proclaim(server, leader, "a"),
          await proclaim(server, leader, ""),
          await leaderOf(server, "speaks"),
        ];
      });
    });

    test("only the current leader can proclaim and resign; calls of others succeed but change nothing", async () => {
      const leases = newIds(2) as [number, number];
      const answers = await versions.agreed(async (server) => {
        const [won] = await startCampaigns(server, "judged", leases);
        const leader = wonBy(await won?.answer);
        const rev = Number(leader["rev"]);
        const results: Answer[] = [];
        for (const wrong of [{ rev: rev - 1 }, { rev: 0 }, { key: "judged/none" }, { key: "judged/none", rev: 0 }]) {
          const stranger = { ...leader, ...wrong };
          // A missing key has the create revision 0.
          if (wrong.key === undefined || wrong.rev !== 0) results.push(await proclaim(server, stranger, "wrong"));
          results.push(await resign(server, stranger));
        }
        results.push(await proclaim(server, { ...leader, name: "another" }, "right"));
        return [...results, await leaderOf(server, "judged")];
      });
      expect(answers.map(({ code }) => code)).toEqual([2, 0, 2, 0, 2, 0, 0, 0, 0]);
      expect(answers.filter(({ code }) => code === 2)).toEqual([notLeader, notLeader, notLeader]);
      expect(valueOf(answers.at(-1))).toBe("right");
    });

    test("a leader that proclaims with another lease moves its key to this lease, and an unknown lease is refused", async () => {
      const leases = newIds(2) as [number, number];
      const answers = await versions.agreed(async (server) => {
        const [won] = await startCampaigns(server, "moves", [leases[0]]);
        await grantAll(server, [leases[1]]);
        const leader = wonBy(await won?.answer);
        const refused = await proclaim(server, { ...leader, lease: unknownId }, "refused");
        const moved = await proclaim(server, { ...leader, lease: leases[1] }, "moved");
        return [
          refused,
          moved,
          await leaderOf(server, "moves"),
          await revoke(server, leases[1]),
          await leaderOf(server, "moves"),
        ];
      });
      expect(answers[0]).toEqual(failed("etcdserver: requested lease not found"));
      expect(answers.at(-1)).toEqual(noLeader);
    });

    test("a leader can proclaim and resign without a lease; etcd grants a lease of 60 s for each such call", async () => {
      const leases = newIds(1);
      await versions.run(async (server) => {
        const [won] = await startCampaigns(server, "leaseless", leases);
        const { name, key, rev } = wonBy(await won?.answer) as { name: string; key: string; rev: number };
        const before = (await listLeases(server)).length;
        await proclaim(server, { name, key, rev }, "new");
        const { lease } = bodyOf<{ kv: { lease: string } }>(await leaderOf(server, "leaseless")).kv;
        const isOurs = server.name === "quorate";
        expect(lease === String(leases[0]), server.name).toBe(isOurs);
        expect((await resign(server, { name, key, rev })).code).toBe(0);
        expect((await listLeases(server)).length - before, server.name).toBe(isOurs ? 0 : 2);
        expect(await leaderOf(server, "leaseless")).toEqual(noLeader);
      });
    });

    test("proclaim and resign must name a leader, and an empty leader has no key", async () => {
      const answers = await versions.agreed(async (server) => [
        await server.ask("Election/Proclaim", { value: "v" }),
        await server.ask("Election/Resign", {}),
        await proclaim(server, { lease: unknownId }, "v"),
        await resign(server, { lease: unknownId }),
        await leaderOf(server, "nobody"),
      ]);
      expect(answers.slice(0, 2)).toEqual([missingLeader, missingLeader]);
      expect(answers.at(-1)).toEqual(noLeader);
    });

    test("the leader is the oldest key with the prefix of the election, even if no campaign created it", async () => {
      const leases = newIds(1) as [number];
      const answers = await versions.agreed(async (server) => {
        await server.put("foreign/key", "put by hand");
        await grantAll(server, leases);
        const waiting = new PendingCall(campaign(server, "foreign", leases[0], "mine"));
        await waitForKeys(server, "foreign", 2);
        const before = await leaderOf(server, "foreign");
        await server.remove("foreign/key");
        return [before, await waiting.answer, await leaderOf(server, "foreign")];
      });
      expect([answers[0], answers[2]].map((answer) => valueOf(answer))).toEqual(["put by hand", "mine"]);
    });
  });
});
