/** Progress notifications that the client requests for its watches. */
import { encodeStatusResponse, newResponseHeader } from "@quorate/api";
import { expect, test } from "vitest";
import { Client } from "../client.ts";
import { fakeConnect } from "../testing/index.ts";
import { answer, inNetwork, lost } from "../testing/test-network.ts";
import {
  fakeCluster,
  key,
  put,
  revisions,
  ServedStream,
  serveWatches,
  settle,
  watching,
} from "../testing/watch-steps.ts";

test("a requested progress notification reaches every watch", async () => {
  const one = fakeCluster(["a:1"]);
  one.client.requestProgress();
  expect(one.streams).toEqual([]);
  const { watch, served } = await watching(one);
  one.client.requestProgress();
  await settle();
  expect(served.progressRequests).toBe(1);
  served.send({ watchId: -1 }, 15);
  expect((await watch.next()).value).toMatchObject({ header: { revision: 15 }, events: [] });
});

/** Starts a watch from revision 3 after these progress requests, which are still without an answer. */
async function watchingHistory(requests: number) {
  const one = fakeCluster(["a:1"]);
  const { watch: first, served } = await watching(one);
  for (let i = 0; i < requests; i++) one.client.requestProgress();
  await settle();
  const old = one.client.watch({ key, startRevision: 3 });
  await settle();
  served.created(1, 15);
  return { ...one, first, old, served };
}

test.each([14, 15])(
  "a progress notification of revision %i that is older than a watch does not skip its history",
  async (revision) => {
    const { first, old, served } = await watchingHistory(2);
    served.send({ watchId: -1 }, revision);
    served.send({ watchId: -1 }, revision);
    served.events(1, [put(3), put(12)], 15);
    expect(revisions(await old.next())).toEqual([3, 12]);
    expect((await first.next()).value).toMatchObject({ header: { revision }, events: [] });
    expect(served.progressRequests).toBe(2);
  },
);

test("a progress notification above the revision of a watch's creation holds for that watch", async () => {
  const { old, served } = await watchingHistory(5);
  served.send({ watchId: -1 }, 16);
  expect((await old.next()).value).toMatchObject({ header: { revision: 16 }, events: [] });
});

test("each watch gets one requested progress notification although the member has dropped earlier requests", async () => {
  const { client, first, old, served } = await watchingHistory(3);
  client.requestProgress();
  await settle();
  for (let answered = 3; answered < served.progressRequests; answered++) {
    served.send({ watchId: -1 }, 15);
    await settle();
  }
  for (const id of [0, 1]) served.events(id, [put(16)], 16);
  for (const watch of [first, old]) {
    expect([revisions(await watch.next()), revisions(await watch.next())]).toEqual([[], [16]]);
  }
});

/** Requests progress twice without an answer, while a watch from revision 11 was created at revision 10. */
async function heldUp(revisionNow: number) {
  const served: ServedStream[] = [];
  const header = { ...newResponseHeader(), revision: revisionNow };
  const connect = fakeConnect({
    unary: () => ({ ok: true, message: encodeStatusResponse({ header, version: "3.6.0" }) }),
    stream: (stream) => void served.push(new ServedStream(stream)),
  });
  let nowMs = 0;
  const client = new Client({ followMembers: false, endpoints: ["a:1"], connect, nowMs: () => nowMs });
  const started = await watching({ client, streams: served, pauses: [] }, { key, startRevision: 11 });
  for (; nowMs <= 100; nowMs += 100) {
    client.requestProgress();
    await settle();
  }
  return { ...started, starts: () => started.served.creates.map(({ startRevision }) => startRevision) };
}

test("a watch from the next revision that holds up progress requests is created again without a start revision", async () => {
  const { watch, served, starts } = await heldUp(10);
  expect([served.cancels, starts()]).toEqual([[0], [11, 0]]);
  served.created(1, 10);
  served.events(1, [put(11)], 11);
  expect(revisions(await watch.next())).toEqual([11]);
});

test("a watch that is created again without a start revision misses no write in between", async () => {
  const { watch, served, starts } = await heldUp(10);
  served.created(1, 11);
  served.events(1, [put(12)], 12);
  await settle();
  expect([served.cancels, starts()]).toEqual([
    [0, 1],
    [11, 0, 11],
  ]);
  served.created(2, 12);
  served.events(2, [put(11), put(12)], 12);
  expect(revisions(await watch.next())).toEqual([11, 12]);
});

test("a watch whose start the member has reached is not created again when progress requests get no answer", async () => {
  expect((await heldUp(11)).starts()).toEqual([11]);
});

test("a member that notifies of progress before it has sent all events is not asked for it", async () => {
  const one = fakeCluster(["old:1"]);
  const { served } = await watching(one);
  for (let i = 0; i < 2; i++) one.client.requestProgress();
  await settle();
  expect(served.progressRequests).toBe(0);
});

test.each([
  ["2.6.30", 0],
  ["3.3.30", 0],
  ["3.4.24", 0],
  ["3.4.25", 2],
  ["3.5.7", 0],
  ["3.5.8", 2],
  ["3.6.0-rc.1", 2],
  ["4.0.0", 2],
])(
  "a member of version %s gets %i of two progress requests, and is asked for its version once",
  inNetwork(async (net, version, count) => {
    const streams = serveWatches(net, { version });
    const client = net.client();
    client.watch({ key });
    client.requestProgress();
    expect(net.calls).toEqual([]);
    net.on("Maintenance/Status", lost, 1);
    for (const _ of [0, 1, 2]) {
      await net.sleep(100);
      client.requestProgress();
    }
    await net.sleep(1);
    expect([streams[0]?.progressRequests, net.calls.length]).toEqual([count, 2]);
  }),
);

test(
  "the version of a member does not count for the next stream",
  inNetwork(async (net) => {
    const streams = serveWatches(net);
    const client = net.client();
    client.watch({ key });
    await net.sleep(1);
    net.on("Maintenance/Status", (call) => net.sleep(100).then(call.forward), 1);
    net.on("Maintenance/Status", answer(encodeStatusResponse({ version: "3.5.0" })));
    client.requestProgress();
    streams[0]?.lose();
    await net.sleep(200);
    client.requestProgress();
    await net.sleep(1);
    expect(streams.map(({ progressRequests }) => progressRequests)).toEqual([0, 0]);
  }),
);

test(
  "a watch from a future revision is created again only after 50 ms without progress, and only on that stream",
  inNetwork(async (net) => {
    const streams = serveWatches(net);
    const client = net.client();
    client.watch({ key, startRevision: 12 });
    const startsAfter = async (ms: number): Promise<unknown> => {
      await net.sleep(ms - 1);
      client.requestProgress();
      await net.sleep(1);
      return streams.at(-1)?.creates.map(({ startRevision }) => startRevision);
    };
    expect([await startsAfter(100), await startsAfter(49)]).toEqual([[12], [12]]);
    streams[0]?.send({ watchId: -1 }, 10);
    net.on("Maintenance/Status", lost, 1);
    expect([await startsAfter(100), await startsAfter(50), await startsAfter(49)]).toEqual([[12], [12], [12]]);
    expect(await startsAfter(1)).toEqual([12, 0]);
    for (const startRevision of [10, 11]) client.watch({ key, startRevision });
    expect(await startsAfter(2)).toEqual([12, 0, 10, 0]);
    streams[0]?.events(2, [put(20)], 20);
    streams[0]?.lose();
    expect([await startsAfter(100), await startsAfter(50)]).toEqual([
      [12, 21, 11],
      [12, 21, 11, 0, 0, 0],
    ]);
  }),
);
