/** Calls and logins of a `Caller`, against scripted servers. */
import {
  AuthMethods,
  encodeAuthenticateResponse,
  encodeClusterStatusResponse,
  newMemberHealth,
  newResponseHeader,
  Status,
} from "@quorate/api";
import { toMemberId } from "@quorate/base";
import { describe, expect, test, vi } from "vitest";
import { Caller } from "./caller.ts";
import type { CallerRequest } from "./calling/options.ts";
import { failureOf } from "./errors.ts";
import { within } from "./limits.ts";
import { Outage } from "./outage.ts";
import type { Repeat } from "./repeating.ts";
import { unlessAborted } from "./signals.ts";
import {
  call,
  empty,
  hostsOf,
  method,
  path,
  serveCluster,
  serveTokens,
  timesOf,
  user,
} from "./testing/caller-steps.ts";
import { failed } from "./testing/index.ts";
import { answer, hang, inNetwork, listenersOf, lost, refusal, refused, track } from "./testing/test-network.ts";
import { type Outcome, requireLeader } from "./transport.ts";

const noQuorum = { reason: "NO_QUORUM", explanation: "Start m2.", details: { missingNames: "m2" } } as const;
const send = (caller: Caller, repeat: Repeat = "read", request: CallerRequest = {}) =>
  new Promise((resolve, reject) => caller.send(path, empty, repeat, request, resolve, reject));

describe.each([
  ["call", call],
  ["send", send],
])("%s", (name, start) => {
  test(
    `${name} pauses longer after each round over all addresses, until its deadline`,
    inNetwork(async (net) => {
      net.time.random = () => 0;
      net.serve("a b", () => refused);
      const { error, afterMs } = await net.failure(start(net.caller({ timeoutMs: 1300 })));
      expect(timesOf(net)).toEqual([0, 25, 75, 175, 375, 775, 1175].flatMap((ms) => [ms, ms]));
      expect([afterMs, hostsOf(net)]).toEqual([1300, "ab".repeat(7)]);
      expect(error).toMatchObject({
        status: Status.deadlineExceeded,
        endpoint: "http://a:2379",
        explanation: "last error, from http://b:2379: connection refused",
      });
    }),
  );

  test(
    `${name} gives each attempt the time that is left, the metadata, and whether it reads`,
    inNetwork(async (net) => {
      net.serve("a b", () => answer(Uint8Array.of(7)));
      const caller = net.caller({ metadata: [["own", "1"]] });
      net.on(method, () => net.sleep(100).then(() => lost), 1);
      expect(await start(caller, "read", { metadata: [["more", "2"]], timeoutMs: 300 })).toEqual(Uint8Array.of(7));
      expect(await start(caller, "write")).toEqual(Uint8Array.of(7));
      const both = [
        ["own", "1"],
        ["more", "2"],
      ];
      expect(net.callsOf(method)).toMatchObject([
        { host: "a", timeoutMs: 300, isRead: true, metadata: both },
        { host: "b", timeoutMs: 200, isRead: true, metadata: both },
        { host: "b", timeoutMs: 5000, isRead: false, metadata: [["own", "1"]] },
      ]);
      net.on(method, lost, 1);
      await expect(start(caller, "write")).rejects.toMatchObject({ message: lost.message, endpoint: "http://b:2379" });
    }),
  );

  test(
    `${name} refuses a request above the size limit, without endpoints, with a fired signal, and after close`,
    inNetwork(async (net) => {
      net.serve("a");
      await start(net.caller({ requestBytesMax: 0 }));
      await expect(start(net.caller({ requestBytesMax: -1 }))).rejects.toMatchObject({
        status: Status.resourceExhausted,
      });
      await expect(start(net.caller({ endpoints: [] }))).rejects.toMatchObject({
        message: "no endpoints",
        status: Status.unavailable,
      });
      const caller = net.caller();
      await expect(start(caller, "read", { signal: AbortSignal.abort("why") })).rejects.toMatchObject({
        name: "AbortError",
        cause: "why",
      });
      await caller.close();
      await expect(start(caller)).rejects.toThrow("the client is closed");
      expect(net.calls).toHaveLength(1);
    }),
  );

  test(
    `${name} logs in first, and learns the members from an answer`,
    inNetwork(async (net) => {
      serveCluster(net, "a b");
      serveTokens(net);
      await start(net.caller({ user }));
      expect(net.callsOf(method)).toMatchObject([{ metadata: [["token", "t1"]] }]);
      const onMembers = vi.fn();
      await start(net.caller({ followMembers: true, onMembers }));
      await net.sleep(1);
      expect(onMembers.mock.calls).toEqual([[["http://a:2379", "http://b:2379"]]]);
    }),
  );

  test(
    `${name} for one member tries the given addresses in turn, and never a learnt one`,
    inNetwork(async (net) => {
      serveCluster(net, "a b c");
      const caller = net.caller({ endpoints: ["a", "b"], followMembers: true });
      await caller.findMembers();
      net.on(method, lost, 2);
      await start(caller, "read", { isForOneMember: true });
      await start(caller, "read", { isForOneMember: true });
      await start(caller);
      expect(hostsOf(net)).toBe("abaac");
    }),
  );

  test(
    `${name} moves a read away from a frozen member, with the time that is left`,
    inNetwork(async (net) => {
      net.serve("a b");
      await net.sleep(50);
      net.freeze("a");
      const caller = net.caller();
      const write = track(start(caller, "write"));
      await start(caller);
      expect(net.callsOf(method).slice(2)).toMatchObject([{ host: "b", atMs: 1050, timeoutMs: 4000 }]);
      await start(caller, "write");
      expect([hostsOf(net), write.state]).toEqual(["aabb", "pending"]);
    }),
  );
});

describe("errors of calls", () => {
  test.each<[string, Repeat, Outcome[], object]>([
    ["no leader", "read", [refusal("noLeader"), lost], { code: "noLeader" }],
    [
      "a deadline",
      "write",
      [refusal("noLeader")],
      { status: Status.deadlineExceeded, explanation: expect.stringContaining("no leader") },
    ],
    [
      "a deadline after a later refusal",
      "read",
      [refusal("noLeader"), refusal("timeout")],
      { status: Status.deadlineExceeded },
    ],
    [
      "the missing members",
      "read",
      [{ ...refusal("timeout"), ...noQuorum }, lost],
      { status: Status.deadlineExceeded, ...noQuorum },
    ],
    [
      "the server's explanation",
      "read",
      [lost, { ...failed(Status.deadlineExceeded, "late"), explanation: "own" }],
      { explanation: "own" },
    ],
  ])(
    "the error for a last attempt that times out tells %s for a %s",
    inNetwork(async (net, _, repeat, outcomes, expected) => {
      net.serve("a", hang);
      for (const outcome of outcomes) net.on(method, outcome, 1);
      await expect(call(net.caller(), repeat, { waitsForLeader: true, timeoutMs: 500 })).rejects.toMatchObject(
        expected,
      );
    }),
  );

  test(
    "an error keeps the failure as the server has sent it",
    inNetwork(async (net) => {
      const failure = { ...refusal("noSpace"), explanation: "Compact." };
      net.serve("a", () => failure);
      const { error } = await net.failure(call(net.caller()));
      expect([failureOf(error as Error), error]).toMatchObject([failure, { code: "noSpace", explanation: "Compact." }]);
    }),
  );

  test.each<[CallerRequest, Outcome[], number, object]>([
    [{ timeoutMs: Infinity }, [refused], 0, { message: refused.message }],
    [{ timeoutMs: Infinity }, [refusal("noLeader"), refused], 0, { code: "noLeader" }],
    [{ timeoutMs: Infinity, searchMs: 75 }, [refused], 75, { message: refused.message }],
    [{ timeoutMs: 500, searchMs: 76 }, [refusal("timeout")], 175, { code: "timeout" }],
    [{ timeoutMs: 500 }, [refusal("timeout")], 500, { status: Status.deadlineExceeded }],
    [{ timeoutMs: 500, metadata: [["x", "1"], requireLeader] }, [refusal("noLeader")], 0, { code: "noLeader" }],
    [
      {
        timeoutMs: 500,
        metadata: [
          ["hasleader", "false"],
          ["x", "true"],
        ],
      },
      [refusal("noLeader")],
      500,
      { code: "noLeader" },
    ],
  ])(
    "a read with %j that fails everywhere ends in time: %#",
    inNetwork(async (net, request, [first, second = first], afterMs, error) => {
      net.time.random = () => 0;
      await net.sleep(1000);
      net.serve("a b", ({ host }) => (host === "a" ? first : second) ?? lost);
      expect(await net.failure(call(net.caller(), "read", request))).toMatchObject({ error, afterMs });
      expect(hostsOf(net)).toMatch(/^ab/);
    }),
  );

  test(
    "a pause has jitter, and ends with the signal of its call or with the client",
    inNetwork(async (net) => {
      net.time.random = () => 0.5;
      net.serve("a", () => refused);
      const caller = net.caller();
      const controller = new AbortController();
      await caller.backOff(100, controller.signal);
      expect([net.nowMs, listenersOf(controller.signal), listenersOf(caller.closing)]).toEqual([75, 0, 0]);
      const aborted = track(call(caller, "read", { signal: controller.signal }));
      const closed = track(call(caller));
      await net.sleep(1);
      controller.abort();
      await net.sleep(1);
      await caller.close();
      await caller.pause(1000);
      await net.sleep(1);
      expect([aborted.error, closed.error]).toMatchObject([
        { name: "AbortError" },
        { message: "the client is closed" },
      ]);
      expect([net.nowMs, net.calls.length]).toEqual([78, 2]);
    }),
  );

  test(
    "the deadline of several steps tells why their calls have failed, unless a quorum has answered since",
    inNetwork(async (net) => {
      net.serve("a");
      const caller = net.caller();
      const explained = async (steps: () => Promise<unknown>) => {
        const { error } = await net.failure(
          within(caller, { timeoutMs: 500 }, (end) => unlessAborted(steps().then(hang, hang), end)),
        );
        return (error as { explanation?: string }).explanation;
      };
      net.on(method, { ...refusal("timeout"), ...noQuorum }, 1);
      expect(await explained(() => call(caller))).toBe("Start m2.");
      expect(await explained(() => call(caller))).toBeUndefined();
      net.on(method, { ...failed(Status.deadlineExceeded, "late"), explanation: "own" }, 1);
      net.on(method, hang, 1);
      expect(await explained(() => call(caller).catch(() => call(caller, "read", { timeoutMs: 10 })))).toBe("own");
      net.on(method, lost, 1);
      expect(await explained(() => call(caller, "read", { waitsForLeader: true }))).toBeUndefined();
    }),
  );

  test(
    "several steps pass on an error that their own end has not caused",
    inNetwork(async (net) => {
      const caller = net.caller();
      const other = () => unlessAborted(hang(), AbortSignal.abort("other"));
      await expect(within(caller, {}, other)).rejects.toMatchObject({ name: "AbortError", cause: "other" });
      const late = () => net.sleep(20).then(() => Promise.reject(new Error("own")));
      await expect(within(caller, { timeoutMs: 10 }, late)).rejects.toThrow("own");
      const steps = vi.fn();
      await expect(within(caller, { signal: AbortSignal.abort() }, steps)).rejects.toMatchObject({
        name: "AbortError",
      });
      await caller.close();
      await expect(within(caller, {}, steps)).rejects.toThrow("the client is closed");
      expect(steps).not.toHaveBeenCalled();
    }),
  );

  const voter = (id: number, state: string) => ({
    ...newMemberHealth(),
    id: toMemberId(BigInt(id)),
    name: `m${id}`,
    role: "voter",
    state,
  });
  const outage = {
    header: { ...newResponseHeader(), memberId: toMemberId(1n) },
    members: [voter(1, "healthy"), voter(2, "unreachable")],
  };

  test(
    "a call that members keep disconnecting names the missing members, from their status",
    inNetwork(async (net) => {
      net.serve("a", () => failed(Status.unavailable, "read ECONNRESET", true));
      net.on("Membership/Status", answer(encodeClusterStatusResponse(outage)));
      const client = net.client();
      await expect(client.put({}, { timeoutMs: 299 })).rejects.toMatchObject({ reason: undefined });
      expect(net.callsOf("Membership/Status")).toEqual([]);
      await expect(client.put({}, { timeoutMs: 1500 })).rejects.toMatchObject({
        reason: "NO_QUORUM",
        details: { missingNames: "m2" },
        explanation: expect.stringContaining("a:2379"),
      });
      expect(net.callsOf("Membership/Status")).toMatchObject([{ timeoutMs: 3000 }]);
    }),
  );

  test(
    "the reason of an outage is asked for once at a time, and kept for two seconds",
    inNetwork(async (net) => {
      const read = vi.fn(() => net.sleep(100).then(() => ({ ...outage, quorumDoubt: "" }) as never));
      const reasons = new Outage(read, () => net.nowMs);
      const seen = [];
      for (const ms of [0, 99, 2, 1998, 1, 101, 1999]) {
        await net.sleep(ms);
        if (ms === 1) read.mockRejectedValueOnce(new Error("down"));
        seen.push(`${reasons.explain("a")?.reason} ${read.mock.calls.length}`);
      }
      expect(seen).toEqual([
        "undefined 1",
        "undefined 1",
        "NO_QUORUM 1",
        "NO_QUORUM 1",
        "undefined 2",
        "undefined 2",
        "undefined 3",
      ]);
    }),
  );
});

describe("logins", () => {
  test.each(["invalidAuthToken", "authOldRevision", "userEmpty"] as const)(
    "after %s, a call logs in again without its token, within its own timeout",
    inNetwork(async (net, code) => {
      net.serve("a");
      net.on("Auth/Authenticate", () =>
        net.sleep(100).then(() => answer(encodeAuthenticateResponse({ token: `t${net.nowMs}` }))),
      );
      net.on(method, refusal(code), 1);
      await call(net.caller({ user, metadata: [["own", "1"]] }), "write", { timeoutMs: 1000 });
      expect(net.calls.map(({ timeoutMs, metadata }) => `${timeoutMs} ${metadata.flat().join()}`)).toEqual([
        "5000 own,1",
        "900 own,1,token,t100",
        "5000 own,1",
        "800 own,1,token,t200",
      ]);
    }),
  );

  test(
    "a call does not log in again after another refusal, or if another call has done so meanwhile",
    inNetwork(async (net) => {
      net.serve("a");
      serveTokens(net);
      const caller = net.caller({ user });
      net.on(method, refusal("permissionDenied"), 1);
      await expect(call(caller)).rejects.toMatchObject({ code: "permissionDenied" });
      net.on(method, () => caller.logIn().then(() => refusal("invalidAuthToken")), 1);
      await call(caller);
      expect(net.callsOf(method).map(({ metadata }) => metadata[0]?.[1])).toEqual(["t1", "t1", "t2"]);
    }),
  );

  test(
    "a call stops waiting for a login at its own limits, and otherwise gets the error of the login",
    inNetwork(async (net) => {
      net.serve("a", () => refusal("noLeader"));
      const caller = net.caller({ user, timeoutMs: 1000 });
      expect(await net.failure(call(caller, "read", { timeoutMs: 100 }))).toMatchObject({
        error: { status: Status.deadlineExceeded },
        afterMs: 100,
      });
      await expect(call(caller, "read", { signal: AbortSignal.abort() })).rejects.toMatchObject({ name: "AbortError" });
      await net.sleep(1000);
      await expect(call(caller)).rejects.toMatchObject({ code: "noLeader" });
      net.on("Auth/Authenticate", refusal("authFailed"));
      await expect(call(caller)).rejects.toMatchObject({ code: "authFailed" });
      expect(net.callsOf(method)).toEqual([]);
    }),
  );

  test(
    "a login that is passed on keeps its token, and that of a guarded client waits for a leader",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      await net.caller().call(AuthMethods.authenticate, empty, "read", { metadata: [["token", "other"]] });
      net.on("Auth/Authenticate", refusal("noLeader"), 2);
      serveTokens(net);
      await net.caller({ user, oneCluster: true }).logIn();
      expect(net.callsOf("Auth/Authenticate").map(({ metadata }) => metadata)).toEqual([
        [["token", "other"]],
        [requireLeader],
        [requireLeader],
        [requireLeader],
      ]);
    }),
  );
});
