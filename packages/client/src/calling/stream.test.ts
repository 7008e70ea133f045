/** Streams of a `Caller`, against scripted servers. */
import { ProtoError, Status } from "@quorate/api";
import { describe, expect, test, vi } from "vitest";
import { Caller } from "../caller.ts";
import {
  call,
  empty,
  hostsOf,
  listen,
  method,
  path,
  serveCluster,
  serveTokens,
  user,
} from "../testing/caller-steps.ts";
import { answer, collect, hang, inNetwork, listenersOf, lost, refusal } from "../testing/test-network.ts";
import { type Outcome, requireLeader } from "../transport.ts";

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
