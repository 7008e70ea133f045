/** Keys, lists and transactions of the typed client, against a real member. */
import { tracingChannel } from "node:diagnostics_channel";
import { decodeTxnRequest, Status } from "@quorate/api";
import { describe, expect, test } from "vitest";
import { SessionLostError } from "../concurrency/session.ts";
import { failed } from "../testing/index.ts";
import { fill, rangesIn } from "../testing/data-steps.ts";
import { withMember } from "../testing/test-members.ts";
import { answer, hang, lost, refusal, refused, track } from "../testing/test-network.ts";
import { CompactedError } from "../watch/watch-stream.ts";
import { bytes, json } from "./codecs.ts";
import { InvalidValueError } from "./errors.ts";
import type { Etcd } from "./etcd.ts";

const allKeys = (etcd: Etcd) => etcd.keyspace("").keys().toArray();

describe("keys", () => {
  test(
    "get returns the entry of a key, now or at an older revision",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("k/");
      expect(await keys.get("a")).toBeUndefined();
      expect([await keys.put("a", "one"), await keys.put("a", "two")]).toEqual([{ revision: 2 }, { revision: 3 }]);
      expect(await keys.get("a")).toStrictEqual({
        key: "a",
        value: "two",
        modRevision: 3,
        createRevision: 2,
        version: 2,
      });
      expect(await keys.get("a", { revision: 2 })).toMatchObject({ value: "one", version: 1 });
      expect(await allKeys(etcd)).toEqual(["k/a"]);
      await expect(keys.get("a", { revision: 4 })).rejects.toMatchObject({ code: "futureRev" });
      await etcd.maintenance.compact(3);
      const compacted = keys.get("a", { revision: 2 });
      await expect(compacted).rejects.toBeInstanceOf(CompactedError);
      await expect(compacted).rejects.toMatchObject({ compactRevision: 3 });
    }),
  );

  test(
    "only a serializable get works without a leader",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      await keys.put("a", "one");
      net.on("KV/Range", ({ metadata }) => (metadata.length > 0 ? refusal("noLeader") : undefined));
      expect(await keys.get("a", { serializable: true })).toMatchObject({ value: "one" });
      expect(await net.failure(keys.get("a", { timeoutMs: 300 }))).toMatchObject({
        error: { code: "noLeader" },
        afterMs: 300,
      });
      expect(rangesIn(net).slice(0, 2)).toMatchObject([{ serializable: true }, { serializable: false }]);
    }),
  );

  test(
    "create, replace and delete of an entry lose against a faster writer",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("k/", json<number>());
      const first = (await keys.create("a", 1)) ?? expect.unreachable();
      expect(first).toStrictEqual(await keys.get("a"));
      expect(await keys.create("a", 2)).toBeUndefined();
      const second = (await keys.replace(first, 3)) ?? expect.unreachable();
      expect(second).toStrictEqual({ key: "a", value: 3, modRevision: 3, createRevision: 2, version: 2 });
      expect([await keys.replace(first, 4), await keys.delete(first)]).toEqual([undefined, false]);
      expect(await keys.get("a")).toStrictEqual(second);
      expect([await keys.delete(second), await keys.get("a")]).toEqual([true, undefined]);
    }),
  );

  test(
    "replace keeps the lease of a key unless it names another one, and put removes it",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("k/");
      const one = await etcd.session();
      const two = await etcd.session();
      let entry = (await keys.create("a", "1", { session: one })) ?? expect.unreachable();
      for (const [options, { leaseId }] of [
        [undefined, one],
        [{ session: two }, two],
      ] as const) {
        entry = (await keys.replace(entry, "2", options)) ?? expect.unreachable();
        expect([entry.leaseId, await keys.get("a")]).toEqual([leaseId, entry]);
      }
      await keys.put("a", "3");
      expect(await keys.get("a")).not.toHaveProperty("leaseId");
    }),
  );

  test(
    "a key with ttlSeconds ends after this time, and a failed grant writes nothing",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      await keys.put("a", "brief", { ttlSeconds: 3 });
      await net.sleep(2500);
      expect(await keys.count()).toBe(1);
      await net.sleep(1500);
      net.on("Lease/LeaseGrant", lost, 1);
      await expect(keys.put("a", "", { ttlSeconds: 3 })).rejects.toMatchObject({ outcome: "not-applied" });
      await expect(keys.put("a", "", { ttlSeconds: 3, session: await etcd.session() })).rejects.toThrow("not both");
      expect(await keys.count()).toBe(0);
    }),
  );

  test(
    "each kind of write with an ended session throws SessionLostError",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      const session = await etcd.session();
      const writes = [
        () => keys.put("a", "", { session }),
        () => keys.create("a", "", { session }),
        () => etcd.txn({ then: [keys.op.put("a", "", { session })] }),
        () => etcd.atomically((t) => t.put(keys, "a", "", { session })),
      ];
      const expectLost = async (cause: object) => {
        for (const write of writes) {
          const { error } = await net.failure(write());
          expect(error).toBeInstanceOf(SessionLostError);
          expect(error).toMatchObject({ outcome: "not-applied", cause });
        }
      };
      await net.sleep(10);
      await etcd.client.leaseRevoke(session.leaseId);
      await expectLost({ code: "leaseNotFound" });
      await session.close();
      await expectLost({ name: "AbortError" });
    }),
  );

  test(
    "deletions and counts stay inside their keyspace and prefix",
    withMember(async ({ etcd }) => {
      await fill(etcd, ["j", "k/a", "k/b1", "k/b2", "k/c", "k/d", "k0"]);
      const keys = etcd.keyspace("k/");
      expect([await keys.count(), await keys.count({ prefix: "b" })]).toEqual([5, 2]);
      expect([await keys.delete("a"), await keys.delete("b")]).toEqual([true, false]);
      expect([await keys.deletePrefix("b"), await keys.deleteAll()]).toEqual([2, 2]);
      expect(await allKeys(etcd)).toEqual(["j", "k0"]);
      expect(await etcd.keyspace("").deleteAll({ wholeStore: true })).toBe(2);
    }),
  );

  test(
    "the empty key of a keyspace is its prefix",
    withMember(async ({ etcd }) => {
      await etcd.keyspace("k/").put("", "root");
      expect(await allKeys(etcd)).toEqual(["k/"]);
    }),
  );

  test(
    "keys that are not UTF-8 stay different from each other and from all texts",
    withMember(async ({ etcd }) => {
      const tails = [[0x7f, 0x80], [0xc3, 0xa4], [0xff]];
      for (const tail of tails) await etcd.client.put({ key: Buffer.concat([Buffer.from("é/"), Buffer.from(tail)]) });
      expect(await etcd.keyspace("é/").keys().toArray()).toEqual(["\x7f\udc80", "ä", "\udcff"]);
    }),
  );

  test(
    "bytes are stored as they were at the call, even if the program reuses its array",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("k/", bytes());
      const value = Uint8Array.of(0xff, 1);
      const written = keys.put("a", value);
      value.fill(0);
      await written;
      expect([...((await keys.get("a"))?.value ?? [])]).toEqual([0xff, 1]);
      await expect(etcd.keyspace("k/").get("a")).rejects.toMatchObject({
        name: "InvalidValueError",
        key: "k/a",
        revision: 2,
        message: 'cannot read the value of key "k/a": it is not UTF-8; the codec bytes() reads any value',
      });
    }),
  );
});

describe("outcomes of writes", () => {
  test(
    "the error of a write tells whether it may have been applied",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      for (const [handler, outcome] of [
        [lost, "unknown"],
        [hang, "unknown"],
        [refusal("timeout"), "unknown"],
        [failed(Status.dataLoss, "damaged"), "unknown"],
        [refusal("noSpace"), "unknown"],
        [refusal("responseTooLarge"), "unknown"],
        [failed(Status.resourceExhausted, "grpc: received message larger than max (9 vs. 8)"), "unknown"],
        [failed(Status.failedPrecondition, "an error of a later version"), "unknown"],
        [answer(Uint8Array.of(0xff)), "unknown"],
        [refusal("tooManyRequests"), "not-applied"],
        [refusal("requestTooLarge"), "not-applied"],
        [refused, "not-applied"],
        [refusal("noLeader"), "not-applied"],
        [failed(Status.unknown, "raft proposal dropped"), "not-applied"],
        [refusal("permissionDenied"), "not-applied"],
      ] as const) {
        const end = net.on("KV/Put", handler);
        await expect(keys.put("a", "", { timeoutMs: 100 })).rejects.toMatchObject({ outcome });
        end();
      }
      net.on("KV/Put", refused);
      const endless = net.etcd({ timeoutMs: Number.POSITIVE_INFINITY }).keyspace("k/");
      const waiting = [track(endless.put("a", "")), track(keys.put("a", "", { timeoutMs: Number.POSITIVE_INFINITY }))];
      await net.sleep(6000);
      expect(waiting).toEqual([{ state: "pending" }, { state: "pending" }]);
    }),
  );

  test(
    "an aborted write has an unknown outcome only if it was sent",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      const controller = new AbortController();
      net.on("KV/Put", () => {
        controller.abort();
        return hang();
      });
      for (const outcome of ["unknown", "not-applied"]) {
        await expect(keys.put("a", "", { signal: controller.signal })).rejects.toMatchObject({
          name: "AbortError",
          outcome,
        });
      }
      expect(net.callsOf("KV/Put")).toHaveLength(1);
    }),
  );

  test(
    "a write waits for a leader, and is applied once",
    withMember(async ({ etcd, net }) => {
      net.on("KV/Put", refusal("noLeader"), 3);
      expect(await etcd.keyspace("k/").put("a", "")).toEqual({ revision: 2 });
    }),
  );

  test.each(["start", "asyncEnd", "error"] as const)(
    "a subscriber of the tracing event %s sees method and key of each call",
    withMember(async ({ etcd, net }, event) => {
      const seen: string[] = [];
      const note = (call: unknown) =>
        void seen.push(
          Object.values(call as object)
            .slice(0, 2)
            .join(" "),
        );
      const channel = tracingChannel("quorate:call")[event];
      const keys = etcd.keyspace("k/");
      channel.subscribe(note);
      try {
        await keys.put("a", "secret");
        await keys.create("b", "");
        await keys.count();
        await keys.keys({ prefix: "p" }).toArray();
        await keys.delete("a");
        net.on("KV/Range", refusal("permissionDenied"));
        await net.failure(keys.get("a"));
      } finally {
        channel.unsubscribe(note);
      }
      const succeeded = ["put k/a", "create k/b", "count k/", "list k/p", "delete k/a"];
      expect(seen).toEqual([...(event === "error" ? [] : succeeded), "get k/a"]);
    }),
  );
});

describe("lists", () => {
  test(
    "prefix, after and limit select the keys of a list",
    withMember(async ({ etcd }) => {
      await fill(etcd, ["j", "k/", "k/a", "k/b1", "k/b2", "k/c", "l"]);
      for (const [options, expected] of [
        [{}, ["", "a", "b1", "b2", "c"]],
        [{ prefix: "b" }, ["b1", "b2"]],
        [{ after: "" }, ["a", "b1", "b2", "c"]],
        [{ after: "b1" }, ["b2", "c"]],
        [{ prefix: "b", after: "" }, ["b1", "b2"]],
        [{ prefix: "b", after: "c" }, []],
        [{ limit: 0 }, []],
        [{ limit: 3, pageSize: 2 }, ["", "a", "b1"]],
        [{ limit: 2, pageSize: 2 }, ["", "a"]],
      ] as const) {
        expect([options, await etcd.keyspace("k/").keys(options).toArray()]).toEqual([options, expected]);
      }
      expect(await etcd.keyspace("").keys({ after: "", limit: 1 }).toArray()).toEqual(["j"]);
      expect(await etcd.keyspace("").keys({ after: "k/c" }).toArray()).toEqual(["l"]);
    }),
  );

  test(
    "all pages of a list have the revision of the first one, and each loop reads again",
    withMember(async ({ etcd, net }) => {
      await fill(etcd, ["a", "b", "c"]);
      const keys = etcd.keyspace("");
      const list = keys.list({ pageSize: 1 });
      expect(list.revision).toBe(0);
      const values = [];
      for await (const { value } of list) {
        values.push(value);
        await keys.put("c", "new");
      }
      expect([values, list.revision, rangesIn(net).length]).toEqual([["a", "b", "c"], 2, 3]);
      expect([(await list.toArray()).at(-1)?.value, list.revision]).toEqual(["new", 5]);
      expect((await keys.list({ revision: 2 }).toArray()).at(-1)?.value).toBe("c");
    }),
  );

  test(
    "a list throws CompactedError if its revision is compacted between two pages",
    withMember(async ({ etcd }) => {
      await fill(etcd, ["a", "b"]);
      const keys = etcd.keyspace("");
      const pages = keys.list({ pageSize: 1 })[Symbol.asyncIterator]();
      await pages.next();
      await etcd.maintenance.compact((await keys.put("c", "")).revision);
      await expect(pages.next()).rejects.toMatchObject({ code: "compacted", compactRevision: 3 });
    }),
  );

  test(
    "pages of small keys grow eightfold, and keys() asks for no values",
    withMember(async ({ etcd, net }) => {
      await fill(
        etcd,
        Array.from({ length: 300 }, (_, at) => `k${at}`),
      );
      expect(new Set(await allKeys(etcd)).size).toBe(300);
      expect(rangesIn(net)).toMatchObject([32, 256, 2048].map((limit) => ({ limit, keysOnly: true })));
    }),
  );

  test(
    "pages of large values grow only to about 2 MiB",
    withMember(async ({ etcd, net }) => {
      await fill(
        etcd,
        Array.from({ length: 33 }, (_, at) => `k${at}`),
        "x".repeat(16 * 1024),
      );
      expect(await etcd.keyspace("").list().toArray()).toHaveLength(33);
      expect(rangesIn(net).map(({ limit }) => limit)).toEqual([32, 128]);
    }),
  );

  test(
    "a list throws at an invalid value, or skips it with onInvalid",
    withMember(async ({ etcd }) => {
      await fill(etcd, ["1", "2x", "3"]);
      const numbers = etcd.keyspace("", json());
      await expect(numbers.list().toArray()).rejects.toBeInstanceOf(InvalidValueError);
      const invalid: string[] = [];
      const entries = await numbers.list({ onInvalid: ({ key }) => invalid.push(key) }).toArray();
      expect([entries.map(({ value }) => value), invalid]).toEqual([[1, 3], ["2x"]]);
    }),
  );
});

describe("txn", () => {
  test(
    "each operation of a transaction has the result of the method with its name",
    withMember(async ({ etcd, net }) => {
      await fill(etcd, ["k/a", "k/b1", "k/b2", "k/c", "l"]);
      const { op } = etcd.keyspace("k/");
      const result = await etcd.txn({
        then: [
          op.get("a"),
          op.get("b"),
          op.list("b"),
          op.count(),
          op.count("b"),
          op.list(),
          op.put("d", "new"),
          op.delete("a"),
          op.delete("x"),
          op.deletePrefix("b"),
        ],
      });
      const entries = (...keys: string[]) => keys.map((key) => ({ key, value: `k/${key}` }));
      expect(result).toMatchObject({
        succeeded: true,
        revision: 3,
        results: [
          ...entries("a"),
          undefined,
          entries("b1", "b2"),
          4,
          2,
          entries("a", "b1", "b2", "c"),
          { revision: 3 },
          true,
          false,
          2,
        ],
      });
      expect(await allKeys(etcd)).toEqual(["k/c", "k/d", "l"]);
      net.on("KV/Txn", lost, 1);
      expect((await etcd.txn({ then: [op.count()] })).results).toEqual([2]);
    }),
  );

  test(
    "each condition of a transaction selects then or else",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("k/", json());
      for (const key of ["other", "a", "a"]) await keys.put(key, { n: 1 });
      const a = keys.when("a");
      const none = keys.when("none");
      for (const [holds, fails] of [
        [a.exists(), none.exists()],
        [keys.when("other").exists(), keys.when("other").missing()],
        [none.missing(), a.missing()],
        [a.value({ n: 1 }), a.value({ n: 2 })],
        [a.modRevision(4), a.modRevision(3)],
        [a.createRevision(3), a.createRevision(4)],
        [a.version(2), a.version(3)],
        [a.version("=", 2), a.version("=", 1)],
        [a.version("!=", 3), a.version("!=", 2)],
        [a.version("<", 3), a.version("<", 2)],
        [a.version(">", 1), a.version(">", 2)],
      ] as const) {
        const branches = { then: [keys.op.count()], else: [keys.op.count("a"), keys.op.count("x")] };
        expect(await etcd.txn({ if: [holds], ...branches })).toEqual({ succeeded: true, revision: 4, results: [2] });
        expect(await etcd.txn({ if: [holds, fails], ...branches })).toEqual({
          succeeded: false,
          revision: 4,
          results: [1, 0],
        });
      }
    }),
  );

  test(
    "a transaction with only conditions is not answered from the old state of one member",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      expect(await etcd.txn({ if: [keys.when("a").missing()] })).toEqual({ succeeded: true, revision: 1, results: [] });
      await etcd.txn({ if: [keys.when("a").missing()], else: [keys.op.get("a")] });
      await etcd.txn({ if: [keys.when("a").missing()], then: [keys.op.count()], else: [keys.op.count()] });
      await etcd.txn({});
      await etcd.txn({ then: [keys.op.count()] });
      const read = { requestRange: { serializable: false, countOnly: true } };
      const sent = net.callsOf("KV/Txn").map(({ message }) => decodeTxnRequest(message).success);
      expect(sent).toMatchObject([[read], [], [read], [], [read]]);
    }),
  );

  test(
    "only the errors of a transaction that writes have an outcome",
    withMember(async ({ etcd, net }) => {
      await fill(etcd, ["text"]);
      const { op } = etcd.keyspace("", json());
      const errorOf = async (txn: Parameters<Etcd["txn"]>[0]) => (await net.failure(etcd.txn(txn))).error;
      expect(await errorOf({ then: [op.put("a", 1), op.get("text")] })).toMatchObject({
        key: "text",
        outcome: "applied",
      });
      expect(await errorOf({ then: [op.get("text")] })).not.toHaveProperty("outcome");
      net.on("KV/Txn", refusal("permissionDenied"));
      expect(await errorOf({ then: [op.get("a")], else: [op.delete("a")] })).toMatchObject({ outcome: "not-applied" });
      expect(await errorOf({ then: [op.get("a")] })).not.toHaveProperty("outcome");
    }),
  );
});
