/** `withLock`, shared locks, what a blocked request tells, and `close` of a client that holds locks. */
import { Status } from "@quorate/api";
import { describe, expect, test } from "vitest";
import { ClientError } from "../errors.ts";
import { holds, keysOf, leasesOf, untilAborted } from "../testing/lock-steps.ts";
import { withMember } from "../testing/test-members.ts";
import { listenersOf, lost, track } from "../testing/test-network.ts";
import { LockBusyError } from "./errors.ts";
import type { Etcd } from "./etcd.ts";
import type { LockOptions } from "./lock-request.ts";
import type { Term } from "./term.ts";

const never = () => expect.unreachable();

describe("withLock", () => {
  test(
    "withLock runs its work under a fence, returns its result or error, and leaves nothing",
    withMember(async ({ etcd, net }) => {
      const { signal } = new AbortController();
      const terms: Term[] = [];
      const work = async (term: Term) => {
        terms.push(term);
        await net.sleep(100);
        return [term.token, ...(await Promise.all(terms.map(({ held }) => holds(etcd, held))))];
      };
      const both = [etcd.withLock("l", work, { signal, timeoutMs: 50 }), net.etcd().withLock("l", work)];
      expect(await Promise.all(both)).toEqual([
        [2, true],
        [3, false, true],
      ]);
      net.on("Lease/LeaseRevoke", lost, 1);
      await expect(etcd.withLock("l", () => Promise.reject(new Error("own")))).rejects.toThrow("own");
      expect([await leasesOf(etcd), listenersOf(signal), terms[0]?.signal.aborted]).toEqual([[], 0, true]);
    }),
  );

  test(
    "withLock throws SessionLostError after a loss, unless its work has an error of its own",
    withMember(async ({ etcd }) => {
      for (const [onLoss, name] of [
        [() => "too late", "SessionLostError"],
        [() => AbortSignal.abort().throwIfAborted(), "SessionLostError"],
        [() => Promise.reject(new RangeError("own")), "RangeError"],
      ] as const) {
        const work = async ({ session, signal }: Term) => {
          await etcd.client.leaseRevoke(session.leaseId);
          await untilAborted(signal);
          return await onLoss();
        };
        await expect(etcd.withLock("l", work)).rejects.toMatchObject({ name });
      }
    }),
  );

  test(
    "the signal of withLock ends a wait at once, but releases a lock only after its work",
    withMember(async ({ etcd, net }) => {
      const stop = new AbortController();
      const slow = ({ signal, held }: Term) =>
        untilAborted(signal)
          .then(() => net.sleep(100))
          .then(() => holds(etcd, held));
      const calls = [slow, never].map((work) => track(etcd.withLock("l", work, { signal: stop.signal })));
      await net.sleep(10);
      stop.abort();
      await net.sleep(200);
      expect([calls, await leasesOf(etcd)]).toMatchObject([[{ value: true }, { error: { name: "AbortError" } }], []]);
    }),
  );
});

describe("shared locks", () => {
  const options: Record<string, LockOptions> = { w: {}, r: { mode: "read" }, p: { permits: 2 } };

  test.each([
    ["rrwrr", [1, 0, 2], ["01", "0", "2", "34"]],
    ["ppppp", [1, 2, 0], ["01", "02", "03", "34"]],
    ["pwppr", [0, 1, 3, 2], ["0", "1", "23", "2", "4"]],
  ])(
    "the requests %s, released in the order %j, hold their lock as %j",
    withMember(async ({ etcd, net }, letters, releases, expected) => {
      const session = await etcd.session();
      const requests = Array.from(letters, (letter, at) =>
        track(session.lock("l", { ...options[letter], label: String(at) })),
      );
      for (const [step, holders] of expected.entries()) {
        await net.sleep(10);
        const status = await etcd.lockStatus("l");
        expect(requests.flatMap(({ value }, at) => (value?.signal.aborted === false ? [at] : [])).join("")).toBe(
          holders,
        );
        expect([status.holders.map(({ label }) => label).join(""), status.waiters.length]).toEqual([
          holders,
          5 - step - holders.length,
        ]);
        const lock = requests[releases[step] ?? 4]?.value ?? never();
        expect([await holds(etcd, lock.held), await lock.close(), await holds(etcd, lock.held)]).toEqual([
          true,
          undefined,
          false,
        ]);
      }
    }),
  );

  test(
    "tryLock takes the free permits, and lockStatus describes them",
    withMember(async ({ etcd }) => {
      const session = await etcd.session();
      const take = () => session.tryLock("l", { permits: 2, label: "me" });
      const locks = [await take(), await take()];
      expect([await take(), await session.tryLock("l", { permits: 9 })]).toEqual([undefined, undefined]);
      const owner = { label: "me", mode: "permit", permits: 2, leaseId: session.leaseId };
      const status = await etcd.lockStatus("l");
      expect(status).toEqual({
        holders: locks.map((lock) => ({ key: lock?.key, token: lock?.token, ...owner })),
        waiters: [],
      });
      expect(JSON.stringify(status)).toContain('"label":"me"');
    }),
  );
});

describe("blocked requests", () => {
  test(
    "a lock that is busy until the timeout throws LockBusyError, and one without a cluster does not",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const other = await etcd.session();
      const { key } = await session.lock("l", { label: "host-1" });
      const limits = { timeoutMs: 100 };
      for (const ask of [
        () => session.lock("l", limits),
        () => other.lock("l", limits),
        () => etcd.withLock("l", never, limits),
        () => etcd.lead("l", never, limits),
      ]) {
        const { error } = await net.failure(ask());
        expect([error instanceof LockBusyError, error instanceof ClientError]).toEqual([true, true]);
        expect(error).toMatchObject({ key, label: "host-1", status: Status.deadlineExceeded });
      }
      setTimeout(() => net.stop("m1"), 50);
      await expect(other.lock("l", limits)).rejects.toMatchObject({ name: "ClientError" });
      net.start("m1");
    }),
  );

  test(
    "a lock or an election names the data or the registration that would block it",
    withMember(async ({ etcd }) => {
      const session = await etcd.session();
      await session.register("api", { address: "a" });
      await etcd.keyspace("users/").put("u1", "secret");
      for (const [name, key] of [
        ["api", "api/a"],
        ["users", "users/u1"],
      ] as const) {
        for (const ask of [
          () => etcd.lead(name, never, { timeoutMs: 100 }),
          () => session.lock(name),
          () => session.tryLock(name, { permits: 2 }),
        ])
          await expect(ask()).rejects.toMatchObject({
            name: "NameConflictError",
            key,
            message: expect.stringContaining(key),
          });
        expect(await etcd.leader(name)).toBeUndefined();
        expect(await etcd.lockStatus(name)).toMatchObject({
          holders: [{ key, mode: "foreign", label: "" }],
          waiters: [],
        });
      }
    }),
  );

  test(
    "a lock warns once of a lock with a nested name, and waits for it",
    withMember(async ({ etcd, net }) => {
      const session = await etcd.session();
      const nested = await session.lock("a/b");
      const outer = track(session.lock("a"));
      await net.sleep(10);
      expect([outer.state, net.time.warnings.splice(0)]).toMatchObject(["pending", [{ key: nested.key }]]);
      await nested.close();
      await net.sleep(10);
      expect(outer.state).toBe("resolved");
    }),
  );
});

describe("close", () => {
  test(
    "closing the client hands a lock on only after its release, and leaves other locks to expire",
    withMember(async ({ etcd, net }) => {
      const other = net.etcd();
      const obedient = await etcd.session();
      const stubborn = await etcd.session({ ttlSeconds: 3 });
      const locks = [await obedient.lock("a"), await stubborn.lock("b")];
      await stubborn.register("api", { address: "a" });
      const closing = etcd.close();
      await net.sleep(500);
      for (const { signal, held } of locks) expect([signal.aborted, await holds(other, held)]).toEqual([true, true]);
      await locks[0]?.close();
      await closing;
      expect([await keysOf(other), await leasesOf(other)]).toEqual([[locks[1]?.key], [stubborn.leaseId]]);
      await net.sleep(4000);
      expect(await keysOf(other)).toEqual([]);
    }),
  );

  test(
    "closing the client within lead takes no time, however the work waits for it",
    withMember(async ({ net }) => {
      const deep = async (etcd: Etcd, depth = 30): Promise<void> =>
        await (depth === 0 ? etcd.close() : deep(etcd, depth - 1));
      const works: ((etcd: Etcd) => Promise<unknown>)[] = [
        deep,
        (etcd) => etcd.close(),
        async (etcd) => etcd[Symbol.asyncDispose](),
        (etcd) => Promise.all([etcd.close(), Promise.resolve()]),
        (etcd) => Promise.allSettled([etcd.close()]),
        (etcd) =>
          keysOf(etcd)
            .then(() => etcd.close())
            .catch(never),
      ];
      const durationsMs = [];
      for (const work of works) {
        const etcd = net.etcd();
        const startMs = net.nowMs;
        await etcd.lead(`l${durationsMs.length}`, () => work(etcd));
        durationsMs.push(net.nowMs - startMs);
      }
      expect(durationsMs).toEqual(works.map(() => 0));
    }),
  );

  test.each(["lead", "withLock"] as const)(
    "closing the client within %s takes no time, and releases the lock after the work",
    withMember(async ({ etcd, net }, method) => {
      const other = net.etcd();
      await etcd.session();
      let seen: unknown;
      await etcd[method]("l", async ({ held, signal }) => {
        await net.sleep(10);
        const startMs = net.nowMs;
        await etcd.close();
        seen = [net.nowMs - startMs, signal.aborted, await holds(other, held), (await leasesOf(other)).length];
      });
      expect([seen, await leasesOf(other), etcd.client.isClosed]).toEqual([[0, true, true, 1], [], true]);
    }),
  );
});
