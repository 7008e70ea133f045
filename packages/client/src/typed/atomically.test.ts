/** `atomically` of the typed client, against a real member. */
import { Status } from "@quorate/api";
import { describe, expect, test } from "vitest";
import { fill, rangesIn } from "../testing/data-steps.ts";
import { withMember } from "../testing/test-members.ts";
import { hang, listenersOf, refusal, track } from "../testing/test-network.ts";
import type { Atomic } from "./atomically.ts";
import { json } from "./codecs.ts";
import { ConditionError, InputError, InvalidValueError } from "./errors.ts";

describe("atomically", () => {
  test.each(["without", "with"])(
    "ten concurrent increments %s a further condition give 10",
    withMember(async ({ etcd }, kind) => {
      const counts = etcd.keyspace("n/", json<number>());
      const options = kind === "with" ? { if: [counts.when("stop").missing()] } : {};
      const increment = async (t: Atomic) => {
        const value = ((await t.get(counts, "a"))?.value ?? 0) + 1;
        t.put(counts, "a", value);
        return value;
      };
      const results = await Promise.all(Array.from({ length: 10 }, () => etcd.atomically(increment, options)));
      expect(results.sort((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
      expect(await counts.get("a")).toMatchObject({ value: 10, version: 10 });
    }),
  );

  test(
    "a false condition of atomically writes nothing, and also fails an attempt that only reads",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("k/");
      const options = { if: [keys.when("open").exists()] };
      await expect(etcd.atomically((t) => t.put(keys, "a", ""), options)).rejects.toBeInstanceOf(ConditionError);
      await expect(etcd.atomically((t) => t.get(keys, "a"), options)).rejects.toMatchObject({ name: "ConditionError" });
      expect(await keys.count()).toBe(0);
    }),
  );

  test(
    "an attempt reads each key once, at one revision, and sends no transaction without writes",
    withMember(async ({ etcd, net }) => {
      await fill(etcd, ["a", "b"]);
      const keys = etcd.keyspace("");
      const values = await etcd.atomically(async (t) => {
        const a = await t.get(keys, "a");
        await keys.put("b", "new");
        return [a, await t.get(keys, "b"), await t.get(keys, "a")].map((entry) => entry?.value);
      });
      expect([values, rangesIn(net).length, net.callsOf("KV/Txn").length]).toEqual([["a", "b", "a"], 2, 1]);
    }),
  );

  test(
    "an attempt sees its own writes, and only the last write of a key counts",
    withMember(async ({ etcd }) => {
      await fill(etcd, ["k/a", "k/b", "l/a"]);
      const keys = etcd.keyspace("k/");
      const others = etcd.keyspace("l/");
      await etcd.atomically(async (t) => {
        t.delete(keys, "a");
        t.put(keys, "a", "new");
        t.delete(keys, "b");
        expect(await t.get(keys, "a")).toEqual({
          key: "a",
          value: "new",
          modRevision: 0,
          createRevision: 0,
          version: 0,
        });
        expect([await t.get(keys, "b"), (await t.get(others, "a"))?.value]).toEqual([undefined, "l/a"]);
      });
      expect(await keys.list().toArray()).toMatchObject([{ key: "a", value: "new" }]);
    }),
  );

  test(
    "atomically starts again if a compaction removes the revision of its reads",
    withMember(async ({ etcd }) => {
      const keys = etcd.keyspace("");
      let attempts = 0;
      const value = await etcd.atomically(async (t) => {
        await t.get(keys, "a");
        if (++attempts === 1) await etcd.maintenance.compact((await keys.put("b", "new")).revision);
        return (await t.get(keys, "b"))?.value;
      });
      expect([value, attempts]).toEqual(["new", 2]);
    }),
  );

  test(
    "atomically does not start again after an error, and its attempt refuses later steps",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      const attempts: Atomic[] = [];
      const run = (work: (t: Atomic) => unknown) =>
        etcd.atomically((t) => {
          attempts.push(t);
          return work(t);
        });
      await run(() => undefined);
      await expect(run(() => Promise.reject(new Error("own")))).rejects.toThrow("own");
      await expect(run((t) => t.put(keys, "a", 7 as never))).rejects.toBeInstanceOf(InvalidValueError);
      await expect(run((t) => t.get(undefined as never, "a"))).rejects.toThrow("must be a keyspace");
      net.on("KV/Range", refusal("permissionDenied"), 1);
      await expect(run((t) => t.get(keys, "a"))).rejects.toMatchObject({ code: "permissionDenied" });
      net.loseAnswer("KV/Txn");
      await expect(run((t) => t.put(keys, "a", ""))).rejects.toMatchObject({ outcome: "unknown" });
      expect(attempts).toHaveLength(6);
      for (const t of attempts) {
        expect(() => t.put(keys, "a", "")).toThrow(InputError);
        expect(() => t.delete(keys, "a")).toThrow("this transaction is over");
        await expect(t.get(keys, "a")).rejects.toThrow("this transaction is over");
      }
    }),
  );

  test(
    "atomically pauses up to 200 ms between conflicts, until its timeout",
    withMember(async ({ etcd, net }) => {
      const keys = etcd.keyspace("k/");
      net.time.random = () => 0.5;
      const startsMs: number[] = [];
      const conflict = async (t: Atomic) => {
        startsMs.push(net.nowMs);
        await t.get(keys, "a");
        await keys.put("a", "other");
        t.put(keys, "a", "own");
      };
      expect(await net.failure(etcd.atomically(conflict, { timeoutMs: 400 }))).toMatchObject({
        error: { status: Status.deadlineExceeded },
        afterMs: 400,
      });
      expect(startsMs.slice(1).map((ms, at) => ms - (startsMs[at] ?? 0))).toEqual([1, 2, 4, 8, 16, 32, 64, 100, 100]);
    }),
  );

  test(
    "atomically ends with its signal, its deadline or its client, even if the work hangs",
    withMember(async ({ etcd, net }) => {
      const controller = new AbortController();
      const { signal } = controller;
      await etcd.atomically(() => undefined, { signal, timeoutMs: 60_000 });
      expect([listenersOf(signal), [...net.time.timers].length]).toEqual([0, 0]);
      const aborted = track(etcd.atomically(hang, { signal }));
      const closed = track(etcd.atomically(hang));
      net.on("KV/Txn", hang);
      const write = etcd.atomically((t) => t.put(etcd.keyspace("k/"), "a", ""), { timeoutMs: 6000 });
      expect(await net.failure(write)).toMatchObject({
        error: { status: Status.deadlineExceeded, outcome: "unknown" },
        afterMs: 6000,
      });
      controller.abort("why");
      await net.sleep(1);
      await etcd.close();
      await net.sleep(1);
      expect([aborted.error, closed.error]).toMatchObject([
        { name: "AbortError", cause: "why" },
        { message: "the client is closed" },
      ]);
      await expect(etcd.atomically(() => 1)).rejects.toThrow("the client is closed");
    }),
  );
});
