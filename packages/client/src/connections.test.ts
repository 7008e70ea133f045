/** How a `Caller` connects, follows the list of members and leaves silent members, against scripted servers. */
import { Status } from "@quorate/api";
import { describe, expect, test, vi } from "vitest";
import { call, empty, hostsOf, listen, method, path, serveCluster, timesOf } from "./testing/caller-steps.ts";
import { failed } from "./testing/index.ts";
import { answer, hang, inNetwork, lost, refusal, refused, type TestNetwork } from "./testing/test-network.ts";
import type { Outcome } from "./transport.ts";

describe("connections", () => {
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

  test(
    "a custom connect is called once for each endpoint, and its error ends the call",
    inNetwork(async (net) => {
      net.serve("a", () => refused);
      const connect = vi
        .fn(net.connect)
        .mockImplementation((endpoint, ...rest) =>
          endpoint.host === "a" ? net.connect(endpoint, ...rest) : expect.unreachable("no route"),
        );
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
