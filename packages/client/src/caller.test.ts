/** Calls and streams of a `Caller`, against scripted servers. */
import {
  AuthMethods,
  encodeAuthenticateResponse,
  encodeClusterStatusResponse,
  encodeMemberListResponse,
  encodeStatusResponse,
  encodeTxnResponse,
  newMember,
  newMemberHealth,
  newResponseHeader,
  ProtoError,
  Status,
} from "@quorate/api";
import { toClusterId, toMemberId } from "@quorate/base";
import { describe, expect, test, vi } from "vitest";
import { Caller } from "./caller.ts";
import type { CallerRequest } from "./calling/options.ts";
import { UnaryTransport } from "./custom-connect.ts";
import { failureOf } from "./errors.ts";
import { within } from "./limits.ts";
import { Outage } from "./outage.ts";
import type { Repeat } from "./repeating.ts";
import { unlessAborted } from "./signals.ts";
import { failed } from "./testing/index.ts";
import {
  answer,
  collect,
  hang,
  inNetwork,
  listenersOf,
  lost,
  refusal,
  refused,
  type TestNetwork,
  track,
} from "./testing/test-network.ts";
import { type Connect, type Outcome, requireLeader } from "./transport.ts";

const path = "/test.T/Do";
const method = "T/Do";
const empty = new Uint8Array(0);
const user = { name: "u", password: "p" };
const noQuorum = { reason: "NO_QUORUM", explanation: "Start m2.", details: { missingNames: "m2" } } as const;
const call = (caller: Caller, repeat: Repeat = "read", request?: CallerRequest) =>
  caller.call(path, empty, repeat, request);
const send = (caller: Caller, repeat: Repeat = "read", request: CallerRequest = {}) =>
  new Promise((resolve, reject) => caller.send(path, empty, repeat, request, resolve, reject));
const hostsOf = (net: TestNetwork, name = method) =>
  net
    .callsOf(name)
    .map(({ host }) => host)
    .join("");
const timesOf = (net: TestNetwork, name = method) => net.callsOf(name).map(({ atMs }) => atMs);

function serveTokens(net: TestNetwork) {
  let tokens = 0;
  net.on("Auth/Authenticate", () => answer(encodeAuthenticateResponse({ token: `t${++tokens}` })));
}

/** Starts servers of one cluster. All of them list the addresses in `urls`, which the test may change. */
function serveCluster(net: TestNetwork, hosts: string, { id = 7, raftIndex = 100 } = {}) {
  const header = { ...newResponseHeader(), clusterId: toClusterId(BigInt(id)), revision: 10 };
  const urls = hosts.split(" ").map((host) => `http://${host}:2379`);
  net.serve(hosts, ({ method: name }) => {
    const members = urls.map((url) => ({ ...newMember(), clientUrls: [url] }));
    if (name === "Cluster/MemberList") return answer(encodeMemberListResponse({ header, members }));
    return answer(name === "KV/Txn" ? encodeTxnResponse({ header }) : encodeStatusResponse({ header, raftIndex }));
  });
  return urls;
}

function listen() {
  return { message: vi.fn(), drained: vi.fn(), ended: vi.fn() };
}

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

describe("streams", () => {
  test.each<[string, Outcome, boolean, string]>([
    ["a lost connection", lost, true, "ab"],
    ["a refusal", refusal("permissionDenied"), false, "aa"],
    ["an end without an error", answer(), true, "ab"],
  ])(
    "after %s, a stream tells whether it may be resumed, and the next one goes to that member",
    inNetwork(async (net, _, end, isResumable, hosts) => {
      net.serve("a b");
      const caller = net.caller();
      const listener = listen();
      caller.stream(path, listener);
      if (end.ok) net.streams[0]?.server.end();
      else net.streams[0]?.server.fail(end.status, end.message);
      await net.sleep(1);
      const message = end.ok ? "the server ended the stream" : end.message;
      expect(listener.ended.mock.calls).toMatchObject([[{ message }, isResumable]]);
      caller.stream(path, listener).cancel();
      expect([net.streams.map(({ host }) => host).join(""), listener.ended.mock.calls.length]).toEqual([hosts, 1]);
    }),
  );

  test(
    "a stream passes on messages, backpressure and its end in both directions",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      const listener = { ...listen(), completed: vi.fn() };
      const stream = net.caller({ metadata: [["own", "1"]], followMembers: true }).stream(path, listener);
      const { server } = net.streams[0] ?? expect.unreachable();
      const onHalfClose = vi.fn();
      server.onHalfClose(onHalfClose);
      expect([server.metadata, stream.write(empty), stream.write(new Uint8Array(70_000))]).toEqual([
        [["own", "1"], requireLeader],
        true,
        false,
      ]);
      stream.end();
      stream.pause();
      server.write(Uint8Array.of(7));
      server.end();
      await net.sleep(1);
      expect([listener.drained, onHalfClose, listener.message].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
      stream.resume();
      await net.sleep(1);
      expect([listener.message, listener.completed, listener.ended].map(({ mock }) => mock.calls)).toEqual([
        [[Uint8Array.of(7)]],
        [[]],
        [],
      ]);
      expect(hostsOf(net, "Cluster/MemberList")).toBe("a");
    }),
  );

  test(
    "a stream asks its own member without requiring a leader, and abandon moves the client on",
    inNetwork(async (net) => {
      net.serve("a b", () => answer(Uint8Array.of(7)));
      const caller = net.caller();
      const stream = caller.stream(path, listen(), [requireLeader, ["token", "t"]]);
      net.on(method, lost, 1);
      expect([await stream.ask(path, empty), await stream.ask(path, empty)]).toEqual([undefined, Uint8Array.of(7)]);
      expect(net.calls[1]).toMatchObject({ metadata: [["token", "t"]], timeoutMs: 2000 });
      stream.abandon();
      await call(caller);
      expect([hostsOf(net), net.openStreams]).toEqual(["aab", []]);
      expect(() => net.caller({ endpoints: [] }).stream(path, listen())).toThrow("no endpoints");
      await caller.close();
      expect(() => caller.stream(path, listen())).toThrow("the client is closed");
    }),
  );

  test("a listener gets nothing after cancel, and only a malformed message ends its stream", () => {
    const inner = vi.fn((_path, _metadata, _listener) => ({
      write: () => true,
      end() {},
      cancel: vi.fn(),
      pause() {},
      resume() {},
    }));
    const caller = new Caller({
      endpoints: ["a"],
      followMembers: false,
      connect: () => ({ unary() {}, stream: inner, close: async () => {} }),
    });
    const listener = listen();
    caller.stream(path, listener);
    const server = inner.mock.calls[0]?.[2];
    listener.message.mockImplementationOnce(() => expect.unreachable("a bug"));
    expect(() => server.message(empty)).toThrow("a bug");
    listener.message.mockImplementationOnce(() => {
      throw new ProtoError("cut off");
    });
    server.message(empty);
    server.message(empty);
    server.drained();
    server.ended(lost);
    expect(listener.ended.mock.calls).toMatchObject([
      [{ status: Status.internal, message: expect.stringMatching(/unmarshal.*cut off/) }, false],
    ]);
    expect(
      [listener.message, listener.drained, inner.mock.results[0]?.value.cancel].map(({ mock }) => mock.calls.length),
    ).toEqual([2, 0, 1]);
  });

  test(
    "a slow loop over a server's stream holds back the server, and gets each message before the error",
    inNetwork(async (net) => {
      net.serve("a");
      serveTokens(net);
      const { signal } = new AbortController();
      const parts = net.client({ user }).rangeStream({}, { signal });
      const first = parts.next();
      await net.sleep(1);
      const { server, requests, client } = net.streams[0] ?? expect.unreachable();
      expect([server.metadata, requests.length]).toEqual([[["token", "t1"]], 1]);
      const pause = vi.spyOn(client, "pause");
      server.write(empty);
      expect((await first).value).toMatchObject({ kvs: [] });
      for (let count = 1; count <= 40; count++) {
        server.write(empty);
        await net.sleep(1);
        expect(pause).toHaveBeenCalledTimes(count < 32 ? 0 : 1);
      }
      server.fail(lost.status, lost.message);
      const rest = collect(parts);
      await net.sleep(1);
      expect([rest.items.length, rest.end.error, listenersOf(signal)]).toMatchObject([
        40,
        { message: lost.message },
        0,
      ]);
    }),
  );

  test.each([
    ["runs", undefined, { name: "AbortError", cause: "why" }],
    ["has ended well", answer(), { name: "AbortError" }],
    ["has failed", lost, { message: lost.message }],
  ])(
    "an aborted loop over a server's stream that %s drops the unread messages, and throws",
    inNetwork(async (net, _, end, error) => {
      net.serve("a");
      const client = net.client();
      const controller = new AbortController();
      const parts = client.snapshot({ signal: controller.signal });
      const first = parts.next();
      const { server } = net.streams[0] ?? expect.unreachable();
      server.write(empty);
      await first;
      server.write(empty);
      if (end?.ok === true) server.end();
      else if (end !== undefined) server.fail(end.status, end.message);
      await net.sleep(1);
      controller.abort("why");
      await expect(parts.next()).rejects.toMatchObject(error);
      await expect(client.snapshot({ signal: controller.signal }).next()).rejects.toMatchObject({ name: "AbortError" });
      expect(net.streams).toMatchObject([{ isOver: true }]);
    }),
  );

  test(
    "leaving a loop over a server's stream cancels it, after the client has ended its side",
    inNetwork(async (net) => {
      net.servers.set("a", { unary: hang, stream: (stream) => stream.onHalfClose(() => stream.write(empty)) });
      for await (const _ of net.client().snapshot()) break;
      expect(net.streams).toMatchObject([{ isOver: true }]);
    }),
  );
});

describe("connections", () => {
  test("a transport of the older form ends an aborted call once, although its answer arrives later", () => {
    const unary = vi.fn();
    const done = vi.fn();
    const controller = new AbortController();
    const transport = new UnaryTransport({ unary, close: async () => undefined });
    transport.unary(path, empty, { metadata: [], timeoutMs: 1, signal: controller.signal }, done);
    controller.abort();
    unary.mock.calls[0]?.[3](answer());
    expect(done.mock.calls).toMatchObject([[{ status: Status.canceled }]]);
  });

  test(
    "a connection gets the limits of the client, and TLS options only if its endpoint uses TLS",
    inNetwork(async (net) => {
      const limits = { dialTimeoutMs: 1, keepaliveTimeMs: 2, keepaliveTimeoutMs: 3, responseBytesMax: 4 };
      const tls = { serverName: "n" };
      const once = { timeoutMs: Infinity };
      await net.failure(call(net.caller({ endpoints: ["a", "http://b"], tls, ...limits }), "read", once));
      await net.failure(call(net.caller({ endpoints: ["c", "https://d"] }), "read", once));
      const usual = { dialTimeoutMs: 2000, dialMsMax: 8000, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 6000 };
      expect(net.dials.map((dial) => [dial.tls, dial.limits])).toEqual([
        [tls, limits],
        [undefined, limits],
        [undefined, usual],
        [{}, usual],
      ]);
    }),
  );

  test(
    "after a member has ended an idle connection, the next call goes to another one",
    inNetwork(async (net) => {
      net.serve("a b c");
      const caller = net.caller();
      await call(caller);
      net.stop("a");
      await call(caller);
      net.stop("a");
      await call(caller);
      expect(hostsOf(net)).toBe("abb");
    }),
  );

  test.each(["returns", "throws"])(
    "a connect of the older form that %s for an object gets the dial timeout as a number, and signals",
    inNetwork(async (net, kind) => {
      serveCluster(net, "a b c");
      const seen: unknown[] = [];
      const connect: Connect = (endpoint, tls, dialTimeoutMs) => {
        seen.push(`${typeof dialTimeoutMs} ${Number(dialTimeoutMs)}`);
        if (kind === "throws" && typeof dialTimeoutMs !== "number") throw new TypeError("not a number");
        const inner = net.connect(endpoint, tls, dialTimeoutMs, undefined);
        return {
          unary: (to, message, options, done) => inner.unary(to, message, { ...options, signal: undefined }, done),
          close: () => inner.close(),
        };
      };
      const caller = new Caller({ endpoints: ["a", "b"], connect, dialTimeoutMs: 70 });
      const controller = new AbortController();
      net.on(method, lost, 1);
      await call(caller, "read", { signal: controller.signal });
      await net.sleep(1);
      expect([seen, net.calls.length, listenersOf(controller.signal)]).toEqual([
        ["object 70", "number 70", "number 70"],
        2,
        0,
      ]);
      net.on(method, hang, 1);
      const aborted = call(caller, "read", { signal: controller.signal });
      controller.abort();
      expect(await net.failure(aborted)).toMatchObject({ error: { name: "AbortError" }, afterMs: 0 });
      await caller.close();
      const following = net.caller({ endpoints: ["a"], connect, followMembers: true });
      await following.findMembers();
      expect(following.endpoints).toHaveLength(3);
    }),
  );

  test.each([3, 4])(
    "a connect with %i parameters and streams is called once for each endpoint, and its error ends the call",
    inNetwork(async (net, length) => {
      net.serve("a", () => refused);
      const connect = vi
        .fn(net.connect)
        .mockImplementation((endpoint, ...rest) =>
          endpoint.host === "a" ? net.connect(endpoint, ...rest) : expect.unreachable("no route"),
        );
      Object.defineProperty(connect, "length", { value: length });
      await expect(call(net.caller({ endpoints: ["a", "b"], connect }))).rejects.toThrow("no route");
      expect(connect.mock.calls.map(([{ host }, , limits]) => `${host} ${typeof limits}`)).toEqual([
        "a object",
        "b object",
      ]);
    }),
  );
});

describe("following the members", () => {
  const following = (net: TestNetwork, more = {}) => net.caller({ endpoints: ["a"], followMembers: true, ...more });

  test(
    "the member list is read every two seconds during calls, every ten without, and only its changes are reported",
    inNetwork(async (net) => {
      const urls = serveCluster(net, "b a");
      const onMembers = vi.fn();
      const caller = following(net, { onMembers });
      for (const ms of [0, 1999, 1, 1000]) {
        await net.sleep(ms);
        await call(caller);
      }
      urls.reverse().push("unix:path", "not a URL", "https://secure:1");
      await net.sleep(8000);
      urls.push("http://c:1");
      await net.sleep(10_000);
      expect(timesOf(net, "Cluster/MemberList")).toEqual([0, 2000, 10_000, 20_000]);
      expect(onMembers.mock.calls.flat()).toEqual([
        ["http://a:2379", "http://b:2379"],
        ["http://a:2379", "http://b:2379", "http://c:1"],
      ]);
    }),
  );

  test(
    "a slow member list is not asked for twice, and one search serves all who wait",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      net.on("Cluster/MemberList", hang, 1);
      const caller = following(net);
      await call(caller);
      await net.sleep(1);
      await Promise.all([caller.findMembers(), caller.findMembers()]);
      expect(timesOf(net, "Cluster/MemberList")).toEqual([0, 1]);
      await caller.close();
      await caller.findMembers();
      expect(net.calls.every(({ signal, method: name }) => name === method || signal?.aborted)).toBe(true);
    }),
  );

  test(
    "a removed member's address is closed and left, and the current one stays in use",
    inNetwork(async (net) => {
      const urls = serveCluster(net, "a b c d");
      const caller = following(net);
      await caller.findMembers();
      expect(caller.endpoints).toEqual(["a", "http://b:2379", "http://c:2379", "http://d:2379"]);
      net.on(method, lost, 2);
      await call(caller);
      for (const removed of ["b", "c"]) {
        await net.sleep(1);
        urls.splice(0, urls.length, ...urls.filter((url) => !url.includes(`/${removed}`) && !url.includes("/a")));
        await caller.findMembers();
        await call(caller);
      }
      expect([hostsOf(net), caller.endpoints]).toEqual(["abcca", ["a", "http://d:2379"]]);
      expect(net.dials.map(({ isClosed }) => isClosed)).toEqual([false, true, true, false]);
    }),
  );

  test(
    "the list of a proxy, of another program, or of another cluster at a learnt address is ignored",
    inNetwork(async (net) => {
      serveCluster(net, "proxy x", { id: 0 });
      net.serve("junk", () => answer(Uint8Array.of(0x0a, 0x7f)));
      serveCluster(net, "a b");
      const onMembers = vi.fn();
      const caller = following(net, { endpoints: ["proxy", "junk", "a"], onMembers });
      await caller.findMembers();
      expect(hostsOf(net, "Cluster/MemberList")).toBe("proxyjunka");
      serveCluster(net, "b y", { id: 8 });
      net.stop("a");
      await caller.findMembers();
      expect([caller.endpoints.at(-1), onMembers.mock.calls.length]).toEqual(["http://b:2379", 1]);
    }),
  );

  test(
    "a learnt address that cannot be dialled is skipped until it answers for the cluster",
    inNetwork(async (net) => {
      serveCluster(net, "a b");
      const caller = following(net);
      await caller.findMembers();
      const usable = async () => {
        await net.sleep(1);
        await caller.findMembers();
        return caller.addresses.map(({ host }) => host).join("");
      };
      net.on(method, lost, 2);
      await call(caller);
      expect(await usable()).toBe("ab");
      net.servers.delete("b");
      net.on(method, refused, 1);
      await call(caller);
      expect(await usable()).toBe("a");
      serveCluster(net, "b", { id: 8 });
      net.on(method, lost, 1);
      await call(caller);
      expect([await usable(), hostsOf(net)]).toEqual(["a", "abaabaaa"]);
      serveCluster(net, "a b");
      expect(await usable()).toBe("ab");
      await call(caller);
      expect(hostsOf(net).at(-1)).toBe("a");
    }),
  );

  test(
    "searches after lost connections become rarer, until the members change or stay calm",
    inNetwork(async (net) => {
      const urls = serveCluster(net, "a");
      const caller = following(net);
      await caller.findMembers();
      for (let round = 0; round < 10; round++) {
        if (round === 7) await net.sleep(20_001);
        if (round === 8) urls.push(...serveCluster(net, "b"));
        const before = net.callsOf("Cluster/MemberList").length;
        net.dials[0]?.onLost?.();
        net.dials[0]?.onLost?.();
        while (net.callsOf("Cluster/MemberList").length === before) await net.sleep(70);
      }
      const times = timesOf(net, "Cluster/MemberList");
      const pauses = times.slice(1).map((ms, at) => ms - (times[at] ?? 0));
      expect(pauses).toEqual([0, 400, 800, 1600, 3200, 6400, 10_000, expect.closeTo(20_050, -2), 400, 200]);
      net.dials[0]?.onLost?.();
      await caller.close();
      expect(net.time.timers.size).toBe(0);
      const other = following(net);
      await other.findMembers();
      await other.close();
      net.dials.at(-1)?.onLost?.();
      expect(net.time.timers.size).toBe(0);
    }),
  );
});

describe("silent members", () => {
  const probesOf = (net: TestNetwork) => net.callsOf("Maintenance/Status").map(({ host, atMs }) => `${host}${atMs}`);

  test(
    "a member is probed 400 ms after a request, and every two seconds under a quiet stream",
    inNetwork(async (net) => {
      net.serve("a b");
      const caller = net.caller();
      const stream = caller.stream(path, { ...listen(), leavesSilentMember: true });
      await net.sleep(4500);
      stream.write(empty);
      await net.sleep(200);
      stream.write(empty);
      await net.sleep(1200);
      net.streams[0]?.server.write(empty);
      await net.sleep(2000);
      expect(probesOf(net)).toEqual(["a400", "a2400", "a4400", "a4800", "a7800"]);
      stream.cancel();
      await net.sleep(200);
      expect(net.time.timers.size).toBe(0);
      caller.stream(path, { ...listen(), leavesSilentMember: true });
      expect(net.time.timers.size).toBe(1);
      net.streams[1]?.server.end();
      await net.sleep(3000);
      expect([net.time.timers.size, probesOf(net).length]).toEqual([0, 6]);
    }),
  );

  test(
    "a stream of renewals leaves a frozen member after a second",
    inNetwork(async (net) => {
      net.serve("a b");
      net.freeze("a");
      const listener = listen();
      net.caller().stream("/etcdserverpb.Lease/LeaseKeepAlive", { ...listener, leavesSilentMember: true });
      await net.sleep(1001);
      expect(listener.ended.mock.calls).toMatchObject([[{ message: "the member does not answer" }, true]]);
    }),
  );

  test(
    "only a stream that asks for it leaves a frozen member, two seconds after the probe",
    inNetwork(async (net) => {
      net.serve("a b");
      net.freeze("a");
      const caller = net.caller();
      const moving = listen();
      const staying = listen();
      caller.stream(path, { ...moving, leavesSilentMember: true });
      const stream = caller.stream(path, staying);
      await net.sleep(2399);
      expect(moving.ended).not.toHaveBeenCalled();
      await net.sleep(2);
      expect(moving.ended.mock.calls).toMatchObject([[{ message: "the member does not answer" }, true]]);
      expect([staying.ended.mock.calls, net.openStreams.length, probesOf(net)]).toEqual([
        [],
        1,
        ["a400", "b800", "b2000"],
      ]);
      stream.cancel();
    }),
  );

  test.each<[string, Outcome | undefined, string]>([
    ["refuses it for lack of a user", refusal("userEmpty"), "ab"],
    ["is a learner", refusal("notSupportedForLearner"), "ac"],
    ["is down", refused, "ac"],
    ["reports a deadline", failed(Status.deadlineExceeded, "late"), "ac"],
    ["reports a cancellation", failed(Status.canceled, "stopping"), "ac"],
  ])(
    "a read that leaves a frozen member chooses well if the next one gets a probe and %s",
    inNetwork(async (net, _, outcome, hosts) => {
      net.serve("a b c");
      net.freeze("a");
      net.on("Maintenance/Status", ({ host }) => (host === "b" ? outcome : undefined));
      await call(net.caller());
      expect(hostsOf(net)).toBe(hosts);
    }),
  );

  test(
    "a moved read takes the first response, but only the failure of the member that it has moved to",
    inNetwork(async (net) => {
      net.serve("a b", ({ host }) => net.sleep(500).then(() => answer(Buffer.from(host))));
      net.on("Maintenance/Status", answer());
      for (const [outcome, winner] of [
        [undefined, "a"],
        [refusal("permissionDenied"), "b"],
      ] as const) {
        net.freeze("a");
        const read = call(net.caller());
        await net.sleep(1100);
        net.on(method, outcome ?? answer(Buffer.from("a")), 1);
        net.start("a");
        expect(String(await read)).toBe(winner);
        await net.sleep(1000);
      }
    }),
  );

  test(
    "a silent member is skipped after a failure of another one, until it answers again",
    inNetwork(async (net) => {
      net.serve("a b c");
      net.freeze("a");
      const caller = net.caller();
      await call(caller);
      net.on(method, ({ host }) => (host === "a" ? undefined : lost), 2);
      await call(caller);
      net.start("a");
      await net.sleep(1);
      net.on(method, lost, 2);
      await call(caller);
      expect(hostsOf(net)).toBe("ab" + "bcb" + "bca");
    }),
  );

  test(
    "a client with one frozen address searches for other members every two seconds",
    inNetwork(async (net) => {
      serveCluster(net, "a b");
      const caller = net.caller({ endpoints: ["a"], followMembers: true, timeoutMs: 20_000 });
      await call(caller);
      await net.sleep(1);
      net.freeze("a");
      net.stop("b");
      const read = call(caller);
      await net.sleep(3000);
      net.start("b");
      await read;
      expect(net.callsOf(method).at(-1)?.host).toBe("b");
      expect(net.nowMs).toBeLessThan(6000);
    }),
  );
});

describe("the guard of the cluster", () => {
  const guarded = (net: TestNetwork, more = {}) => net.caller({ oneCluster: true, timeoutMs: 3000, ...more });
  const restart = (net: TestNetwork, hosts: string, facts: Parameters<typeof serveCluster>[2]) => {
    serveCluster(net, hosts, facts);
    for (const host of hosts.split(" ")) {
      net.stop(host);
      net.start(host);
    }
  };

  test.each([
    ["7", "a", 0],
    ["8 7 7", "b", 0],
    ["7 7 frozen", "a", 0],
    ["7 8", "a", 0],
    ["8 7 frozen", "a", 1000],
    ["8 7 7 frozen", "b", 1000],
    ["9 8 7 7 down", "c", 0],
    ["down 8 7", "b", 0],
    ["0 7 7", "a", 0],
  ])(
    "with endpoints of the clusters %j, a client uses %s after %i ms",
    inNetwork(async (net, ids, host, afterMs) => {
      const endpoints = ids.split(" ").map((id, at) => {
        const name = "abcde".charAt(at);
        if (id === "frozen") net.freeze(name);
        else if (id !== "down") serveCluster(net, name, { id: Number(id) });
        return name;
      });
      const caller = guarded(net, { endpoints });
      // No call of the first member must move while the client waits for the votes.
      await call(caller, "write");
      expect([hostsOf(net), net.nowMs, listenersOf(caller.closing) <= 1]).toEqual([host, afterMs, true]);
    }),
  );

  test(
    "proxies have no vote for the cluster of a client",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      serveCluster(net, "p q", { id: 0 });
      await call(guarded(net));
      expect(hostsOf(net)).toBe("a");
    }),
  );

  test(
    "a server of another cluster gets no call, no stream and no password",
    inNetwork(async (net) => {
      serveCluster(net, "a", { id: 0xb });
      const caller = guarded(net, { oneCluster: 0xan, user, timeoutMs: 100 });
      const text = "http://a:2379 belongs to cluster b, but this client to a";
      await expect(call(caller)).rejects.toMatchObject({ explanation: expect.stringContaining(text) });
      const listener = listen();
      caller.stream(path, listener);
      await net.sleep(1);
      expect(listener.ended.mock.calls).toMatchObject([[{ message: text }, true]]);
      expect([new Set(net.calls.map((one) => one.method)), net.streams]).toEqual([new Set(["Maintenance/Status"]), []]);
    }),
  );

  test(
    "a connection is checked once for all calls, and again after it was lost",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      net.on("Maintenance/Status", (one) => net.sleep(100).then(one.forward));
      const caller = guarded(net);
      const { signal } = new AbortController();
      await Promise.all([call(caller, "read", { signal }), call(caller)]);
      await call(caller);
      caller.stream(path, listen()).cancel();
      expect([timesOf(net, "Maintenance/Status"), net.streams.length, listenersOf(signal)]).toEqual([[0], 1, 0]);
      expect(net.callsOf(method).map(({ timeoutMs }) => timeoutMs)).toEqual([2900, 2900, 3000]);
      net.dials[0]?.onLost?.();
      const write = call(caller, "write");
      await net.sleep(50);
      // Another server may answer the next connection.
      net.dials[0]?.onLost?.();
      await write;
      expect(net.callsOf("Maintenance/Status")).toHaveLength(3);
    }),
  );

  test(
    "a call or a stream that waits for the check ends at its own limits, and is never sent",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      net.freeze("a");
      const caller = guarded(net);
      const controller = new AbortController();
      const aborted = track(call(caller, "write", { signal: controller.signal }));
      caller.stream(path, listen()).cancel();
      const { error, afterMs } = await net.failure(call(caller, "write", { timeoutMs: 100 }));
      expect([failureOf(error as Error), afterMs]).toMatchObject([
        { status: Status.deadlineExceeded, unsent: true },
        100,
      ]);
      controller.abort();
      await net.sleep(1);
      expect(aborted.error).toMatchObject({ name: "AbortError" });
      net.start("a");
      await net.sleep(1);
      expect([net.callsOf(method), net.streams]).toEqual([[], []]);
    }),
  );

  test(
    "a stream that waits for the check sends its steps in order afterwards",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      const seen: unknown[] = [];
      net.onStream = (server) => {
        server.onMessage(([byte]) => seen.push(byte));
        server.onHalfClose(() => seen.push("end"));
        server.write(empty);
        return "held";
      };
      const listener = listen();
      const stream = guarded(net).stream(path, listener);
      expect([stream.write(Uint8Array.of(1)), stream.write(Uint8Array.of(2))]).toEqual([true, true]);
      stream.pause();
      await net.sleep(1);
      expect(stream.write(new Uint8Array(70_000))).toBe(false);
      stream.end();
      await net.sleep(1);
      expect([seen, listener.message.mock.calls.length]).toEqual([[1, 2, 0, "end"], 0]);
      stream.resume();
      await net.sleep(1);
      stream.cancel();
      expect([listener.message.mock.calls.length, net.openStreams]).toEqual([1, []]);
    }),
  );

  test.each<[string, Parameters<TestNetwork["on"]>[1], string | undefined]>([
    ["needs a user", refusal("userEmpty"), undefined],
    ["needs a permission", refusal("permissionDenied"), undefined],
    ["is not answered", hang, "the member does not answer"],
    ["fails", lost, lost.message],
    ["is malformed", answer(Uint8Array.of(0x0a, 0x7f)), "the server does not speak etcd's API"],
  ])(
    "the check of a connection whose status %s decides on its calls",
    inNetwork(async (net, _, status, problem) => {
      serveCluster(net, "a");
      net.on("Maintenance/Status", status);
      const write = call(guarded(net, { oneCluster: 7n }), "write", { timeoutMs: Infinity });
      if (problem === undefined) await write;
      else await expect(write).rejects.toThrow(problem);
      expect(hostsOf(net)).toBe(problem === undefined ? "a" : "");
      await expect(call(guarded(net, { oneCluster: 8n }), "write", { timeoutMs: Infinity })).rejects.toThrow(
        problem ?? "belongs to cluster 7",
      );
    }),
  );

  test(
    "the status of a member that is not ready can be read, but not that of another cluster",
    inNetwork(async (net) => {
      serveCluster(net, "a");
      net.on("Membership/Status", answer(encodeClusterStatusResponse({ hasQuorum: true })));
      const client = net.client({ oneCluster: 8n, timeoutMs: 100 });
      await expect(client.clusterStatus()).rejects.toMatchObject({
        explanation: expect.stringContaining("belongs to cluster 7"),
      });
      net.on("Maintenance/Status", lost);
      expect((await client.clusterStatus()).hasQuorum).toBe(true);
      expect(net.dials.map(({ limits }) => limits.isForStatus)).toEqual([true, true]);
    }),
  );

  // The revision is 10. A cluster that has started empty has at least 13 entries then.
  test.each<[string, string, number, object, number | undefined]>([
    ["a restored cluster at all addresses", "a b c", 12, {}, undefined],
    ["a cluster that has started empty", "a b c", 13, {}, Status.failedPrecondition],
    ["a restored cluster, if its ID is fixed", "a b c", 12, { oneCluster: 7n }, Status.unavailable],
    ["a restored cluster, while an old member runs", "a b", 12, {}, undefined],
    ["a restored cluster, while a learnt member runs", "a b", 12, { endpoints: ["a"], followMembers: true }, undefined],
  ])(
    "a client decides whether it changes to %s",
    inNetwork(async (net, _, hosts, raftIndex, options, status) => {
      serveCluster(net, "a b c");
      const caller = guarded(net, options);
      await call(caller);
      await net.sleep(1);
      restart(net, hosts, { id: 8, raftIndex });
      await net.sleep(1);
      // The lost connections have moved the client on. This brings it back to the first one.
      net.on(method, ({ host }) => (host === "a" ? undefined : lost), 1);
      if (hosts === "a b") {
        await call(caller);
        return expect(hostsOf(net)).toMatch(/^ac+$/);
      }
      if (status === undefined) return expect(await call(caller)).toBeDefined();
      for (const round of [1, 2])
        await expect(call(caller, "read", { timeoutMs: Infinity }), String(round)).rejects.toThrow(
          "belongs to cluster 8",
        );
      const listener = listen();
      caller.stream(path, listener);
      await net.sleep(1);
      expect(listener.ended.mock.calls).toMatchObject([[{ status }, status === Status.unavailable]]);
    }),
  );

  test(
    "a client does not change to a restored cluster at a minority of its endpoints, or at ones that it has never used",
    inNetwork(async (net) => {
      for (const [gone, restored] of [
        ["b c", "a"],
        ["a", "b c"],
      ] as const) {
        restart(net, "a b c", {});
        const caller = guarded(net);
        await call(caller);
        restart(net, restored, { id: 8, raftIndex: 1 });
        for (const host of gone.split(" ")) net.stop(host);
        await expect(call(caller, "read", { timeoutMs: 100 })).rejects.toMatchObject({
          status: Status.deadlineExceeded,
        });
      }
    }),
  );
});
