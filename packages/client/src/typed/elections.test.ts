/** Elections at both levels of the client, against a real member. */
import { Status } from "@quorate/api";
import { utf8Decode } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { Election, findLeader, observeLeaders } from "../concurrency/election.ts";
import { Session, SessionLostError } from "../concurrency/session.ts";
import { holds, keysOf, leasesOf, untilAborted } from "../testing/lock-steps.ts";
import { withMember } from "../testing/test-members.ts";
import { collect, listenersOf, lost, refusal, track } from "../testing/test-network.ts";
import type { Term } from "./term.ts";

describe("elections", () => {
  test(
    "lead runs its work in one process at a time, returns its result, and resigns",
    withMember(async ({ etcd, net }) => {
      expect(await etcd.leader("e")).toBeUndefined();
      const { signal } = new AbortController();
      const terms: Term[] = [];
      const work = async (term: Term) => {
        expect(terms.filter((earlier) => !earlier.signal.aborted)).toEqual([]);
        terms.push(term);
        await etcd.keyspace("").put("own", "", { session: term.session });
        await net.sleep(100);
        return [await etcd.leader("e"), term.token, await holds(etcd, term.held)];
      };
      const results = await Promise.all([etcd.lead("e", work, { value: "one", signal }), net.etcd().lead("e", work)]);
      expect(results).toEqual([
        [{ value: "one", token: 2 }, 2, true],
        [{ value: "", token: 3 }, 3, true],
      ]);
      await expect(etcd.lead("e", () => Promise.reject(new Error("own")))).rejects.toThrow("own");
      await expect(etcd.lead("e", () => Promise.reject(new SessionLostError("other")))).rejects.toThrow("other");
      expect([await keysOf(etcd), await leasesOf(etcd), listenersOf(signal)]).toEqual([[], [], 0]);
    }),
  );

  test.each([
    ["returns", () => "too late", []],
    ["throws the reason of its signal", (term: Term) => term.signal.throwIfAborted(), []],
    ["throws an AbortError", () => AbortSignal.abort().throwIfAborted(), []],
    ["throws its own error", () => Promise.reject(new TypeError("own")), ["TypeError"]],
  ])(
    "lead reports a loss and campaigns again if its work then %s",
    withMember(async ({ etcd, net }, _, onLoss, reported) => {
      const errors: string[] = [];
      const startsMs: number[] = [];
      net.time.random = () => 0;
      const work = async (term: Term) => {
        if (startsMs.push(net.nowMs) === 3) return "third";
        await etcd.client.leaseRevoke(term.session.leaseId);
        await untilAborted(term.signal);
        return await onLoss(term);
      };
      expect(await etcd.lead("e", work, { onError: ({ name }) => errors.push(name) })).toBe("third");
      expect(errors).toEqual([...reported, "SessionLostError", ...reported, "SessionLostError"]);
      // The lock is watched after 50 ms, and each campaign follows a pause of 50 ms.
      expect(startsMs.map((ms) => ms - (startsMs[0] ?? 0))).toEqual([0, 100, 200]);
    }),
  );

  test(
    "a second lead of one client waits for work that has lost its term and still runs",
    withMember(async ({ etcd, net }) => {
      const stop = new AbortController();
      const steps: string[] = [];
      const slow = async (term: Term) => {
        await etcd.client.leaseRevoke(term.session.leaseId);
        await net.sleep(500);
        steps.push("old work ends");
        stop.abort();
      };
      const first = etcd.lead("e", slow, { signal: stop.signal });
      await net.sleep(10);
      await Promise.all([first, etcd.lead("e", () => steps.push("new work starts"))]);
      expect(steps).toEqual(["old work ends", "new work starts"]);
    }),
  );

  test(
    "a candidate gives up with its signal or its timeout, and campaigns again if it loses its lease",
    withMember(async ({ etcd, net }) => {
      const stop = new AbortController();
      const leading = track(etcd.lead("e", (term) => untilAborted(term.signal), { signal: stop.signal }));
      await net.sleep(10);
      const [leaderLease] = await leasesOf(etcd);
      const never = () => expect.unreachable();
      const aborted = track(etcd.lead("e", never, { signal: stop.signal }));
      expect(await net.failure(etcd.lead("e", never, { timeoutMs: 100 }))).toMatchObject({
        error: { status: Status.deadlineExceeded },
        afterMs: 100,
      });
      const before = await leasesOf(etcd);
      const patient = track(etcd.lead("e", () => "elected", { ttlSeconds: 2 }));
      await net.sleep(10);
      for (const id of await leasesOf(etcd)) if (!before.includes(id)) await etcd.client.leaseRevoke(id);
      await net.sleep(1000);
      expect([before.length, before.includes(leaderLease ?? expect.unreachable()), patient.state]).toEqual([
        2,
        true,
        "pending",
      ]);
      stop.abort();
      await net.sleep(200);
      expect([leading, aborted, patient]).toEqual(
        [undefined, undefined, "elected"].map((value) => ({ state: "resolved", value })),
      );
    }),
  );

  test(
    "lead reports the first error of an outage, and throws a refusal",
    withMember(async ({ net }) => {
      const etcd = net.etcd({ timeoutMs: 100 });
      const errors: string[] = [];
      net.on("Lease/LeaseGrant", lost, 4);
      const startMs = net.nowMs;
      net.time.random = () => 0;
      expect(await etcd.lead("e", () => net.nowMs - startMs, { onError: ({ message }) => errors.push(message) })).toBe(
        50 + 100 + 200 + 400,
      );
      expect(errors).toEqual([lost.message]);
      net.on("KV/Txn", refusal("permissionDenied"));
      await expect(etcd.lead("e", () => 1)).rejects.toMatchObject({ code: "permissionDenied" });
    }),
  );

  test(
    "closing the client resigns after the work has stopped, and leaves the lease of work that does not stop",
    withMember(async ({ net }) => {
      const etcd = net.etcd({ timeoutMs: 1000 });
      const obedient = track(etcd.lead("a", (term) => untilAborted(term.signal).then(() => net.sleep(100))));
      const stubborn = track(etcd.lead("b", () => net.sleep(2000)));
      await net.sleep(10);
      const startMs = net.nowMs;
      await etcd.close();
      expect([net.nowMs - startMs, obedient.state, stubborn.state]).toEqual([1000, "resolved", "pending"]);
      expect(await keysOf(net.etcd())).toEqual([expect.stringMatching(/^b\//)]);
      await expect(etcd.lead("a", () => 1)).rejects.toThrow("the client is closed");
    }),
  );

  test(
    "an observer sees each leader of an Election and each of its values once, and no candidate",
    withMember(async ({ etcd: { client }, net }) => {
      const loop = collect(observeLeaders(client, "e"));
      const one = new Election(await Session.open(client), "e");
      const two = new Election(await Session.open(client), "e");
      expect(await findLeader(client, "e")).toBeUndefined();
      expect((await one.campaign("a"))?.revision).toBe(2);
      const second = track(two.campaign("b"));
      await net.sleep(200);
      const late = collect(observeLeaders(client, "e"));
      await net.sleep(10);
      await one.proclaim("a2");
      expect([utf8Decode((await findLeader(client, "e"))?.kv.key ?? expect.unreachable()), second.state]).toEqual([
        one.key,
        "pending",
      ]);
      await net.sleep(10);
      await two.resign();
      await expect(two.proclaim("b2")).rejects.toBeInstanceOf(SessionLostError);
      await one.resign();
      await net.sleep(10);
      await two.campaign("b3");
      await net.sleep(200);
      for (const { items } of [loop, late])
        expect(items.map(({ kv }) => utf8Decode(kv.value))).toEqual(["a", "a2", "b3"]);
    }),
  );

  test(
    "an observer reads again after a compaction without repeating a value, and throws a refusal",
    withMember(async ({ etcd, net }) => {
      const election = new Election(await Session.open(etcd.client), "e");
      await election.campaign("a");
      const loop = collect(observeLeaders(etcd.client, "e"));
      for (const value of [undefined, "a2"]) {
        await net.sleep(10);
        if (value !== undefined) await election.proclaim(value);
        await net.sleep(10);
        net.onStream = () => refusal("noLeader");
        net.openStreams[0]?.server.fail(lost.status, lost.message);
        await etcd.keyspace("").put("x", "");
        await etcd.maintenance.compact((await etcd.keyspace("").put("x", "")).revision);
        net.onStream = undefined;
        await net.sleep(1000);
      }
      expect([loop.items.map(({ kv }) => utf8Decode(kv.value)), loop.end.state]).toEqual([["a", "a2"], "pending"]);
      net.on("KV/Range", refusal("permissionDenied"), 1);
      await election.resign();
      await net.sleep(10);
      expect(loop.end.error).toMatchObject({ code: "permissionDenied" });
      net.onStream = () => refusal("permissionDenied");
      await expect(observeLeaders(etcd.client, "e").next()).rejects.toMatchObject({ code: "permissionDenied" });
    }),
  );

  test(
    "an Election that continues a lease takes over its key, and writes only a new value",
    withMember(async ({ etcd }) => {
      const { client } = etcd;
      const { leaseId } = await Session.open(client);
      for (const value of ["a", "a", "b"])
        await new Election(await Session.open(client, { leaseId }), "e").campaign(value);
      expect(await etcd.keyspace("e/").list().toArray()).toMatchObject([{ value: "b", version: 2, leaseId }]);
    }),
  );
});
