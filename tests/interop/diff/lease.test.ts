/**
 * Compares leases with etcd 3.5, 3.6 and 3.7, on clusters of one member. All servers get the same calls, and each field
 * of their answers must be the same. DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Scope } from "../../support/index.ts";
import { grant, timeToLive, listLeases, newId, notFound, revoke, unknownId } from "./lease-calls.ts";
import { realVersions, type TestServer, Versions } from "./versions.ts";
import { eventTexts } from "./watch-responses.ts";

const scope = new Scope();
afterAll(() => scope.close());

const tooLarge = { code: 11, message: "etcdserver: too large lease TTL" };
const exists = { code: 9, message: "etcdserver: lease already exists" };

describe.skipIf(realVersions.length === 0)("the Lease service answers like etcd 3.5, 3.6 and 3.7", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope, { flags: ["--election-timeout=1000"] });
  });
  beforeEach(() => versions.alignRevisions());

  describe("granting", () => {
    test("a lease is granted with the requested ID and TTL, and the revision does not change", async () => {
      const id = newId();
      const answers = await versions.agreed(async (server) => {
        const revision = await server.put("before");
        const granted = await grant(server, id, 60);
        expect(granted.body).toMatchObject({ header: { revision }, id: String(id), ttl: 60, error: "" });
        return [granted, await server.revision()];
      });
      expect(answers).toHaveLength(2);
    });

    test("the server chooses a positive ID for a lease without an ID or with ID 0", async () => {
      for (const body of [{ ttl: 60 }, { ttl: 60, id: 0 }]) {
        const answers = await versions.run((server) => server.ask("Lease/LeaseGrant", body));
        for (const answer of answers) {
          const { id, ttl } = answer.body as { id: string; ttl: number };
          expect(BigInt(id)).toBeGreaterThan(0n);
          expect(BigInt(id)).toBeLessThan(2n ** 63n);
          expect(ttl).toBe(60);
        }
      }
    });

    test.each(["-1", "-9223372036854775808", "9223372036854775807"])("a lease can have the ID %s", async (id) => {
      const answers = await versions.agreed(async (server) => {
        const granted = await grant(server, id);
        await server.write("Put", { key: "extreme", lease: id });
        const { keys } = await timeToLive(server, id);
        return [granted, keys, await revoke(server, id)];
      });
      expect(answers[0]).toMatchObject({ code: 0, body: { id } });
      expect(answers[1]).toEqual(["extreme"]);
    });

    test.each([0, -1, 1, 2, "-9223372036854775808"])("a lease TTL of %s is raised to the minimum", async (ttl) => {
      const id = newId();
      const answer = await versions.agreed((server) => grant(server, id, ttl));
      expect(answer).toMatchObject({ code: 0, body: { ttl: 2 } });
    });

    test("the longest lease TTL is 9,000,000,000 s, and a longer one is refused before the ID is checked", async () => {
      const id = newId();
      const answers = await versions.agreed(async (server) => [
        await grant(server, id, "9000000000"),
        await grant(server, id, "9000000001"),
        await grant(server, newId(), "9223372036854775807"),
        await grant(server, id, 5),
      ]);
      expect(answers).toEqual([expect.objectContaining({ code: 0 }), tooLarge, tooLarge, exists]);
    });

    test("a lease ID can be granted again after its revocation", async () => {
      const id = newId();
      const answers = await versions.agreed(async (server) => [
        await grant(server, id, 30),
        await revoke(server, id),
        await grant(server, id, 40),
      ]);
      expect(answers[2]).toMatchObject({ code: 0, body: { ttl: 40 } });
    });

    test("a thousand leases can be granted at the same time, and revoked in batches", async () => {
      const ids = Array.from({ length: 1000 }, newId);
      const counts = await versions.agreed(async (server) => {
        const granted = await Promise.all(ids.map((id) => grant(server, id)));
        const all = new Set(await listLeases(server));
        // On a busy machine, etcd fails some of a thousand revocations that wait together.
        const revoked = [];
        for (let at = 0; at < ids.length; at += 200)
          revoked.push(...(await Promise.all(ids.slice(at, at + 200).map((id) => revoke(server, id)))));
        return [
          granted.filter(({ code }) => code === 0).length,
          ids.filter((id) => all.has(String(id))).length,
          revoked.filter(({ code }) => code === 0).length,
        ];
      });
      expect(counts).toEqual([1000, 1000, 1000]);
    });

    test("leases are refused while a NOSPACE alarm is active", async () => {
      const id = newId();
      const answers = await versions.agreed(async (server) => {
        const alarm = { memberId: "self", alarm: 1 };
        await server.ask("Maintenance/Alarm", { action: 1, ...alarm });
        const refused = await grant(server, id);
        await server.ask("Maintenance/Alarm", { action: 2, ...alarm });
        return [refused, await grant(server, id)];
      });
      expect(answers).toMatchObject([{ code: 8, message: "etcdserver: mvcc: database space exceeded" }, { code: 0 }]);
    });
  });

  describe("revoking", () => {
    test("revoking a lease deletes all its keys in one revision, in key order", async () => {
      const id = newId();
      const answers = await versions.agreed(async (server) => {
        await grant(server, id);
        for (const key of ["r/b", "r/c", "r/a", "r/\xff"]) await server.write("Put", { key, lease: id });
        const before = await server.put("r/kept");
        const stream = server.open();
        await stream.created({ key: "r/", rangeEnd: "r0" });
        const revoked = await revoke(server, id);
        expect(revoked.body).toMatchObject({ header: { revision: before + 1 } });
        return { revoked, events: await stream.next(), timeToLive: await timeToLive(server, id) };
      });
      expect(eventTexts([answers.events])).toEqual([["delete r/a", "delete r/b", "delete r/c", "delete r/\xff"]]);
      expect(answers.timeToLive).toMatchObject({ ttl: -1, grantedTtl: 0, keys: [] });
    });

    test("revoking a lease without keys does not change the revision", async () => {
      const id = newId();
      await versions.agreed(async (server) => {
        const before = await server.revision();
        await grant(server, id);
        const revoked = await revoke(server, id);
        expect(revoked.body).toMatchObject({ header: { revision: before } });
        return revoked;
      });
    });

    test("a lease that is unknown or already revoked cannot be revoked, nor can lease 0", async () => {
      const id = newId();
      const answers = await versions.agreed(async (server) => {
        await grant(server, id);
        await revoke(server, id);
        return [await revoke(server, id), await revoke(server, unknownId), await server.ask("Lease/LeaseRevoke", {})];
      });
      expect(answers).toEqual([notFound, notFound, notFound]);
    });
  });

  describe("attaching", () => {
    /** Runs writes of the key `k` with the leases `a` and `b`. Returns the keys of both leases afterwards. */
    async function ownerAfter(script: (server: TestServer, a: number, b: number) => Promise<unknown>): Promise<string> {
      const a = newId();
      const b = newId();
      return await versions.agreed(async (server) => {
        await grant(server, a);
        await grant(server, b);
        await server.write("Put", { key: "k", value: "v", lease: a });
        await script(server, a, b);
        const owners = [await timeToLive(server, a), await timeToLive(server, b)].map(({ keys }) => keys);
        const { kvs } = (await server.call("Range", { key: "k" })).body as { kvs: { lease: string }[] };
        expect(kvs[0]?.lease ?? "0").toBe(String([a, b].find((_, i) => owners[i]?.length === 1) ?? 0));
        await server.remove("k");
        return owners.map((keys) => keys.join()).join("|");
      });
    }

    test("a put with a lease moves the key from its previous lease", async () => {
      expect(await ownerAfter((server, _, b) => server.write("Put", { key: "k", lease: b }))).toBe("|k");
    });

    test("a put without a lease detaches the key from its lease", async () => {
      expect(await ownerAfter((server) => server.put("k"))).toBe("|");
    });

    test("a put that ignores the lease keeps the key on its lease", async () => {
      expect(await ownerAfter((server) => server.write("Put", { key: "k", value: "w", ignoreLease: true }))).toBe("k|");
    });

    test("a put that ignores the value can change the lease", async () => {
      const change = (server: TestServer, _: number, b: number): Promise<unknown> =>
        server.write("Put", { key: "k", ignoreValue: true, lease: b });
      expect(await ownerAfter(change)).toBe("|k");
    });

    test("a deleted key is detached from its lease, also after a new put without a lease", async () => {
      expect(await ownerAfter((server) => server.remove("k"))).toBe("|");
      const again = async (server: TestServer): Promise<unknown> => [await server.remove("k"), await server.put("k")];
      expect(await ownerAfter(again)).toBe("|");
    });

    test("revoking a lease keeps a key that has moved to another lease", async () => {
      const script = async (server: TestServer, a: number, b: number): Promise<unknown> => [
        await server.write("Put", { key: "k", lease: b }),
        await revoke(server, a),
      ];
      expect(await ownerAfter(script)).toBe("|k");
    });

    test("a put is refused if its lease is unknown, if it has a lease and ignores it, or if a new key ignores its lease", async () => {
      const answers = await versions.agreed(async (server) => {
        const before = await server.revision();
        const refused = [
          await server.call("Put", { key: "refused", lease: unknownId }),
          await server.call("Put", { key: "refused", lease: unknownId, ignoreLease: true }),
          await server.call("Put", { key: "refused", ignoreLease: true }),
          await server.call("Txn", { success: [{ requestPut: { key: "refused", lease: unknownId } }] }),
        ];
        expect(await server.revision()).toBe(before);
        return refused;
      });
      expect(answers).toEqual([
        notFound,
        { code: 3, message: "etcdserver: lease is provided" },
        { code: 3, message: "etcdserver: key not found" },
        notFound,
      ]);
    });

    test("a lease can have thousands of keys, and all are listed and deleted", async () => {
      const id = newId();
      const keys = Array.from({ length: 1500 }, (_, i) => `many/${String(i).padStart(4, "0")}`);
      const answers = await versions.agreed(async (server) => {
        await grant(server, id);
        for (let i = 0; i < keys.length; i += 100) {
          const success = keys.slice(i, i + 100).map((key) => ({ requestPut: { key, lease: id } }));
          await server.write("Txn", { success });
        }
        const attached = (await timeToLive(server, id)).keys.toSorted();
        const revoked = await revoke(server, id);
        return { attached, revoked, left: await server.call("Range", { key: "many/", rangeEnd: "many0" }) };
      });
      expect(answers.attached).toEqual(keys);
      expect(answers.left).toMatchObject({ body: { count: 0 } });
    });
  });
});
