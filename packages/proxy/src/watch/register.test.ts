import {
  decodeKeyValue,
  decodeWatchResponse,
  encodeWatchRequest,
  EventType,
  KvError,
  KVMethods,
  MaintenanceMethods,
  newWatchCreateRequest,
  Status,
  type WatchCreateRequest,
  WatchMethods,
  type WatchResponse,
} from "@quorate/api";
import { utf8Encode as bytes } from "@quorate/base";
import { failed } from "@quorate/client/testing";
import { poolWith } from "@quorate/base/testing";
import { expect, test, vi } from "vitest";
import { ClusterLeaderMonitor } from "../leader-monitor.ts";
import {
  type ProxiedCall,
  headerAt,
  keyOfPair,
  type MemberStream,
  pairOf,
  ProxyWorld,
  type ProxyWorldOptions,
} from "../testing/world.ts";
import { Broadcasts } from "./broadcasts.ts";
import { registerProxyWatch } from "./register.ts";
import { UserWatches } from "./user-watches.ts";

/** A watch of the proxy at a member. */
interface MemberWatch {
  readonly stream: MemberStream;
  readonly watchId: number;
  readonly request: { key: string; rangeEnd: string; startRevision: number; prevKv: boolean; progressNotify: boolean };
  isCancelled: boolean;
}

const put = (revision: number, key = "k", value = "") => ({ kv: pairOf(key, value, revision) });
const deletion = (revision: number, key = "k") => ({ type: EventType.DELETE, kv: pairOf(key, "", revision) });

function textOf({ watchId, created, canceled, cancelReason, compactRevision, events, header }: WatchResponse): string {
  if (created && canceled) return `${watchId} refused: ${cancelReason}`;
  if (created) return `${watchId} created at ${header?.revision}`;
  if (compactRevision > 0 && canceled) return `${watchId} compacted to ${compactRevision} at ${header?.revision}`;
  if (canceled) return `${watchId} cancelled at ${header?.revision}${cancelReason && `: ${cancelReason}`}`;
  if (events.length === 0) return `${watchId} progress ${header?.revision}`;
  const texts = events.map(({ type, kv, prevKv }) => {
    const revision = kv && decodeKeyValue(kv).modRevision;
    return `${type === EventType.DELETE ? "-" : "+"}${keyOfPair(kv)}@${revision}${prevKv ? `<${keyOfPair(prevKv)}` : ""}`;
  });
  return `${watchId} ${texts.join(" ")}`;
}

/** Takes the responses that a client has received since the last time. */
const taken = (client: ProxiedCall): string[] =>
  client.answers.splice(0).map((one) => textOf(decodeWatchResponse(one)));

/** A proxy in front of a cluster at revision 10, which creates all watches. The test sends their events. */
class Watching extends ProxyWorld {
  revision = 10;
  readonly watches: MemberWatch[] = [];
  progressRequests = 0;

  constructor(options?: ProxyWorldOptions) {
    super(options);
    registerProxyWatch(this.routes, this.context, new ClusterLeaderMonitor(this.context));
    this.members.handlers[KVMethods.range] = (call) => call.answer({ header: headerAt(this.revision) });
    this.members.handlers[MaintenanceMethods.status] = (call) => call.answer({ version: "3.6.0" });
    this.members.onStream = (stream) => {
      let checks = 0;
      stream.onRequest = (message) => {
        const { createRequest, cancelRequest } = message as {
          createRequest?: MemberWatch["request"];
          cancelRequest?: MemberWatch;
        };
        // The checks of future starts have a stream of their own, and this cluster accepts them.
        if (createRequest?.progressNotify === false)
          return stream.send({ header: headerAt(this.revision), watchId: checks++, created: true });
        if (checks > 0) return;
        if (createRequest !== undefined) {
          const watchId = this.watches.length;
          this.watches.push({ stream, watchId, request: createRequest, isCancelled: false });
          stream.send({ header: headerAt(this.revision), watchId, created: true });
        } else if (cancelRequest === undefined) this.progressRequests += 1;
        else (this.watches[cancelRequest.watchId] as MemberWatch).isCancelled = true;
      };
    };
  }

  /** The watches that are open at the cluster. */
  get live(): number[] {
    return this.watches.filter((one) => !one.isCancelled && !one.stream.isCancelled).map(({ watchId }) => watchId);
  }

  get starts(): number[] {
    return this.watches.map(({ request }) => request.startRevision);
  }

  client(metadata = {}): ProxiedCall {
    return this.open(WatchMethods.watch, { metadata });
  }

  async request(client: ProxiedCall, request: object): Promise<void> {
    client.send(encodeWatchRequest(request));
    await this.clock.settle();
  }

  create(client: ProxiedCall, more: Partial<WatchCreateRequest> = {}): Promise<void> {
    return this.request(client, { createRequest: { ...newWatchCreateRequest(), key: bytes("k"), ...more } });
  }

  /** Opens a stream with these watches, and drops the responses that confirm them. */
  async watching(...requests: Partial<WatchCreateRequest>[]): Promise<ProxiedCall> {
    const client = this.client();
    for (const request of requests) await this.create(client, request);
    taken(client);
    return client;
  }

  /** Sends a response for a watch at the cluster. Without events, it is a progress notification. */
  async send(watchId: number, response: object = {}): Promise<void> {
    this.watches[watchId]?.stream.send({ header: headerAt(this.revision), watchId, ...response });
    await this.clock.settle();
  }

  /** Tells whether the proxy still asks the cluster for progress. */
  async asksForProgress(): Promise<boolean> {
    const before = this.progressRequests;
    await this.clock.advance(100);
    return this.progressRequests > before;
  }
}

test("watchers of one range share a watch at the cluster, which ends with the last of them", async () => {
  const world = new Watching();
  const clients = [await world.watching({}), await world.watching({}), await world.watching({})];
  expect(world.watches).toMatchObject([
    { request: { key: "k", startRevision: 11, prevKv: false, progressNotify: true } },
  ]);
  expect(await world.asksForProgress()).toBe(false);
  await world.send(0);
  await world.send(0, { events: [put(11), deletion(12)] });
  expect(clients.map(taken)).toEqual(clients.map(() => ["0 +k@11 -k@12"]));
  expect(world.context.metrics).toMatchObject({ watchersShared: 2, eventsShared: 2 });
  for (const client of clients.slice(0, 2)) await world.request(client, { cancelRequest: { watchId: 0 } });
  await world.send(0, { events: [put(13)] });
  expect(clients.map(taken)).toEqual([["0 cancelled at 10"], ["0 cancelled at 10"], ["0 +k@13"]]);
  clients[2]?.cancel();
  await world.clock.settle();
  expect([world.live, world.context.metrics]).toMatchObject([[], { watchersShared: 0, eventsShared: 2 }]);
  world.revision = 13;
  await world.watching({});
  expect([world.live, world.starts]).toEqual([[1], [11, 14]]);
});

test("ranges whose key and end together have the same bytes share no watch at the cluster", async () => {
  const world = new Watching();
  await world.watching(
    { key: bytes("ab") },
    { key: bytes("a"), rangeEnd: bytes("b") },
    { key: bytes("a"), rangeEnd: bytes("c") },
    { key: bytes("ac") },
  );
  expect(world.live).toHaveLength(4);
});

test("users share watches at the cluster only with their own streams, and each watch has its user's token", async () => {
  const world = new Watching();
  for (const token of ["a", "b", "a"]) await world.create(world.client({ token }));
  expect(world.watches.map(({ stream }) => stream.raw.metadata.find(([name]) => name === "token")?.[1])).toEqual([
    "a",
    "b",
  ]);
});

test("a watcher whose permission the cluster does not tell joins no shared watch, and its client can try again", async () => {
  const world = new Watching();
  await world.create(world.client({ token: "t" }));
  world.members.handlers[KVMethods.range] = (call) =>
    call.request.serializable ? call.fail(Status.unknown, "broken") : call.answer({ header: headerAt(10) });
  const client = world.client({ token: "t" });
  await world.create(client);
  await world.send(0, { events: [put(11)] });
  expect([taken(client), client.failure?.status]).toEqual([[], Status.unavailable]);
});

test("a proxy forgets a user when the last stream has ended, even if an end is reported twice", () => {
  const world = new Watching();
  const users = new UserWatches(world.context);
  const open = () => users.open(world.client({ token: "t" }).atProxy);
  const first = open();
  const second = open();
  first.release();
  first.release();
  const third = open();
  expect(third.broadcasts).toBe(second.broadcasts);
  second.release();
  third.release();
  const fresh = open();
  expect(fresh.broadcasts).not.toBe(first.broadcasts);
  first.release();
  expect(open().broadcasts).toBe(fresh.broadcasts);
});

test("the end of a client's stream releases its user", async () => {
  const world = new Watching();
  const add = vi.spyOn(Broadcasts.prototype, "add");
  (await world.watching({})).cancel();
  await world.watching({});
  expect(new Set(add.mock.contexts).size).toBe(2);
  add.mockRestore();
});

test("watchers that share a watch each get the events and previous pairs that they asked for, without the namespace", async () => {
  const world = new Watching({ namespace: "app/" });
  const forms = [
    { prevKv: true },
    {},
    { filters: [0] },
    { filters: [1] },
    { filters: [0], prevKv: true },
    { filters: [1], prevKv: true },
    { filters: [0, 1] },
    { startRevision: 12 },
    { startRevision: 13 },
  ];
  const client = await world.watching(...forms);
  expect(world.watches).toMatchObject([{ request: { key: "app/k", prevKv: true } }]);
  world.revision = 12;
  await world.send(0, { events: [put(11, "app/k"), { ...deletion(12, "app/k"), prevKv: pairOf("app/k") }] });
  expect(decodeWatchResponse(client.answer).header?.revision).toBe(12);
  expect(taken(client)).toEqual([
    "0 +k@11 -k@12<k",
    "1 +k@11 -k@12",
    "2 -k@12",
    "3 +k@11",
    "4 -k@12<k",
    "5 +k@11",
    "7 -k@12",
  ]);
});

test("a watcher that wants previous pairs gets a watch of its own, which the others join when both are equally far", async () => {
  const world = new Watching();
  const client = await world.watching({}, {}, { prevKv: true });
  expect([world.live, await world.asksForProgress()]).toEqual([[0, 1], true]);
  await world.send(1);
  expect([world.live, await world.asksForProgress(), world.context.metrics.watchersShared]).toEqual([[1], false, 2]);
  await world.send(1, { events: [{ ...put(11), prevKv: pairOf("k") }] });
  expect(taken(client).sort()).toEqual(["0 +k@11", "1 +k@11", "2 +k@11<k"]);
});

test.each([
  [[{}, {}, { startRevision: 5 }], [0]],
  [[{}, { startRevision: 5 }, { startRevision: 6 }], [1]],
])("when two watches at the cluster are equally far, the one with more watchers stays (%#)", async (requests, live) => {
  const world = new Watching();
  await world.watching(...requests);
  await world.send(1);
  expect(world.live).toEqual(live);
});

test("a watch that reads old events takes no current watchers until it has an event after the revision of its start", async () => {
  const world = new Watching();
  const old = await world.watching({ startRevision: 5 });
  await world.send(0, { events: [put(10)] });
  const first = await world.watching({});
  expect(world.live).toEqual([0, 1]);
  first.cancel();
  await world.send(0, { events: [put(11)] });
  world.revision = 11;
  await world.watching({});
  expect([taken(old), world.live, world.starts]).toEqual([["0 +k@10", "0 +k@11"], [0], [5, 11]]);
});

test("a watcher that starts at the newest revision needs its event, so it joins no watch that is past it", async () => {
  const world = new Watching();
  await world.watching({ startRevision: 10 }, {});
  expect(world.starts).toEqual([10, 11]);
  await world.send(0, { events: [put(10)] });
  await world.watching({ startRevision: 10 });
  expect(world.starts.at(-1)).toBe(10);
  expect(world.starts).toHaveLength(3);
});

test("a proxy assigns the next free watch ID, keeps an ID of the client, and refuses one that is in use", async () => {
  const world = new Watching();
  const client = world.client();
  for (const watchId of [2, 3, 0, 0, 0, 2]) await world.create(client, { watchId });
  for (const watchId of [4, 99, 2]) await world.request(client, { cancelRequest: { watchId } });
  for (const watchId of [0, 2]) await world.create(client, { watchId });
  expect(taken(client)).toEqual([
    ...[2, 3, 0, 1, 4].map((id) => `${id} created at 10`),
    "-1 refused: mvcc: duplicate watch ID provided on the WatchStream",
    "4 cancelled at 10",
    "2 cancelled at 10",
    "5 created at 10",
    "2 created at 10",
  ]);
});

test.each([
  [{ startRevision: -1 }, "-1 refused: etcdserver: mvcc: required revision has been compacted", []],
  [{ rangeEnd: bytes("k") }, "-1 refused: mvcc: watcher range is empty", []],
  [{ rangeEnd: bytes("a") }, "-1 refused: mvcc: watcher range is empty", []],
  [{ rangeEnd: bytes("l") }, "0 created at 10", [{ key: "app/k", rangeEnd: "app/l" }]],
  [{ key: bytes(""), rangeEnd: bytes("\0") }, "0 created at 10", [{ key: "app/\0", rangeEnd: "app0" }]],
])("a proxy checks the revision and the range of a new watch (%#)", async (request, response, atMember) => {
  const world = new Watching({ namespace: "app/" });
  const client = world.client();
  await world.create(client, request);
  expect([taken(client), world.watches.map((one) => one.request)]).toMatchObject([[response], atMember]);
});

test("the watches of all clients share the proxy's memory budget, and one at the cluster counts only once", async () => {
  const range = { key: bytes("a".repeat(100)), rangeEnd: bytes("b".repeat(100)) };
  const world = new Watching({ pool: poolWith({ watches: 3600 + 2 * 600 }) });
  const other = world.client();
  for (let round = 0; round < 2; round++) {
    const first = await world.watching(range);
    await world.create(other, { ...range, rangeEnd: bytes("b".repeat(101)) });
    await world.create(other, { ...range, watchId: 7 });
    expect(taken(other)).toEqual([expect.stringMatching(/^-1 refused: .* memory limit/), "7 created at 10"]);
    await world.request(other, { cancelRequest: { watchId: 7 } });
    taken(other);
    first.cancel();
    first.cancel();
    await world.clock.settle();
    expect(world.context.pool.watches.bytes).toBe(0);
  }
});

test("only watchers that asked for them get progress notifications, and only while their client reads", async () => {
  const world = new Watching();
  const client = await world.watching({ progressNotify: true }, {}, { progressNotify: true, startRevision: 12 });
  await world.send(0);
  expect(taken(client)).toEqual(["0 progress 10"]);
  world.revision = 11;
  client.reads = false;
  await world.send(0);
  expect(taken(client)).toEqual(["0 progress 11"]);
  client.drain();
  await world.send(0);
  expect(taken(client)).toEqual(["0 progress 11", "2 progress 11"]);
});

test("a progress request is answered once, when each watcher of the stream has all events up to its revision", async () => {
  const world = new Watching();
  const client = await world.watching({}, { key: bytes("other") });
  await world.request(client, { progressRequest: {} });
  expect([taken(client), await world.asksForProgress()]).toEqual([["-1 progress 10"], false]);
  world.revision = 11;
  await world.request(client, { progressRequest: {} });
  await world.send(0);
  await world.send(1, { header: headerAt(10) });
  await world.create(client, { key: bytes("new") });
  expect([taken(client), await world.asksForProgress()]).toEqual([["2 created at 11"], true]);
  await world.send(1);
  await world.send(1);
  expect([taken(client), await world.asksForProgress()]).toEqual([["-1 progress 11"], false]);
});

test("a progress request also waits for a new watcher that starts at its revision, until this one is cancelled", async () => {
  const world = new Watching();
  const client = await world.watching({ startRevision: 10 });
  await world.request(client, { progressRequest: {} });
  await world.create(client, { key: bytes("other"), startRevision: 10 });
  await world.send(0);
  expect(taken(client)).toEqual(["1 created at 10"]);
  await world.request(client, { cancelRequest: { watchId: 1 } });
  expect(taken(client)).toEqual(["-1 progress 10", "1 cancelled at 10"]);
});

test.each([
  ["no watcher", [], []],
  ["a watcher that starts with the next revision", [{ startRevision: 11 }], ["-1 progress 10"]],
  ["a watcher that starts later", [{}, { startRevision: 12 }], []],
])("a progress request of a stream with %s is answered as by etcd", async (_, requests, expected) => {
  const world = new Watching();
  const client = await world.watching(...requests);
  await world.request(client, { progressRequest: {} });
  expect([taken(client), await world.asksForProgress()]).toEqual([expected, false]);
});

test("a progress request is answered if a watcher has begun, although the member of the read is behind its start", async () => {
  const world = new Watching();
  const client = await world.watching({ startRevision: 12 });
  await world.send(0, { events: [put(12)] });
  await world.request(client, { progressRequest: {} });
  expect(taken(client)).toEqual(["0 +k@12", "-1 progress 10"]);
});

test("a proxy stops asking for progress when the client that waited for it has left", async () => {
  const world = new Watching();
  await world.watching({ key: bytes("other") });
  const client = await world.watching({ startRevision: 5 });
  await world.request(client, { progressRequest: {} });
  client.cancel();
  expect([await world.asksForProgress(), taken(client)]).toEqual([false, []]);
});

test("a client that stops reading holds up nobody, and then gets its events and its answer about progress", async () => {
  const world = new Watching();
  const slow = await world.watching({}, {});
  const fast = await world.watching({});
  slow.reads = false;
  await world.send(0, { events: [put(11)] });
  await world.send(0, { events: [put(12)] });
  await world.request(slow, { cancelRequest: { watchId: 1 } });
  expect([taken(slow), taken(fast)]).toEqual([
    ["0 +k@11", "1 cancelled at 10"],
    ["0 +k@11", "0 +k@12"],
  ]);
  expect(world.context.metrics.watchersShared).toBe(0);
  await world.request(slow, { progressRequest: {} });
  expect(taken(slow)).toEqual([]);
  slow.drain();
  slow.drain();
  await world.clock.settle();
  expect([world.starts, world.context.metrics.watchersShared]).toEqual([[11, 12], 0]);
  await world.send(1, { events: [put(12)] });
  expect([taken(slow), world.live.length]).toEqual([["-1 progress 10", "0 +k@12"], 1]);
});

test("a compacted watcher keeps its ID until its client cancels it, and meanwhile no progress request is answered", async () => {
  const world = new Watching();
  const client = await world.watching({ startRevision: 2 }, { key: bytes("other") });
  await world.request(client, { progressRequest: {} });
  await world.send(0, { canceled: true, compactRevision: 5 });
  expect([taken(client), await world.asksForProgress()]).toEqual([["0 compacted to 5 at 10"], false]);
  await world.request(client, { progressRequest: {} });
  await world.request(client, { cancelRequest: { watchId: 0 } });
  expect(taken(client)).toEqual(["0 cancelled at 10"]);
});

test("a watcher is told of a compaction that the member reports for the start of its watch, and is not created again", async () => {
  const world = new Watching();
  const client = await world.watching({ startRevision: 5 });
  await world.send(0, { canceled: true, compactRevision: 5 });
  expect([taken(client), world.starts]).toEqual([["0 compacted to 5 at 10"], [5]]);
});

test("all watchers of a watch that the member ends get its reason, and their IDs are free again", async () => {
  const world = new Watching();
  const client = await world.watching({ watchId: 4 }, { watchId: 5 });
  await world.send(0, { canceled: true, cancelReason: "the member has no memory" });
  await world.create(client, { watchId: 4 });
  expect(taken(client)).toEqual([
    ...[4, 5].map((id) => `${id} cancelled at 0: the member has no memory`),
    "4 created at 10",
  ]);
  expect([world.live, world.context.metrics.watchersShared]).toEqual([[1], 0]);
});

const goClient = { "user-agent": "grpc-go/1.80.0", "client-api-version": "3.7" };
const denied = "etcdserver: permission denied";
const revocation = { canceled: true, cancelReason: `rpc error: code = PermissionDenied desc = ${denied}` };

/** Opens a stream with one watch for each letter. The cluster then fails the reads of old revisions as `refusalOf` says. */
async function beforeRevocation(metadata: object, keys: string, refusalOf: (key: string, revision: number) => unknown) {
  const world = new Watching();
  const client = world.client(metadata);
  for (const key of keys) await world.create(client, { key: bytes(key) });
  taken(client);
  world.members.handlers[KVMethods.range] = (call) => {
    const { key, revision } = call.request;
    const code = revision > 0 && refusalOf(key, revision);
    const error = code && new KvError(code);
    return error ? call.fail(error.status, error.message) : call.answer({ header: headerAt(world.revision) });
  };
  return { world, client };
}

test.each([
  ["another client, with one watch", {}, "a", {}, []],
  ["another client", {}, "ab", {}, [`0 cancelled at 0: ${denied}`, "1 +b@11"]],
  ["Go's client", goClient, "ab", {}, []],
  ["Go's client, whose other watch starts in the future", goClient, "ab", { b: "futureRev" }, []],
  ["Go's client, whose next watch is revoked too", goClient, "abc", { b: "permissionDenied" }, []],
  ["Go's client, with a compacted revision", goClient, "ab", { b: "compacted" }, ["0 compacted to 10 at 0", "1 +b@11"]],
  [
    "Go's client, with an expired token",
    goClient,
    "ab",
    { b: "invalidAuthToken" },
    ["0 compacted to 10 at 0", "1 +b@11"],
  ],
])(
  "after a revocation, a proxy ends either the stream or the one watch of %s",
  async (_, metadata, keys, codes, told) => {
    const { world, client } = await beforeRevocation(metadata, keys, (key) => codes[key]);
    await world.send(0, revocation);
    await world.send(1, { events: [put(11, "b")] });
    expect([taken(client), client.failure?.status]).toEqual([told, told.length > 0 ? undefined : Status.unavailable]);
  },
);

test.each([
  ["an event", (world: Watching) => world.send(1, { events: [put(19, "b")] })],
  [
    "the answer to a progress request",
    async (world: Watching, client: ProxiedCall) => {
      await world.request(client, { progressRequest: {} });
      for (const watchId of [0, 1]) await world.send(watchId);
    },
  ],
])("a proxy knows that Go's client resumes a watch after %s, and not at its start", async (_, tell) => {
  const { world, client } = await beforeRevocation(goClient, "ab", (_key, revision) => revision < 20 && "compacted");
  world.revision = 20;
  await tell(world, client);
  await world.send(0, revocation);
  expect([taken(client).length, client.failure?.status]).toEqual([1, Status.unavailable]);
});

test.each([
  [
    true,
    [3_000_000, 800_000, 800_000, 800_000, 800_000, 800_000],
    [
      [1, true],
      [2, true],
      [2, true],
      [1, false],
    ],
  ],
  [true, [1_000_000, 1_000_000], [[2, false]]],
  [false, [1_500_000, 1_500_000], [[2, false]]],
])("with fragment = %s, events with the sizes %j are sent as %j", async (fragment, sizes, expected) => {
  const world = new Watching();
  const client = await world.watching({ fragment, watchId: 3 });
  await world.send(0, { events: sizes.map((size) => put(11, "k", "v".repeat(size))) });
  const responses = client.answers.map(decodeWatchResponse);
  expect(responses.map((one) => [one.events.length, one.fragment])).toEqual(expected);
  expect(responses.map(({ watchId }) => watchId)).toEqual(expected.map(() => 3));
});

test("requests for watches wait for a revision that was read after they came, and from 1,000 on the client waits too", async () => {
  const world = new Watching();
  delete world.members.handlers[KVMethods.range];
  const client = world.client();
  await world.create(client);
  expect(world.members.last).toMatchObject({
    isRead: true,
    timeoutMs: 2000,
    metadata: [["hasleader", "true"]],
    request: { key: "\0", countOnly: true },
  });
  await world.create(client, { key: bytes("ab"), rangeEnd: bytes("cde") });
  const cancel = encodeWatchRequest({ cancelRequest: { watchId: 99 } });
  for (let i = 2; i < 999; i++) client.send(cancel);
  expect([client.isPaused, client.heldBytes]).toEqual([false, 6]);
  client.send(cancel);
  expect(client.isPaused).toBe(true);
  await world.answer({ header: headerAt(10) });
  expect([taken(client), client.isPaused, client.heldBytes]).toEqual([["0 created at 10"], false, 5]);
  await world.answer({ header: headerAt(20) });
  expect([taken(client), world.members.callsOf(KVMethods.range).length]).toEqual([["1 created at 20"], 2]);
});

test("without a leader, a watch starts at the revision of a member that answers, however long that takes", async () => {
  const world = new Watching();
  const { handlers } = world.members;
  handlers[KVMethods.range] = (call) =>
    call.request.serializable ? call.answer({}) : call.fail(Status.unavailable, "etcdserver: no leader");
  handlers[KVMethods.txn] = (call) => call.fail(Status.deadlineExceeded, "context deadline exceeded");
  const client = world.client();
  await world.create(client);
  await world.clock.advance(250);
  expect([taken(client), world.members.callsOf(KVMethods.txn).length]).toEqual([[], 3]);
  expect(world.members.last).toMatchObject({ isRead: true, timeoutMs: 2000, metadata: [] });
  handlers[KVMethods.txn] = (call) => call.answer({ header: headerAt(7) });
  await world.clock.advance(50);
  expect(taken(client)).toEqual(["0 created at 7"]);
});

test("a proxy stops asking for the revision when the client that waited for it has left", async () => {
  const world = new Watching();
  for (const path of [KVMethods.range, KVMethods.txn])
    world.members.handlers[path] = (call) => call.fail(Status.unknown, "broken");
  const client = world.client();
  await world.create(client);
  client.cancel();
  await world.clock.advance(500);
  expect(world.members.calls).toHaveLength(2);
});

test("a watch stream that requires a leader ends with its watches when the cluster has none", async () => {
  const world = new Watching();
  const client = world.client({ hasleader: "true" });
  await world.create(client);
  world.members.onStream = () => failed(Status.unavailable, "etcdserver: no leader");
  world.members.streams[0]?.raw.fail(Status.unavailable, "etcdserver: no leader");
  await world.clock.advance(1000);
  expect([client.failure?.message, world.members.streams[1]?.isCancelled]).toEqual(["etcdserver: no leader", true]);
});

test("an unexpected error while a watch is created ends only this stream, with its watches", async () => {
  const world = new Watching();
  const client = await world.watching({});
  vi.spyOn(world.context.namespace, "range").mockImplementationOnce(() => {
    throw new Error("a bug");
  });
  await world.create(client);
  expect([client.failure, world.live]).toMatchObject([{ status: Status.internal, message: "a bug" }, []]);
});
