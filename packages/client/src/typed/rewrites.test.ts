/** Reading a key and writing it back: its lease, its schema, and the errors on the way. */
import { hexId } from "@quorate/base";
import { expect, test } from "vitest";
import { z } from "zod";
import { withMember } from "../testing/test-members.ts";
import { collect, hang, refusal } from "../testing/test-network.ts";
import type { Atomic } from "./atomically.ts";
import { json, text } from "./codecs.ts";

test(
  "atomically keeps the lease of a key that it has read, unless it names a session or deletes the key first",
  withMember(async ({ etcd }) => {
    const keys = etcd.keyspace("");
    const one = await etcd.session();
    const two = await etcd.session();
    const put = (t: Atomic) => t.put(keys, "a", "new");
    const move = (t: Atomic) => t.put(keys, "a", "new", { session: two });
    const remove = (t: Atomic) => t.delete(keys, "a");
    for (const [steps, leaseId] of [
      [[put], one.leaseId],
      [[put, put], one.leaseId],
      [[move, put], two.leaseId],
      [[remove, put], undefined],
    ] as const) {
      await keys.put("a", "old", { session: one });
      const inside = await etcd.atomically(async (t) => {
        await t.get(keys, "a");
        for (const step of steps) step(t);
        return await t.get(keys, "a");
      });
      expect([inside?.leaseId, (await keys.get("a"))?.leaseId]).toEqual([leaseId, leaseId]);
    }
  }),
);

test(
  "atomically starts again if the key that it has read ends before the commit",
  withMember(async ({ etcd, net }) => {
    const keys = etcd.keyspace("");
    await keys.put("a", "old", { ttlSeconds: 2 });
    await etcd.atomically(async (t) => {
      const entry = await t.get(keys, "a");
      if (entry !== undefined) await net.sleep(3000);
      t.put(keys, "a", entry?.value ?? "fresh");
    });
    expect(await keys.get("a")).toMatchObject({ value: "fresh", version: 1 });
  }),
);

test(
  "each error of atomically before its commit is not-applied, and an error of the program stays as it is",
  withMember(async ({ etcd, net }) => {
    const keys = etcd.keyspace("", json());
    await etcd.keyspace("").put("a", "no JSON");
    const read = (t: Atomic) => t.get(keys, "a");
    net.on("KV/Range", refusal("permissionDenied"), 1);
    net.on("KV/Range", hang, 2);
    for (const [name, work, options] of [
      ["KvError", read, {}],
      ["ClientError", read, {}],
      ["ClientError", read, { timeoutMs: 10 }],
      ["InvalidValueError", read, {}],
      ["AbortError", read, { signal: AbortSignal.abort() }],
      ["ConditionError", () => undefined, { if: [keys.when("a").missing()] }],
    ] as const)
      await expect(etcd.atomically(work, options)).rejects.toMatchObject({ name, outcome: "not-applied" });
    await expect(etcd.atomically(() => Promise.reject(new Error("own")))).rejects.not.toHaveProperty("outcome");
  }),
);

test(
  "a write with ttlSeconds that has not happened leaves no lease, and one in doubt keeps its key",
  withMember(async ({ etcd, net }) => {
    const keys = etcd.keyspace("");
    const ttl = { ttlSeconds: 600 };
    const old = (await keys.create("a", "")) ?? expect.unreachable();
    await keys.put("a", "");
    expect([await keys.create("a", "", ttl), await keys.replace(old, "", ttl)]).toEqual([undefined, undefined]);
    for (const method of ["KV/Put", "KV/Txn"]) net.on(method, refusal("permissionDenied"), 1);
    await net.failure(keys.put("b", "", ttl));
    await net.failure(keys.create("b", "", ttl));
    expect((await etcd.client.leases()).leases).toEqual([]);
    net.loseAnswer("KV/Txn");
    await net.failure(keys.create("b", "", ttl));
    await keys.create("a", "", { session: await etcd.session() });
    expect([await keys.count(), (await etcd.client.leases()).leases.length]).toEqual([2, 2]);
  }),
);

test(
  "create reports a write as applied if its codec cannot read the value again",
  withMember(async ({ etcd }) => {
    const keys = etcd.keyspace("", { ...text(), decode: () => Promise.reject(new Error("broken")) });
    await expect(keys.create("a", "")).rejects.toMatchObject({ name: "InvalidValueError", outcome: "applied" });
  }),
);

test(
  "JSON.stringify writes the entries and changes of a key with a lease",
  withMember(async ({ etcd, net }) => {
    const keys = etcd.keyspace("");
    const session = await etcd.session();
    const loops = [collect(keys.watch({ previous: true })), collect(keys.follow())];
    for (const value of "ab") {
      await keys.put("a", value, { session });
      await net.sleep(10);
    }
    const printed = (value: unknown): unknown => JSON.parse(JSON.stringify(value));
    const leaseId = hexId(session.leaseId);
    expect(printed(await keys.get("a"))).toEqual({ ...(await keys.get("a")), leaseId });
    for (const { items } of loops)
      expect(printed(items.flatMap(({ changes }) => changes))).toMatchObject([
        { leaseId },
        { leaseId, previous: { leaseId } },
      ]);
  }),
);

const cents = z.number().transform((euros) => euros * 100);

test(
  "replace and atomically refuse a schema that would transform its own result, and accept all others",
  withMember(async ({ etcd }) => {
    const refused = expect.stringContaining("json(schema, { encode })");
    const day = "2020-01-02T00:00:00.000Z";
    const rows: [z.ZodType, stored: unknown, written: unknown, expected: unknown][] = [
      [cents, 5, 500, refused],
      [cents, 0, 1, refused],
      [z.number().max(1000).pipe(cents), 5, 500, refused],
      [z.string().transform(async (name) => `${name}!`), "a", "a!", refused],
      [z.string().trim(), " a", "b ", "b"],
      [z.object({ n: z.number().default(1) }), {}, {}, { n: 1 }],
      [z.coerce.date(), day, new Date(day), new Date(day)],
      [z.string().transform((list) => list.split(",")), "a", "a,b", ["a", "b"]],
      [z.string().transform(BigInt), "1", "2", 2n],
    ];
    for (const [schema, stored, written, expected] of rows) {
      const keys = etcd.keyspace("", json(schema));
      for (const rewrite of [
        async () => await keys.replace((await keys.get("a")) ?? expect.unreachable(), written),
        () => etcd.atomically((t) => t.get(keys, "a").then(() => t.put(keys, "a", written))),
      ]) {
        await etcd.keyspace("", json()).put("a", stored);
        expect(await rewrite().then(async () => (await keys.get("a"))?.value, String)).toEqual(expected);
      }
    }
  }),
);

test(
  "a put after a read warns once of a schema that would transform its own result",
  withMember(async ({ etcd, net }) => {
    const keys = etcd.keyspace("", json(cents));
    await keys.put("a", 5);
    expect([(await keys.get("a"))?.value, net.time.warnings]).toEqual([500, []]);
    for (const value of [6, 7]) await keys.put("a", value);
    expect(net.time.warnings.splice(0)).toEqual([expect.stringContaining("changes each time")]);
  }),
);

test(
  "a schema with its inverse is applied once, however often a value is written back",
  withMember(async ({ etcd }) => {
    const keys = etcd.keyspace("", json(cents, { encode: (value) => value / 100 }));
    const entry = (await keys.create("a", 500)) ?? expect.unreachable();
    await keys.replace(entry, entry.value + 100);
    await etcd.atomically(async (t) => t.put(keys, "a", ((await t.get(keys, "a"))?.value ?? 0) + 100));
    expect([(await keys.get("a"))?.value, (await etcd.keyspace("").get("a"))?.value]).toEqual([700, "7"]);
    expect(() => json(cents, {} as never)).toThrow("encode must be a function");
    await expect(etcd.keyspace("", json(cents, { encode: String as never })).put("a", 1)).rejects.toThrow(
      "expected number",
    );
  }),
);
