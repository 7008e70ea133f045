/** How a `Caller` refuses servers of another cluster, against scripted servers. */
import { encodeClusterStatusResponse, Status } from "@quorate/api";
import { describe, expect, test } from "vitest";
import { failureOf } from "./errors.ts";
import { call, empty, hostsOf, listen, method, path, serveCluster, timesOf, user } from "./testing/caller-steps.ts";
import {
  answer,
  hang,
  inNetwork,
  listenersOf,
  lost,
  refusal,
  type TestNetwork,
  track,
} from "./testing/test-network.ts";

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

  test.each([
    [3, "b"],
    [Infinity, "a"],
  ])(
    "if a restored cluster has the only endpoint, and the old member misses %d questions, the next call goes to %s",
    inNetwork(async (net, missed, host) => {
      serveCluster(net, "a b");
      const caller = guarded(net, { endpoints: ["a"], followMembers: true, timeoutMs: 20_000 });
      await call(caller);
      await net.sleep(1);
      let left = missed;
      net.on("Maintenance/Status", (one) => (one.host === "b" && left-- > 0 ? hang() : undefined));
      restart(net, "a", { id: 8, raftIndex: 1 });
      await call(caller);
      expect(hostsOf(net)).toBe(`a${host}`);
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
