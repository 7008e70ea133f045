/**
 * Compares watches with etcd 3.5, 3.6 and 3.7, on clusters of one member. All servers get the same requests, and each
 * field of their responses must be the same. DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { SeededRandom } from "@quorate/base";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Scope, seeds } from "../../support/index.ts";
import { realVersions, Versions } from "./versions.ts";
import { refused, eventTexts } from "./watch-responses.ts";

const scope = new Scope();
afterAll(() => scope.close());

const compactedReason = "etcdserver: mvcc: required revision has been compacted";

describe.skipIf(realVersions.length === 0)("the Watch service answers like etcd 3.5, 3.6 and 3.7", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope);
  });
  beforeEach(() => versions.alignRevisions());

  describe("creation", () => {
    test("a new watch gets a response with the revision of the store, and then each put and delete", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        const revision = await server.put("before");
        const created = await stream.created({ key: "k" });
        expect(created).toMatchObject({ created: true, watchId: 0, header: { revision } });
        await server.put("k", "1");
        await server.put("other");
        await server.put("k", "2");
        await server.remove("k");
        await server.remove("k");
        await server.put("k", "3");
        return [created, ...(await stream.take(4))];
      });
      expect(eventTexts(answers)).toEqual([[], ["put k=1"], ["put k=2"], ["delete k"], ["put k=3"]]);
    });

    test("an empty key watches the key with a single zero byte", async () => {
      const answer = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "" });
        await server.put("a");
        await server.put("\0", "zero");
        return stream.next();
      });
      expect(eventTexts([answer])).toEqual([["put \0=zero"]]);
    });

    test("a range end of one zero byte watches all keys from the given one on", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "m", rangeEnd: "\0" });
        for (const key of ["a", "m", "l\xff", "z", "\xff\xff"]) await server.put(key);
        return stream.take(3);
      });
      expect(eventTexts(answers)).toEqual([["put m="], ["put z="], ["put \xff\xff="]]);
    });

    test("a watch does not include its range end", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "p/", rangeEnd: "p0" });
        for (const key of ["p", "p/", "p/\xff", "p0", "p/z"]) await server.put(key);
        return stream.take(3);
      });
      expect(eventTexts(answers)).toEqual([["put p/="], ["put p/\xff="], ["put p/z="]]);
    });

    test.each([
      ["ends where it begins", { key: "b", rangeEnd: "b" }],
      ["ends before it begins", { key: "b", rangeEnd: "a" }],
    ])("a watch of a range that %s is refused, and the stream stays open", async (_, range) => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        return [await stream.created(range), await stream.created({ key: "b" })];
      });
      expect(answers[0]).toMatchObject({ ...refused, cancelReason: "mvcc: watcher range is empty" });
      expect(answers[1]).toMatchObject({ created: true, canceled: false, watchId: 0 });
    });

    test.each(["-1", "-9223372036854775808"])(
      "a watch from the start revision %s is refused as compacted, and the stream stays open",
      async (startRevision) => {
        const answers = await versions.agreed(async (server) => {
          const stream = server.open();
          return [await stream.created({ key: "a", startRevision }), await stream.created({ key: "a" })];
        });
        expect(answers[0]).toMatchObject({ ...refused, cancelReason: compactedReason });
        expect(answers[1]).toMatchObject({ created: true, canceled: false });
      },
    );

    test("a watch ID that the stream already uses is refused, and the first watch with this ID continues", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        const created = [
          await stream.created({ key: "a", watchId: 7 }),
          await stream.created({ key: "b", watchId: 7 }),
        ];
        await server.put("b");
        await server.put("a");
        return [...created, await stream.next()];
      });
      const cancelReason = "mvcc: duplicate watch ID provided on the WatchStream";
      expect(answers[1]).toMatchObject({ ...refused, cancelReason });
      expect(answers[2]).toMatchObject({ watchId: 7, events: [{ kv: { key: "a" } }] });
    });

    test("automatic watch IDs count up from 0, skip IDs in use, and are not reused after a cancel", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        const first = [];
        for (const watchId of [0, 2, 0, 0, 5]) first.push(await stream.created({ key: "a", watchId }));
        stream.cancelWatch(1);
        const canceled = await stream.next();
        const later = [];
        for (const watchId of [0, 0]) later.push(await stream.created({ key: "a", watchId }));
        return [...first, canceled, ...later];
      });
      expect(answers.map(({ watchId }) => watchId)).toEqual([0, 2, 1, 3, 5, 1, 4, 6]);
    });

    test("a refused watch does not use up an automatic ID", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        return [
          await stream.created({ key: "b", rangeEnd: "a" }),
          await stream.created({ key: "b", startRevision: -1 }),
          await stream.created({ key: "b" }),
        ];
      });
      expect(answers.map(({ watchId }) => watchId)).toEqual([-1, -1, 0]);
    });

    test.each([-1, -5, "9223372036854775807", "-9223372036854775808"])(
      "a watch with the given ID %s has this ID in all responses",
      async (watchId) => {
        const answers = await versions.agreed(async (server) => {
          const stream = server.open();
          const created = await stream.created({ key: "a", watchId });
          await server.put("a");
          const event = await stream.next();
          stream.send({ cancelRequest: { watchId } });
          return [created, event, await stream.next()];
        });
        expect(answers.map(({ created, canceled }) => [created, canceled])).toEqual([
          [true, false],
          [false, false],
          [false, true],
        ]);
      },
    );

    test("a watch ID can be used again after its watch was canceled", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "a", watchId: 3 });
        stream.cancelWatch(3);
        await stream.next();
        const again = await stream.created({ key: "b", watchId: 3 });
        await server.put("a");
        await server.put("b");
        return [again, await stream.next()];
      });
      expect(answers).toMatchObject([{ created: true, canceled: false }, { events: [{ kv: { key: "b" } }] }]);
    });

    test("create requests are answered in their order, each before the events of its watch", async () => {
      const answers = await versions.agreed(async (server) => {
        const revision = await server.put("a", "old");
        const stream = server.open();
        for (let i = 0; i < 20; i++) stream.create({ key: "a", startRevision: revision });
        const all = await stream.take(40);
        const created = all.filter((answer) => answer.created);
        for (const { watchId } of created) {
          const own = all.filter((answer) => answer.watchId === watchId);
          expect(own.map((answer) => answer.created)).toEqual([true, false]);
        }
        return created;
      });
      expect(answers.map(({ watchId }) => watchId)).toEqual(Array.from({ length: 20 }, (_, i) => i));
    });
  });

  describe("start revisions", () => {
    test("a watch from a past revision gets the history from this revision, and then new events", async () => {
      const answers = await versions.agreed(async (server) => {
        await server.put("a", "0");
        const from = await server.put("a", "1");
        await server.putTogether({ a: "2", b: "2" });
        await server.remove("a");
        const stream = server.open();
        const created = await stream.created({ key: "a", rangeEnd: "c", startRevision: from });
        const history = await stream.next();
        await server.put("a", "new");
        return [created, history, await stream.next()];
      });
      expect(eventTexts(answers)).toEqual([[], ["put a=1", "put a=2", "put b=2", "delete a"], ["put a=new"]]);
    });

    test("a watch from the current revision gets the event of this revision", async () => {
      const answers = await versions.agreed(async (server) => {
        const startRevision = await server.put("a", "now");
        const stream = server.open();
        return [await stream.created({ key: "a", startRevision }), await stream.next()];
      });
      expect(eventTexts(answers)).toEqual([[], ["put a=now"]]);
    });

    test("a watch from a future revision gets no earlier events", async () => {
      const answers = await versions.agreed(async (server) => {
        const now = await server.put("a");
        const stream = server.open();
        const created = await stream.created({ key: "a", startRevision: now + 3 });
        for (const value of ["1", "2", "3", "4"]) await server.put("a", value);
        return [created, ...(await stream.take(2))];
      });
      expect(eventTexts(answers)).toEqual([[], ["put a=3"], ["put a=4"]]);
    });

    test.each(seeds(1, 5))("narrow watches get the same events from a long random history, seed %i", async (seed) => {
      const replays = await versions.agreed(async (server) => {
        const random = new SeededRandom(seed);
        const key = () => `old${seed}/${"ab"[random.below(2)]}/${random.below(4)}`;
        const others = Array.from({ length: 100 }, (_, i) => ({ requestPut: { key: `noise/${i}` } }));
        const found = [];
        let from = await server.put(key());
        for (let round = 0; round < 2; round++) {
          for (let i = 0; i < 40; i++) {
            const own =
              random.below(3) > 0
                ? { requestPut: { key: key(), value: `${i}` } }
                : { requestDeleteRange: { key: key() } };
            await server.write("Txn", { success: others.toSpliced(random.below(100), 0, own) });
          }
          const last = `old${seed}/a/0`;
          await server.put(last);
          const end = await server.remove(last);
          from += 1 + random.below(10);
          await server.compact(from);
          const folder = { key: `old${seed}/a/`, rangeEnd: `old${seed}/a0` };
          for (const range of [{ key: last }, folder, { ...folder, filters: [0] }]) {
            const stream = server.open();
            await stream.created({ ...range, startRevision: from, prevKv: true });
            const events = [];
            while (events.at(-1)?.kv.modRevision !== end) events.push(...(await stream.next()).events);
            found.push(events);
          }
        }
        return found;
      });
      expect(replays.flat().length).toBeGreaterThan(40);
    });

    test("a history of 2,500 revisions comes in responses of 1,000 revisions", async () => {
      const answers = await versions.agreed(async (server) => {
        const from = (await server.put("many/")) + 1;
        // In rounds, so that no put spends its deadline waiting for the others on a busy machine.
        for (let round = 0; round < 25; round++)
          await Promise.all(Array.from({ length: 100 }, () => server.put("many/", "v")));
        const stream = server.open();
        await stream.created({ key: "many/", startRevision: from });
        const history = await stream.take(3);
        // An intended difference: the header has the last revision in the response, and in etcd the current revision of
        // the store. So a client that reconnects after the header's revision misses no event.
        const covered = history.map(({ events }) => events.at(-1)?.kv.modRevision);
        const named = server.name === "quorate" ? covered : covered.map(() => from + 2_499);
        expect(history.map(({ header }) => header?.revision)).toEqual(named);
        return history.map(({ events }) => events);
      });
      expect(answers.map((events) => events.length)).toEqual([1_000, 1_000, 500]);
      const revisions = answers.flatMap((events) => events.map(({ kv }) => kv.modRevision));
      expect(revisions).toEqual(revisions.map((_, i) => (revisions[0] as number) + i));
    });
  });

  describe("cancel and progress requests", () => {
    test("a canceled watch gets a confirmation, and no events after it", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "c" });
        await stream.created({ key: "end" });
        stream.cancelWatch(0);
        const canceled = await stream.next();
        await server.put("c");
        await server.put("end");
        return [canceled, await stream.next()];
      });
      expect(answers[0]).toMatchObject({ canceled: true, created: false, watchId: 0, cancelReason: "" });
      expect(eventTexts(answers)).toEqual([[], ["put end="]]);
    });

    test("canceling a watch ID that the stream does not have gets no response", async () => {
      const answer = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "c" });
        stream.cancelWatch(99);
        stream.cancelWatch(-1);
        stream.cancelWatch(0);
        const canceled = await stream.next();
        stream.cancelWatch(0);
        return [canceled, await stream.created({ key: "c" })];
      });
      expect(answer).toMatchObject([{ canceled: true, watchId: 0 }, { created: true }]);
    });

    test("a progress request gets one response for the whole stream, after all earlier events", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "p" });
        await stream.created({ key: "q" });
        await server.put("p");
        const revision = await server.put("unwatched");
        stream.requestProgress();
        const both = await stream.take(2);
        expect(both[1]).toMatchObject({ watchId: -1, events: [], header: { revision } });
        return both;
      });
      expect(eventTexts(answers)).toEqual([["put p="], []]);
    });

    test("a progress request on a stream without watches gets no response", async () => {
      const answer = await versions.agreed(async (server) => {
        const stream = server.open();
        stream.requestProgress();
        await stream.created({ key: "p" });
        stream.cancelWatch(0);
        await stream.next();
        stream.requestProgress();
        await stream.created({ key: "p" });
        await server.put("p");
        return stream.next();
      });
      expect(eventTexts([answer])).toEqual([["put p="]]);
    });

    test("a progress request gets no response while a watch of the stream waits for a future revision", async () => {
      const answer = await versions.agreed(async (server) => {
        const stream = server.open();
        const now = await server.revision();
        await stream.created({ key: "now" });
        await stream.created({ key: "later", startRevision: now + 3 });
        stream.requestProgress();
        for (let i = 0; i < 2; i++) await server.put("now", "1");
        const events = await stream.take(2);
        await server.put("other");
        stream.requestProgress();
        return [...events, await stream.next()];
      });
      expect(eventTexts(answer)).toEqual([["put now=1"], ["put now=1"], []]);
    });
  });

  describe("progress notifications", () => {
    test("a watch without events gets the revision of the store at regular intervals", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "n", progressNotify: true });
        const revision = await server.put("unwatched");
        const first = await stream.takeUntil(({ header }) => header?.revision === revision);
        return [first.at(-1), await stream.next()];
      });
      expect(answers).toMatchObject([
        { watchId: 0, events: [], created: false, canceled: false },
        { watchId: 0, events: [] },
      ]);
    });

    test("only watches that requested progress notifications and do not wait for a future revision get them", async () => {
      const ids = await versions.agreed(async (server) => {
        const stream = server.open();
        const startRevision = (await server.revision()) + 100;
        await stream.created({ key: "n" });
        await stream.created({ key: "n", progressNotify: true, startRevision });
        await stream.created({ key: "n", progressNotify: true });
        return (await stream.take(3)).map(({ watchId }) => watchId);
      });
      expect(ids).toEqual([2, 2, 2]);
    });
  });

  describe("invalid requests", () => {
    test("an empty request gets no response and leaves the stream open", async () => {
      const answer = await versions.agreed((server) => {
        const stream = server.open();
        stream.send({});
        return stream.created({ key: "a" });
      });
      expect(answer).toMatchObject({ created: true, watchId: 0 });
    });

    test("a malformed message ends only its own stream", async () => {
      const ends = await versions.run(async (server) => {
        const good = server.open();
        const bad = server.open();
        await good.created({ key: "a" });
        await bad.created({ key: "a" });
        bad.sendBytes(Buffer.from("ffffffffffffffffffffffff", "hex"));
        const end = await bad.end();
        await server.put("a", "alive");
        expect(eventTexts([await good.next()])).toEqual([["put a=alive"]]);
        return end;
      });
      // The rest of the text depends on the version of the protobuf library.
      expect(ends.map(({ code }) => code)).toEqual(ends.map(() => 13));
    });

    test("a watch still gets events after the client has ended its requests", async () => {
      const answers = await versions.agreed(async (server) => {
        const stream = server.open();
        await stream.created({ key: "a" });
        stream.halfClose();
        await server.put("a", "1");
        const first = await stream.next();
        await server.put("a", "2");
        return [first, await stream.next()];
      });
      expect(eventTexts(answers)).toEqual([["put a=1"], ["put a=2"]]);
    });

    test("a stream whose client ends its requests without one stays open", async () => {
      await versions.agreed(async (server) => {
        const stream = server.open();
        stream.halfClose();
        for (let i = 0; i < 3; i++) await server.put("a");
        await expect(stream.end(300)).rejects.toThrow("timed out");
      });
    });
  });
});
