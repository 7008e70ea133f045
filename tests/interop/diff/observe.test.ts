/** Compares observers of elections with etcd 3.5, 3.6 and 3.7, on clusters of one member. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { pause, Scope } from "../../support/index.ts";
import type { AnswerStream } from "./answer-stream.ts";
import { grantAll, newIds } from "./lock-calls.ts";
import { revoke } from "./lease-calls.ts";
import { type TestServer, realVersions, Versions } from "./versions.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** A response to an observer. */
interface ObserveAnswer {
  readonly header: { readonly revision: number };
  readonly kv: { readonly key: string; readonly value: string; readonly modRevision: number };
}

function observe(server: TestServer, name: string): AnswerStream<ObserveAnswer> {
  const stream = server.stream<ObserveAnswer>("Election/Observe");
  stream.send({ name });
  stream.halfClose();
  return stream;
}

const valuesOf = (news: readonly ObserveAnswer[]): string[] => news.map(({ kv }) => kv.value);

describe.skipIf(realVersions.length === 0)(
  "observers of elections get the same responses as from etcd 3.5, 3.6 and 3.7",
  () => {
    let versions: Versions;
    beforeAll(async () => {
      versions = await Versions.start(scope);
    });
    beforeEach(() => versions.alignRevisions());

    test("an observer gets the current leader with the revision of the store, and then each new value", async () => {
      const [lease] = newIds(1) as [number];
      const news = await versions.agreed(async (server) => {
        await grantAll(server, [lease]);
        await server.ask("Election/Campaign", { name: "seen", lease, value: "a" });
        const revision = await server.put("between");
        const stream = observe(server, "seen");
        const first = await stream.next();
        expect(first.header.revision).toBe(revision);
        const responses = [first];
        for (const value of ["b", "c"]) {
          await server.write("Put", { key: first.kv.key, value, lease });
          // If its watch starts late, etcd gives the response the revision of a later write.
          responses.push(await stream.next());
          await server.put("between");
        }
        return responses;
      });
      expect(valuesOf(news)).toEqual(["a", "b", "c"]);
    });

    test("an observer waits for the first leader, and the header has the revision of its key", async () => {
      const leases = newIds(2) as [number, number];
      const news = await versions.agreed(async (server) => {
        await grantAll(server, leases);
        const stream = observe(server, "awaited");
        expect(await stream.nextWithin(200)).toBeUndefined();
        await server.putTogether({ "awaited/by-hand": "1", other: "2" });
        const first = await stream.next();
        expect(first.header.revision).toBe(first.kv.modRevision);
        await server.put("awaited/by-hand", "2");
        return [first, await stream.next()];
      });
      expect(valuesOf(news)).toEqual(["1", "2"]);
    });

    test("an observer gets no response when a leader resigns, but when there is a new leader", async () => {
      const leases = newIds(3) as [number, number, number];
      const news = await versions.agreed(async (server) => {
        await grantAll(server, leases);
        const enter = (i: 0 | 1 | 2): Promise<number> =>
          server.write("Put", { key: `ends/${i}`, value: String(i), lease: leases[i] });
        await enter(0);
        await enter(1);
        const streams = [observe(server, "ends"), observe(server, "ends")];
        const results = await Promise.all(streams.map((stream) => stream.next()));
        await revoke(server, leases[0]);
        results.push(...(await Promise.all(streams.map((stream) => stream.next()))));
        await revoke(server, leases[1]);
        for (const stream of streams) expect(await stream.nextWithin(100)).toBeUndefined();
        await enter(2);
        results.push(...(await Promise.all(streams.map((stream) => stream.next()))));
        return results;
      });
      expect(valuesOf(news)).toEqual(["0", "0", "1", "1", "2", "2"]);
    });

    test("an observer gets the first value of a new leader even if it changes at once", async () => {
      const steps = await versions.agreed(async (server) => {
        const stream = observe(server, "hasty");
        expect(await stream.nextWithin(100)).toBeUndefined();
        await Promise.all(["1", "2", "3"].map((value) => server.put("hasty/k", value)));
        const news = await stream.take(3);
        const [first] = news;
        expect(first?.header.revision).toBe(first?.kv.modRevision);
        // Later headers have the revision up to which the server has read. This depends on its speed.
        for (const { header, kv } of news) expect(header.revision).toBeGreaterThanOrEqual(kv.modRevision);
        return news.map(({ kv }) => kv.modRevision - (first?.kv.modRevision ?? 0));
      });
      expect(steps).toEqual([0, 1, 2]);
    });

    test("a canceled observer does not affect others", async () => {
      await versions.agreed(async (server) => {
        const gone = observe(server, "left");
        const kept = observe(server, "left");
        await pause(100);
        gone.cancel();
        await server.put("left/k", "v");
        return [(await gone.end()).code, await kept.next()];
      });
    });

    test.each([
      ["no request", 0],
      ["two requests", 2],
    ])("an observer with %s is refused", async (_, count) => {
      const end = await versions.agreed((server) => {
        const stream = server.stream("Election/Observe");
        for (let i = 0; i < count; i++) stream.send({ name: "x" });
        stream.halfClose();
        return stream.end();
      });
      expect(end.code).toBe(13);
    });
  },
);
