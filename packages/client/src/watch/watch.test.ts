import { getEventListeners } from "node:events";
import {
  encodeAuthenticateResponse,
  encodeKeyValue,
  encodeWatchResponse,
  EventType,
  newKeyValue,
  Status,
} from "@quorate/api";
import { expect, test } from "vitest";
import { Client } from "../client.ts";
import { failed, fakeConnect } from "../testing/index.ts";
import { answer, collect, inNetwork, listenersOf, lost, refusal, track } from "../testing/test-network.ts";
import {
  fakeCluster,
  key,
  put,
  revisions,
  type ServedStream,
  serveWatches,
  settle,
  watching,
} from "../testing/watch-steps.ts";
import { CompactedError } from "./watch-stream.ts";

test("a watch delivers events in the order of the server, with decoded pairs", async () => {
  const { watch, served } = await watching(fakeCluster(["a:1"]), { key, prevKv: true });
  const deleted = encodeKeyValue({ ...newKeyValue(), key, modRevision: 12 });
  served.events(0, [put(11)], 11);
  served.events(0, [{ type: EventType.DELETE, kv: deleted, prevKv: put(11).kv }], 12);
  const first = await watch.next();
  expect(first.value?.events).toMatchObject([{ type: "put", kv: { modRevision: 11 }, prevKv: undefined }]);
  const second = await watch.next();
  expect(second.value?.events).toMatchObject([
    { type: "delete", kv: { modRevision: 12 }, prevKv: { modRevision: 11 } },
  ]);
  expect(second.value?.header.revision).toBe(12);
  expect(served.metadata).toEqual([["hasleader", "true"]]);
});

test("many watches share one stream, and it ends with the last watch", async () => {
  const one = fakeCluster(["a:1"]);
  const watches = Array.from({ length: 200 }, () => one.client.watch({ key }));
  for (let id = 0; id < 200; id++) {
    await settle();
    one.streams[0]?.created(id, 10);
  }
  await settle();
  expect(one.streams.length).toBe(1);
  const [served] = one.streams as [ServedStream];
  expect(served.creates.length).toBe(200);
  served.events(7, [put(11)], 11);
  expect(revisions(await (watches[7] as (typeof watches)[0]).next())).toEqual([11]);
  await watches[3]?.return?.();
  await settle();
  expect([served.cancels, served.cancelled]).toEqual([[3], false]);
  for (const watch of watches) await watch.return?.();
  expect(served.cancelled).toBe(true);
});

test("after a lost stream, a watch continues at the next endpoint, after the last received revision", async () => {
  const one = fakeCluster(["a:1", "b:1"]);
  const { watch, served } = await watching(one, { key, startRevision: 3 });
  served.events(0, [put(4), put(7)], 10);
  await settle();
  served.lose();
  await settle();
  const next = one.streams[1] as ServedStream;
  expect([next.endpoint, next.creates[0]?.startRevision]).toEqual(["b:1", 8]);
  next.created(0, 12);
  next.events(0, [put(8)], 12);
  expect(revisions(await watch.next())).toEqual([4, 7]);
  expect(revisions(await watch.next())).toEqual([8]);
});

test("a watch without events continues after the revision of its creation or of its last progress notification", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch, served } = await watching(one);
  served.lose();
  await settle();
  expect(one.streams[1]?.creates[0]?.startRevision).toBe(11);
  one.streams[1]?.created(0, 20);
  one.streams[1]?.send({ watchId: 0 }, 20);
  await settle();
  one.streams[1]?.lose();
  await settle();
  expect(one.streams[2]?.creates[0]?.startRevision).toBe(21);
  expect((await watch.next()).value).toMatchObject({ header: { revision: 20 }, events: [] });
});

test("when a watch continues at a member that lags, events are not repeated and progress does not go back", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch, served } = await watching(one, { key, startRevision: 5 });
  served.events(0, [put(8)], 8);
  await settle();
  served.lose();
  await settle();
  const next = one.streams[1] as ServedStream;
  next.created(0, 6);
  next.send({ watchId: 0 }, 6);
  next.events(0, [put(7), put(8), put(9)], 9);
  expect(revisions(await watch.next())).toEqual([8]);
  expect(revisions(await watch.next())).toEqual([9]);
});

test("a watch asks for fragments only after a response was too large, and fails if a fragment is also too large", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch, served } = await watching(one, { key, startRevision: 1 });
  const tooLarge = "grpc: received message larger than max (20 vs. 10)";
  expect(served.creates[0]?.fragment).toBe(false);
  served.lose(tooLarge, 8);
  await settle();
  expect(one.streams[1].creates).toMatchObject([{ startRevision: 1, fragment: true }]);
  one.streams[1].lose(tooLarge, 8);
  await expect(watch.next()).rejects.toThrow(tooLarge);
});

test("fragments of a response are joined, and a revision stays complete if the stream is lost between two fragments", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch, served } = await watching(one, { key, startRevision: 1, fragment: true });
  expect(served.creates[0]?.fragment).toBe(true);
  served.events(0, [put(1), put(2), put(2)], 9, true);
  served.events(0, [put(2), put(3)], 9, true);
  await settle();
  served.lose();
  await settle();
  const next = one.streams[1] as ServedStream;
  expect(next.creates[0]?.startRevision).toBe(3);
  next.created(0, 9);
  next.events(0, [put(3)], 9, true);
  next.events(0, [put(3)], 9);
  expect(revisions(await watch.next())).toEqual([1]);
  expect(revisions(await watch.next())).toEqual([2, 2, 2]);
  expect(revisions(await watch.next())).toEqual([3, 3]);
});

test("the watch of a slow reader is cancelled at the server, and continues without a gap when everything is read", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch: slow, served } = await watching(one);
  const quick = one.client.watch({ key });
  await settle();
  served.created(1, 10);
  const size = 300_000;
  for (let revision = 11; revision <= 20; revision++) served.events(0, [put(revision, size)], revision);
  served.events(1, [put(11)], 11);
  expect(revisions(await quick.next())).toEqual([11]);
  expect(served.cancels).toEqual([0]);
  for (const revision of [11, 12, 13, 14]) expect(revisions(await slow.next())).toEqual([revision]);
  await settle();
  expect(served.creates.at(-1)?.startRevision).toBe(15);
  served.created(2, 20);
  served.events(2, [put(15)], 20);
  expect(revisions(await slow.next())).toEqual([15]);
  expect(one.streams.length).toBe(1);
});

test("no event is repeated if the stream is lost while the watch of a slow reader is cancelled", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch, served } = await watching(one);
  for (let revision = 11; revision <= 14; revision++) served.events(0, [put(revision, 400_000)], revision);
  await settle();
  served.lose();
  await settle();
  expect(one.streams.length).toBe(1);
  for (const revision of [11, 12, 13]) expect(revisions(await watch.next())).toEqual([revision]);
  await settle();
  expect(one.streams[1]?.creates.map((create) => create.startRevision)).toEqual([14]);
});

test("a client pauses between streams that end soon after they have created the watch", async () => {
  const one = fakeCluster(["a:1", "b:1"]);
  const { served } = await watching(one);
  served.lose();
  for (let i = 0; i < 5; i++) {
    await settle();
    one.streams.at(-1)?.created(0, 10);
    one.streams.at(-1)?.lose();
  }
  await settle();
  expect(one.streams).toHaveLength(7);
  expect(one.pauses).toEqual([25, 50, 100]);
});

test("a watch of compacted history fails with the compact revision", async () => {
  const { watch, served } = await watching(fakeCluster(["a:1"]), { key, startRevision: 2 });
  served.send({ watchId: 0, canceled: true, compactRevision: 9 }, 0);
  const error = await watch.next().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(CompactedError);
  expect(error).toMatchObject({ code: "compacted", compactRevision: 9 });
  expect(await watch.next()).toEqual({ done: true, value: undefined });
});

test("a failed watch delivers the events it has received before its error", async () => {
  const { watch, served } = await watching(fakeCluster(["a:1"]), { key, startRevision: 2 });
  served.events(0, [put(2)], 2);
  served.events(0, [put(3)], 3);
  served.send({ watchId: 0, canceled: true, compactRevision: 9 }, 0);
  await settle();
  expect(revisions(await watch.next())).toEqual([2]);
  expect(revisions(await watch.next())).toEqual([3]);
  await expect(watch.next()).rejects.toBeInstanceOf(CompactedError);
  expect((await watch.next()).done).toBe(true);
});

test("a refused watch throws the server's reason, and other watches continue", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch, served } = await watching(one);
  const refused = async (cancelReason: string): Promise<unknown> => {
    const other = one.client.watch({ key });
    await settle();
    served.send({ created: true, canceled: true, watchId: -1, cancelReason }, 10);
    return other.next().catch((thrown: unknown) => thrown);
  };
  const denied = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  expect(await refused(denied)).toMatchObject({ name: "KvError", code: "permissionDenied" });
  expect(await refused("mvcc: watcher range is empty")).toMatchObject({ message: "mvcc: watcher range is empty" });
  served.events(0, [put(11)], 11);
  expect(revisions(await watch.next())).toEqual([11]);
});

test("a watch waits for a leader, at most until its leader timeout", async () => {
  const one = fakeCluster(["a:1", "b:1"], (_endpoint, count) =>
    count <= 10 ? failed(14, "etcdserver: no leader") : undefined,
  );
  const patient = one.client.watch({ key }, { leaderTimeoutMs: 5000 });
  const strict = one.client.watch({ key }, { leaderTimeoutMs: 100 });
  await expect(strict.next()).rejects.toMatchObject({ code: "noLeader" });
  await settle();
  expect(one.pauses).toEqual([25, 50, 100, 200, 400]);
  one.streams[0]?.created(0, 10);
  one.streams[0]?.events(0, [put(11)], 11);
  expect(revisions(await patient.next())).toEqual([11]);
});

test("a watch fails if the server refuses its token", async () => {
  const one = fakeCluster(["a:1", "b:1"], () => failed(16, "etcdserver: invalid auth token"));
  await expect(one.client.watch({ key }).next()).rejects.toMatchObject({ code: "invalidAuthToken" });
});

test("a watch skips learners, and fails if all endpoints are learners", async () => {
  const learner = failed(9, "etcdserver: rpc not supported for learner");
  const one = fakeCluster(["a:1", "b:1"], (endpoint) => (endpoint === "a:1" ? learner : undefined));
  const watch = one.client.watch({ key });
  await settle();
  expect(one.streams.map(({ endpoint }) => endpoint)).toEqual(["b:1"]);
  await watch.return?.();
  const other = fakeCluster(["a:1", "b:1"], () => learner);
  await expect(other.client.watch({ key }).next()).rejects.toMatchObject({ code: "notSupportedForLearner" });
});

test("an aborted watch rejects, is cancelled at the server, and removes its listener from the signal", async () => {
  const one = fakeCluster(["a:1"]);
  const controller = new AbortController();
  const other = one.client.watch({ key });
  await settle();
  one.streams[0]?.created(0, 10);
  const watch = one.client.watch({ key }, { signal: controller.signal });
  const next = watch.next();
  await settle();
  controller.abort();
  await expect(next).rejects.toMatchObject({ name: "AbortError" });
  expect(getEventListeners(controller.signal, "abort")).toEqual([]);
  // The server creates the watch before it learns of the cancellation.
  one.streams[0]?.created(1, 10);
  await settle();
  expect(one.streams[0]?.cancels).toEqual([1]);
  await other.return?.();
});

test("closing the client ends the loops over its watches", async () => {
  const one = fakeCluster(["a:1"]);
  const { watch, served } = await watching(one);
  const loop = (async () => {
    for await (const batch of watch) expect(batch).toBeUndefined();
    return "ended";
  })();
  await one.client.close();
  expect(await loop).toBe("ended");
  expect(served.cancelled).toBe(true);
  expect(() => one.client.watch({ key })).toThrow("the client is closed");
});

test.each([
  ["message", Uint8Array.of(0x0a, 0x7f)],
  [
    "pair",
    encodeWatchResponse({ events: [{ type: EventType.PUT, kv: Uint8Array.of(0x0a, 0x7f), prevKv: undefined }] }),
  ],
])("a malformed %s ends the watches with an error", async (_what, malformed) => {
  const connect = fakeConnect({
    stream: (stream) => {
      stream.write(encodeWatchResponse({ created: true }));
      stream.write(malformed);
    },
  });
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect, timeoutMs: 5000 });
  await expect(client.watch({ key }).next()).rejects.toMatchObject({ name: "ClientError", status: Status.internal });
});

test("a malformed message ends a snapshot with an error", async () => {
  const connect = fakeConnect({ stream: (stream) => void stream.write(Uint8Array.of(0x0a, 0x7f)) });
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect, timeoutMs: 5000 });
  await expect(client.snapshot().next()).rejects.toMatchObject({ name: "ClientError", status: Status.internal });
});

test("a watch with joinsBatches joins unread events, but not across a progress notification", async () => {
  const { watch, served } = await watching(fakeCluster(["a:1"]), { key }, { joinsBatches: true });
  served.events(0, [put(11)], 11);
  served.events(0, [put(12), put(13)], 13);
  served.events(0, [], 20);
  served.events(0, [put(21)], 21);
  served.events(0, [put(22)], 22);
  await settle();
  const batches = [await watch.next(), await watch.next(), await watch.next()];
  expect(batches.map(revisions)).toEqual([[11, 12, 13], [], [21, 22]]);
  expect(batches.map(({ value }) => value?.header.revision)).toEqual([13, 20, 22]);
});

test(
  "the leader timeout of a watch starts again with each outage",
  inNetwork(async (net) => {
    const streams = serveWatches(net);
    const loop = collect(net.client().watch({ key }, { leaderTimeoutMs: 775 }));
    const outage = async (ms: number): Promise<string> => {
      await net.sleep(5000);
      net.onStream = () => refusal("noLeader");
      streams.at(-1)?.lose("etcdserver: no leader");
      await net.sleep(ms);
      net.onStream = undefined;
      return loop.end.state;
    };
    expect([await outage(774), await outage(774), await outage(776)]).toEqual(["pending", "pending", "rejected"]);
    expect(loop.end.error).toMatchObject({ code: "noLeader" });
  }),
);

test(
  "a lost connection does not count for the leader timeout of a watch",
  inNetwork(async (net) => {
    serveWatches(net);
    net.onStream = () => lost;
    const loop = collect(net.client().watch({ key }, { leaderTimeoutMs: 0 }));
    await net.sleep(1000);
    expect(loop.end.state).toBe("pending");
    net.onStream = () => refusal("noLeader");
    await net.sleep(400);
    expect(loop.end.error).toMatchObject({ code: "noLeader" });
  }),
);

test.each([
  ["has served for 1,000 ms", 1000, false, 25],
  ["has served for 999 ms", 999, false, 100],
  ["has created no watch", 1000, true, 100],
])(
  "after two losses and a stream that %s, the next pause is short or long",
  inNetwork(async (net, _, ms, isManual, pauseMs) => {
    const streams = serveWatches(net, { isManual });
    net.onStream = () => (net.streams.length < 2 ? lost : undefined);
    const client = net.client();
    client.watch({ key });
    await net.sleep(75 + ms);
    streams[0]?.lose();
    await net.sleep(1);
    client.watch({ key });
    await net.sleep(400);
    expect(net.streams.map(({ atMs }) => atMs)).toEqual([0, 25, 75, 75 + ms + pauseMs]);
  }),
);

test(
  "a watch goes on while only some of its endpoints are learners",
  inNetwork(async (net) => {
    serveWatches(net, { hosts: "a b" });
    net.onStream = ({ endpoint }) =>
      endpoint.includes("//a") ? refusal("notSupportedForLearner") : refusal("noLeader");
    const loop = collect(net.client().watch({ key }));
    await net.sleep(100);
    expect([loop.end.state, net.streams.length]).toEqual(["pending", 6]);
  }),
);

test(
  "at most 64 create requests wait for their response, and a watch that ends before its turn is not created",
  inNetwork(async (net) => {
    const streams = serveWatches(net, { isManual: true });
    const client = net.client();
    const watches = Array.from({ length: 66 }, (_, at) => client.watch({ key, startRevision: at }));
    await watches[64]?.return?.();
    await net.sleep(1);
    expect(streams[0]?.creates).toHaveLength(64);
    expect(streams[0]?.creates[0]).toMatchObject({ prevKv: false, progressNotify: false, filters: [] });
    streams[0]?.created(0, 10);
    await net.sleep(1);
    expect([streams[0]?.creates.at(-1)?.startRevision, streams[0]?.cancels]).toEqual([65, []]);
  }),
);

test(
  "a watch that ends after a lost stream does not cancel the watch that has its old ID",
  inNetwork(async (net) => {
    const streams = serveWatches(net, { isManual: true });
    const client = net.client();
    const first = client.watch({ key });
    const second = client.watch({ key });
    streams[0]?.created(1, 10);
    streams[0]?.created(0, 10);
    streams[0]?.lose();
    await net.sleep(100);
    streams[1]?.created(0, 10);
    await net.sleep(1);
    await second.return?.();
    streams[1]?.events(0, [put(11)], 11);
    expect([revisions(await first.next()), streams[1]?.cancels]).toEqual([[11], []]);
  }),
);

test.each([
  ["", { code: "futureRev" }],
  ["rpc error: code = ResourceExhausted desc = too many", { status: Status.resourceExhausted, message: "too many" }],
  ["rpc error: code = Strange desc = other", { status: Status.failedPrecondition, message: "other" }],
  ["plain", { status: Status.failedPrecondition, message: "plain" }],
])(
  "a watch that the server cancels with the reason %j throws its error once",
  inNetwork(async (net, cancelReason, error) => {
    const streams = serveWatches(net);
    const watch = net.client().watch({ key });
    const first = track(watch.next());
    const second = track(watch.next());
    await net.sleep(1);
    streams[0]?.send({ watchId: 0, canceled: true, cancelReason }, 10);
    await net.sleep(1);
    expect([first, second]).toMatchObject([{ error }, { value: { done: true } }]);
  }),
);

test(
  "a watch waits for its login, and an expired token moves all watches to a new stream",
  inNetwork(async (net) => {
    const streams = serveWatches(net, { isManual: true });
    let tokens = 0;
    net.on("Auth/Authenticate", refusal("timeout"), 4);
    net.on("Auth/Authenticate", () => answer(encodeAuthenticateResponse({ token: `t${++tokens}` })));
    const client = net.client({ user: { name: "u", password: "p" }, timeoutMs: 100 });
    const refuse = async (cancelReason: string): Promise<void> => {
      await net.sleep(1);
      streams.at(-1)?.send({ created: true, canceled: true, cancelReason }, 10);
      await net.sleep(500);
    };
    const loops = [collect(client.watch({ key }))];
    await net.sleep(500);
    streams[0]?.created(0, 10);
    loops.push(collect(client.watch({ key })));
    await refuse("etcdserver: permission denied");
    loops.push(collect(client.watch({ key })));
    await refuse("etcdserver: invalid auth token");
    expect(streams.map(({ metadata, creates, cancelled }) => [metadata[0]?.[1], creates.length, cancelled])).toEqual([
      ["t1", 3, true],
      ["t2", 2, false],
    ]);
    // A new token that is refused too will not get better.
    await refuse("etcdserver: invalid auth token");
    await refuse("etcdserver: invalid auth token");
    expect(loops.map(({ end }) => end.error)).toMatchObject([
      { code: "invalidAuthToken" },
      { code: "permissionDenied" },
      { code: "invalidAuthToken" },
    ]);
  }),
);

test.each(["etcdserver: invalid auth token", "etcdserver: permission denied"])(
  "watches that follow each other share one login, and log in once more after %s",
  inNetwork(async (net, cancelReason) => {
    const streams = serveWatches(net, { isManual: true });
    let tokens = 0;
    net.on("Auth/Authenticate", () => answer(encodeAuthenticateResponse({ token: `t${++tokens}` })));
    const client = net.client({ user: { name: "u", password: "p" } });
    for (const _ of [1, 2]) {
      const watch = client.watch({ key });
      await net.sleep(10);
      await watch.return?.();
    }
    const { end } = collect(client.watch({ key }));
    for (const _ of [1, 2]) {
      await net.sleep(100);
      streams.at(-1)?.send({ created: true, canceled: true, cancelReason }, 10);
    }
    await net.sleep(100);
    expect(streams.map(({ metadata }) => metadata[0]?.[1])).toEqual(["t1", "t1", "t1", "t2"]);
    expect(end.error).toMatchObject({ message: cancelReason });
  }),
);

test(
  "a watch fails if its login is refused, or if the server refuses a token that the client cannot renew",
  inNetwork(async (net) => {
    const streams = serveWatches(net, { isManual: true });
    net.on("Auth/Authenticate", refusal("authFailed"));
    const client = net.client({ user: { name: "u", password: "p" } });
    for (const _ of [1, 2]) await expect(client.watch({ key }).next()).rejects.toMatchObject({ code: "authFailed" });
    const anonymous = net.client();
    anonymous.watch({ key });
    const second = anonymous.watch({ key });
    streams[0]?.created(0, 10);
    streams[0]?.send({ created: true, canceled: true, cancelReason: "etcdserver: invalid auth token" }, 10);
    await expect(second.next()).rejects.toMatchObject({ code: "invalidAuthToken" });
  }),
);

test(
  "a watch announces its start once for each stream, even if a slow reader has paused it",
  inNetwork(async (net) => {
    const streams = serveWatches(net);
    const watch = net.client().watch({ key }, { announcesStarts: true, joinsBatches: true });
    for (const first of [11, 21]) {
      await net.sleep(1);
      const id = (streams[0]?.creates.length ?? 0) - 1;
      for (const revision of [first, first + 1, first + 2]) streams[0]?.events(id, [put(revision, 600_000)], revision);
      await net.sleep(1);
      if (first === 11) expect((await watch.next()).value).toMatchObject({ isStart: true, events: [] });
      expect([streams[0]?.creates.length, streams[0]?.cancels.at(-1)]).toEqual([id + 1, id]);
      expect(revisions(await watch.next())).toEqual([first, first + 1]);
    }
    await net.sleep(1);
    streams[0]?.events(2, [put(30)], 30);
    streams[0]?.events(2, [put(31)], 31);
    streams[0]?.lose();
    await net.sleep(100);
    expect([revisions(await watch.next()), (await watch.next()).value?.isStart]).toEqual([[30, 31], true]);
  }),
);

test(
  "unread progress notifications count towards the memory of a watch",
  inNetwork(async (net) => {
    const streams = serveWatches(net);
    const client = net.client();
    const watch = client.watch({ key });
    client.watch({ key: Buffer.from("other"), startRevision: 99_999 });
    await net.sleep(1);
    const cancelsAfter = async (count: number): Promise<unknown> => {
      for (let i = 0; i < count; i++) streams[0]?.send({ watchId: -1 }, 10);
      await net.sleep(1);
      return streams[0]?.cancels;
    };
    expect(await cancelsAfter(4096)).toEqual([]);
    await watch.next();
    expect(await cancelsAfter(1)).toEqual([]);
    expect(await cancelsAfter(1)).toEqual([0]);
  }),
);

test.each(["abort", "return"])(
  "%s drops the unread batches of a watch",
  inNetwork(async (net, how) => {
    const streams = serveWatches(net);
    const client = net.client();
    const controller = new AbortController();
    const watch = client.watch({ key }, { signal: controller.signal });
    await net.sleep(1);
    streams[0]?.events(0, [put(11)], 11);
    if (how === "return") streams[0]?.send({ watchId: 0, canceled: true, compactRevision: 20 }, 20);
    await net.sleep(1);
    if (how === "return") expect(await watch.return?.()).toEqual({ done: true, value: undefined });
    expect(listenersOf(controller.signal)).toBe(how === "return" ? 0 : 1);
    controller.abort("why");
    if (how === "abort") await expect(watch.next()).rejects.toMatchObject({ name: "AbortError", cause: "why" });
    expect((await watch.next()).done).toBe(true);
    expect(() => client.watch({ key }, { signal: controller.signal })).toThrow("aborted");
  }),
);

test(
  "a paused watch that has failed is not created again when its reader catches up",
  inNetwork(async (net) => {
    const streams = serveWatches(net);
    const watch = net.client().watch({ key });
    await net.sleep(1);
    streams[0]?.events(0, [put(11, 1_100_000)], 11);
    await net.sleep(1);
    net.streams[0]?.server.fail(Status.permissionDenied, "no");
    await net.sleep(500);
    const loop = collect(watch);
    await net.sleep(500);
    expect([loop.items.length, loop.end.state, streams.length]).toEqual([1, "rejected", 1]);
  }),
);
