/**
 * Compares the Lock service with etcd 3.5, 3.6 and 3.7, on clusters of one member. All servers get the same calls, and
 * each field of their answers must be the same. DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { pause, Scope } from "../../support/index.ts";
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
import { grant, timeToLive, revoke, unknownId } from "./lease-calls.ts";
import { type TestServer, realVersions, Versions } from "./versions.ts";

const scope = new Scope();
afterAll(() => scope.close());

const hex = (lease: number): string => lease.toString(16);
const keyOf = (answer: Answer | undefined): string => bodyOf<{ key: string }>(answer).key;

const lock = (server: TestServer, name: string, lease: number | string): Promise<Answer> =>
  server.ask("Lock/Lock", { name, lease });
const unlock = (server: TestServer, key: string): Promise<Answer> => server.ask("Lock/Unlock", { key });

describe.skipIf(realVersions.length === 0)("the Lock service answers like etcd 3.5, 3.6 and 3.7", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope);
  });
  beforeEach(() => versions.alignRevisions());

  describe("free locks", () => {
    test("the key of a lock has the ID of the lease in its name, and the header has the revision of the key", async () => {
      const [lease] = newIds(1) as [number];
      const answers = await versions.agreed(async (server) => {
        const revision = await server.put("before");
        await grant(server, lease);
        const locked = await lock(server, "free", lease);
        expect(revisionOf(locked)).toBe(revision + 1);
        return [locked, await server.call("Range", { key: "free/", rangeEnd: "free0" })];
      });
      expect(keyOf(answers[0])).toBe(`free/${hex(lease)}`);
      expect(answers[1]).toMatchObject({ body: { kvs: [{ value: "", lease: String(lease), version: 1 }] } });
    });

    test("locking a name again with the same lease succeeds and changes nothing", async () => {
      const [lease] = newIds(1) as [number];
      await versions.agreed(async (server) => {
        await grant(server, lease);
        const first = await lock(server, "again", lease);
        const revision = await server.put("between");
        const second = await lock(server, "again", lease);
        expect([keyOf(second), revisionOf(second)]).toEqual([keyOf(first), revision]);
        return [first, second, await server.revision()];
      });
    });

    test.each(["-1", "-9223372036854775808", "9223372036854775807"])(
      "a lock with the lease %s has the same key in all versions",
      async (lease) => {
        const keys = await versions.agreed(async (server) => {
          await grant(server, lease);
          const locked = await lock(server, "extreme", lease);
          await revoke(server, lease);
          return [locked, await waitingKeys(server, "extreme")];
        });
        expect(keys[1]).toEqual([]);
      },
    );

    test("a lock without a lease gets one of 60 s, which nobody renews", async () => {
      const lives = await versions.run(async (server) => {
        const key = keyOf(await server.ask("Lock/Lock", { name: "anonymous" }));
        const id = /^anonymous\/([1-9a-f][0-9a-f]*)$/.exec(key)?.[1];
        const before = await timeToLive(server, String(BigInt(`0x${id ?? "?"}`)));
        expect(before, server.name).toMatchObject({ grantedTtl: 60, keys: [key] });
        await pause(2100);
        return [before.ttl, (await timeToLive(server, before.id)).ttl];
      });
      for (const [before, after] of lives) expect(after).toBeLessThan(before as number);
    });

    test.each([
      ["empty", ""],
      ["a slash", "/"],
      ["of any bytes", "\0\xff"],
      ["of 10,000 bytes", "n".repeat(10_000)],
    ])("the name of a lock may be %s", async (_, name) => {
      const [lease] = newIds(1) as [number];
      const answer = await versions.agreed(async (server) => {
        await grant(server, lease);
        return [await lock(server, name, lease), await revoke(server, lease)];
      });
      expect(answer[0]).toMatchObject({ code: 0 });
    });

    test("a lock is refused if its lease is unknown, the store is full, or the name is too long", async () => {
      const [lease] = newIds(1) as [number];
      const answers = await versions.agreed(async (server) => {
        await grant(server, lease);
        const before = await server.revision();
        const alarm = { memberId: "self", alarm: 1 };
        const unknown = await lock(server, "refused", unknownId);
        const long = await lock(server, "n".repeat(1_600_000), lease);
        await server.ask("Maintenance/Alarm", { action: 1, ...alarm });
        const full = [await lock(server, "refused", lease), await lock(server, "refused", 0)];
        await server.ask("Maintenance/Alarm", { action: 2, ...alarm });
        expect(await server.revision()).toBe(before);
        return [unknown, long, ...full];
      });
      const noSpace = failed("etcdserver: mvcc: database space exceeded");
      expect(answers).toEqual([
        failed("etcdserver: requested lease not found"),
        failed("etcdserver: request is too large"),
        noSpace,
        noSpace,
      ]);
    });
  });

  describe("locks that others hold", () => {
    /** Locks a name with the first lease. Then starts one waiting call for each other lease, in this order. */
    async function queue(server: TestServer, name: string, leases: readonly number[]): Promise<PendingCall[]> {
      await grantAll(server, leases);
      const calls: PendingCall[] = [];
      for (const lease of leases) {
        calls.push(new PendingCall(lock(server, name, lease)));
        await waitForKeys(server, name, calls.length);
      }
      await calls[0]?.answer;
      return calls;
    }

    test("a lock passes from client to client in the order of their calls, and headers have the revision of each change", async () => {
      const leases = newIds(4);
      const answers = await versions.agreed(async (server) => {
        const calls = await queue(server, "order", leases);
        const order: Answer[] = [];
        for (const [i, call] of calls.entries()) {
          order.push(await call.answer);
          await pause(50);
          expect(calls.map(({ settled }) => settled !== undefined)).toEqual(calls.map((_, at) => at <= i));
          order.push(await unlock(server, keyOf(order.at(-1))));
        }
        return order;
      });
      expect(answers.filter((_, i) => i % 2 === 0).map(keyOf)).toEqual(leases.map((lease) => `order/${hex(lease)}`));
    });

    test("a lock passes to the next client when the lease of its holder is revoked or expires", async () => {
      const leases = newIds(3);
      await versions.agreed(async (server) => {
        const [, second, third] = await queue(server, "ended", leases);
        await revoke(server, leases[0] as number);
        const next = await second?.answer;
        // Attach the key of the holder to a short lease.
        const short = { key: `ended/${hex(leases[1] as number)}`, lease: unknownId };
        await grant(server, unknownId, 1);
        await server.write("Put", short);
        return [next, await third?.answer];
      });
    });

    test.each(["cancels", "has no more time"])(
      "a client that %s while it waits for a lock loses its place, and the next client gets the lock",
      async (how) => {
        const leases = newIds(3);
        const name = how.slice(0, 3);
        const ends = await versions.agreed(async (server) => {
          const body = { name, lease: leases[1] as number };
          await grantAll(server, leases);
          await lock(server, name, leases[0] as number);
          // The third client must be in the queue before this time is over.
          const timeoutMs = how === "cancels" ? 15_000 : 2000;
          const stream = server.stream("Lock/Lock");
          const late = how === "cancels" ? stream.end() : server.ask("Lock/Lock", body, timeoutMs);
          if (how === "cancels") stream.send(body);
          stream.halfClose();
          await waitForKeys(server, name, 2);
          const third = new PendingCall(lock(server, name, leases[2] as number));
          await waitForKeys(server, name, 3);
          if (how === "cancels") stream.cancel();
          const { code } = await late;
          await waitForKeys(server, name, 2);
          await unlock(server, `${name}/${hex(leases[0] as number)}`);
          return { code, keys: [keyOf(await third.answer), ...(await waitingKeys(server, name))] };
        });
        const last = `${name}/${hex(leases[2] as number)}`;
        expect(ends).toEqual({ code: how === "cancels" ? 1 : 4, keys: [last, last] });
      },
    );

    test("a client that waits for a lock is refused as soon as its lease ends; in etcd only when it would get the lock", async () => {
      const leases = newIds(2);
      await versions.run(async (server) => {
        const [, second] = await queue(server, "lost", leases);
        await revoke(server, leases[1] as number);
        await (server.name === "quorate" ? second?.answer : pause(300));
        const early = server.name === "quorate" ? sessionExpired("mutex") : undefined;
        expect(second?.settled, server.name).toEqual(early);
        await unlock(server, `lost/${hex(leases[0] as number)}`);
        expect(await second?.answer, server.name).toEqual(sessionExpired("mutex"));
        expect(await waitingKeys(server, "lost")).toEqual([]);
      });
    });

    test("a client may wait for a lock longer than the time limit of requests", async () => {
      const leases = newIds(2);
      await versions.agreed(async (server) => {
        const [, second] = await queue(server, "long", leases);
        await pause(7000);
        expect(second?.settled, server.name).toBeUndefined();
        await unlock(server, `long/${hex(leases[0] as number)}`);
        return await second?.answer;
      });
    });

    test("a lock also waits for any older key with its prefix, such as the lock of a name with a slash", async () => {
      const leases = newIds(2);
      await versions.agreed(async (server) => {
        await grantAll(server, leases);
        await lock(server, "outer/inner", leases[0] as number);
        const waiting = new PendingCall(lock(server, "outer", leases[1] as number));
        await waitForKeys(server, "outer", 2);
        await pause(100);
        expect(waiting.settled).toBeUndefined();
        await unlock(server, `outer/inner/${hex(leases[0] as number)}`);
        return await waiting.answer;
      });
    });

    test("a client still waits for a lock after another client has overwritten the key of the holder", async () => {
      const leases = newIds(2);
      await versions.agreed(async (server) => {
        const [first, second] = await queue(server, "touched", leases);
        await server.write("Put", { key: keyOf(await first?.answer), value: "w", ignoreLease: true });
        await pause(100);
        expect(second?.settled).toBeUndefined();
        await server.remove("touched/", "touched00");
        return (await second?.answer)?.code;
      });
    });
  });

  describe("unlocking", () => {
    test("unlocking deletes exactly the given key, and succeeds if it is missing", async () => {
      const answers = await versions.agreed(async (server) => {
        await server.putTogether({ "any/key": "1", "any/key2": "2" });
        return [
          await unlock(server, "any/key"),
          await unlock(server, "any/key"),
          await server.call("Range", { key: "any/", rangeEnd: "any0" }),
        ];
      });
      expect(answers.map(({ code }) => code)).toEqual([0, 0, 0]);
      expect(revisionOf(answers[0])).toBe(revisionOf(answers[1]));
      expect(answers[2]).toMatchObject({ body: { kvs: [{ key: "any/key2" }] } });
    });

    test("unlocking without a key is refused", async () => {
      const answers = await versions.agreed(async (server) => [
        await unlock(server, ""),
        await server.ask("Lock/Unlock", {}),
      ]);
      const needed = failed("etcdserver: key is not provided");
      expect(answers).toEqual([needed, needed]);
    });
  });

  test("the metrics count calls of the Lock service from the first one on", async () => {
    const fresh = await Versions.start(scope);
    const series = async ({ side }: TestServer): Promise<string[]> => {
      const text = await (await fetch(`${side.member.clientUrl}/metrics`)).text();
      return text.split("\n").filter((row) => row.startsWith("grpc_server_handled_total") && row.includes("v3lockpb"));
    };
    const rows = await fresh.agreed(async (server) => {
      const before = await series(server);
      await unlock(server, "none");
      return [before.length, (await series(server)).filter((row) => !row.endsWith(" 0"))];
    });
    expect(rows[0]).toBe(0);
    expect(rows[1]).toHaveLength(1);
  });
});
