/**
 * Compares the times of leases with etcd 3.5, 3.6 and 3.7, on clusters of one member. All servers get the same calls,
 * and each field of their answers must be the same. DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { pause, Scope, waitFor } from "../../support/index.ts";
import {
  grant,
  type TimeToLiveAnswer,
  hasEnded,
  timeToLive,
  listLeases,
  newId,
  renewals,
  unknownId,
} from "./lease-calls.ts";
import { realVersions, Versions } from "./versions.ts";
import { eventTexts } from "./watch-responses.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** The status that gRPC returns for a malformed message. */
const internal = 13;

describe.skipIf(realVersions.length === 0)("leases end and are renewed as in etcd 3.5, 3.6 and 3.7", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope, { flags: ["--election-timeout=1000"] });
  });
  beforeEach(() => versions.alignRevisions());

  describe("remaining time", () => {
    test("the remaining TTL of a lease is rounded down to seconds, and the granted TTL does not change", async () => {
      const id = newId();
      const startedMs = performance.now();
      const lives = await versions.run(async (server) => {
        await grant(server, id, 60);
        return await server.ask("Lease/LeaseTimeToLive", { id });
      });
      const slowest = Math.ceil((performance.now() - startedMs) / 1000);
      for (const { body } of lives) {
        expect(body).toMatchObject({ id: String(id), grantedTtl: 60, keys: [] });
        expect((body as TimeToLiveAnswer).ttl).toBeLessThanOrEqual(59);
        expect((body as TimeToLiveAnswer).ttl).toBeGreaterThanOrEqual(60 - slowest);
      }
    });

    test("the keys of a lease are returned only on request", async () => {
      const id = newId();
      const [without, with_] = await versions.agreed(async (server) => {
        await grant(server, id);
        await server.write("Put", { key: "asked", lease: id });
        const asked = await server.ask("Lease/LeaseTimeToLive", { id });
        return [(asked.body as TimeToLiveAnswer).keys, (await timeToLive(server, id)).keys];
      });
      expect([without, with_]).toEqual([[], ["asked"]]);
    });

    test("an unknown lease, and lease 0, have a TTL of -1 without an error", async () => {
      const answers = await versions.agreed(async (server) => [
        await server.ask("Lease/LeaseTimeToLive", { id: unknownId, keys: true }),
        await server.ask("Lease/LeaseTimeToLive", {}),
      ]);
      for (const answer of answers) expect(answer).toMatchObject({ code: 0, body: { ttl: -1, grantedTtl: 0 } });
    });

    test("leases are listed by their end, and a renewal changes this order", async () => {
      const ids = [newId(), newId(), newId(), newId()];
      const own = new Set(ids.map(String));
      const order = await versions.agreed(async (server) => {
        // The shortest lease is granted first, so that slow grants cannot change the order.
        for (const [i, ttl] of [...[400, 200, 300, 199].entries()].reverse())
          await grant(server, ids[i] as number, ttl);
        const list = async (): Promise<string[]> => (await listLeases(server)).filter((id) => own.has(id));
        const before = await list();
        // The last lease ends one second before another one. After this pause, its renewal makes it end after that one.
        await pause(1200);
        await renewals(server).ask({ id: ids[3] as number });
        return [before, await list()];
      });
      const named = order.map((list) => list.map((id) => ids.indexOf(Number(id))));
      expect(named).toEqual([
        [3, 1, 2, 0],
        [1, 3, 2, 0],
      ]);
    });
  });

  describe("renewals", () => {
    test("renewals are answered in their order, with a TTL of 0 for unknown leases", async () => {
      const a = newId();
      const b = newId();
      const answers = await versions.agreed(async (server) => {
        await grant(server, a, 60);
        await grant(server, b, 70);
        const stream = renewals(server);
        const asked = Array.from({ length: 60 }, (_, i) => [a, unknownId, b][i % 3] as number);
        for (const id of [...asked, 0]) stream.send({ id });
        return await stream.take(61);
      });
      expect(answers.map(({ ttl }) => ttl)).toEqual([...Array.from({ length: 20 }, () => [60, 0, 70]).flat(), 0]);
    });

    test("a renewal gives a lease its full TTL again, and its header has the current revision", async () => {
      const id = newId();
      await versions.run(async (server) => {
        await grant(server, id, 30);
        await pause(2100);
        const before = await timeToLive(server, id);
        const revision = await server.put("between");
        const renewedMs = performance.now();
        const renewed = await renewals(server).ask({ id });
        expect(renewed).toMatchObject({ id: String(id), ttl: 30, header: { revision } });
        const after = await timeToLive(server, id);
        expect(before.ttl).toBeLessThanOrEqual(27);
        expect(after.ttl).toBeGreaterThanOrEqual(30 - Math.ceil((performance.now() - renewedMs) / 1000));
      });
    });

    test("a stream of renewals ends with OK after the last answer if the client half-closes it", async () => {
      const id = newId();
      const ends = await versions.agreed(async (server) => {
        await grant(server, id, 60);
        const asked = renewals(server);
        const silent = renewals(server);
        for (let i = 0; i < 10; i++) asked.send({ id });
        asked.halfClose();
        silent.halfClose();
        return [await asked.take(10), await asked.end(), await silent.end()];
      });
      expect(ends.slice(1)).toEqual([
        { code: 0, message: "" },
        { code: 0, message: "" },
      ]);
    });

    test("a renewal of an expired lease is answered with a TTL of 0, and the stream stays open", async () => {
      const short = newId();
      const long = newId();
      const answers = await versions.agreed(async (server) => {
        await grant(server, long, 60);
        await grant(server, short, 3);
        const stream = renewals(server);
        const alive = await stream.ask({ id: short });
        await waitFor("the lease to end", () => hasEnded(server, short));
        return [alive, await stream.ask({ id: short }), await stream.ask({ id: long })].map(({ ttl }) => ttl);
      });
      expect(answers).toEqual([3, 0, 60]);
    });

    test("canceling a stream of renewals ends neither its lease nor other streams", async () => {
      const id = newId();
      const answers = await versions.agreed(async (server) => {
        await grant(server, id, 60);
        const gone = renewals(server);
        const kept = renewals(server);
        await gone.ask({ id });
        await kept.ask({ id });
        gone.cancel();
        return [(await gone.end()).code, (await kept.ask({ id })).ttl];
      });
      expect(answers).toEqual([1, 60]);
    });
  });

  describe("expiry", () => {
    test("a lease ends with its keys after its TTL, and watchers get each deletion once", async () => {
      const id = newId();
      const results = await versions.run(async (server) => {
        const stream = server.open();
        await stream.created({ key: "e/", rangeEnd: "e0" });
        const startedMs = performance.now();
        await grant(server, id, 3);
        const put = await server.putTogether({ "e/free": "" });
        for (const key of ["e/2", "e/1"]) await server.write("Put", { key, lease: id });
        await stream.take(3);
        const deleted = await stream.next();
        const endedMs = performance.now();
        expect(endedMs - startedMs, server.name).toBeGreaterThan(3000);
        expect(deleted.header?.revision).toBe(put + 3);
        return eventTexts([deleted]);
      });
      for (const deleted of results) expect(deleted).toEqual([["delete e/1", "delete e/2"]]);
    });

    test("a renewed lease lives longer than its TTL, and ends after the last renewal", async () => {
      const id = newId();
      await versions.run(async (server) => {
        await grant(server, id, 4);
        const stream = renewals(server);
        for (let i = 0; i < 12; i++) {
          expect((await stream.ask({ id })).ttl, server.name).toBe(4);
          await pause(500);
        }
        await waitFor("the lease to end", () => hasEnded(server, id));
      });
    });
  });

  describe("malformed messages", () => {
    test.each(["LeaseGrant", "LeaseRevoke", "LeaseTimeToLive", "LeaseLeases"])(
      "%s refuses a malformed message",
      async (method) => {
        // The rest of the text depends on the protobuf library.
        const answers = await versions.run((server) => server.ask(`Lease/${method}`, { $raw: "08" }));
        const message = expect.stringMatching(/^grpc: error unmarshalling request: ./);
        expect(answers).toEqual(answers.map(() => ({ code: internal, message })));
      },
    );

    test("unknown fields in lease requests are ignored, and the last of two equal fields counts", async () => {
      const a = newId();
      const b = newId();
      const body = { $raw: `08051000${encodeId(a)}${encodeId(b)}08289a010161` };
      const answer = await versions.agreed((server) => server.ask("Lease/LeaseGrant", body));
      expect(answer).toMatchObject({ code: 0, body: { id: String(b), ttl: 40 } });
    });

    test("a malformed renewal ends its stream", async () => {
      const ends = await versions.run((server) => {
        const stream = renewals(server);
        stream.sendBytes(Uint8Array.of(0x08));
        return stream.end();
      });
      const message = expect.stringMatching(/^grpc: failed to unmarshal the received message: ./);
      expect(ends).toEqual(ends.map(() => ({ code: internal, message })));
    });
  });
});

/** Encodes an ID as field 2. */
function encodeId(id: number): string {
  return Buffer.from([0x10, (id & 0x7f) | 0x80, id >> 7]).toString("hex");
}
