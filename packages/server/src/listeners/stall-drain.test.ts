import { encodeCompactionRequest, encodeWatchRequest, KVMethods, WatchMethods } from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test, vi } from "vitest";
import { ServedMember } from "../testing/served-member.ts";
import { StallDrain } from "./stall-drain.ts";

async function stalling() {
  const cluster = await MemoryCluster.start(1);
  const { clock } = cluster;
  const served = ServedMember.around(cluster.leader(), clock);
  /** Whether each sweep has spared the connection of the test's streams. */
  const spared = [];
  const grpc = { cutDismissed: (isSpared) => spared.push(isSpared({ address: "127.0.0.1" })) };
  const listeners = { grpc, pause: vi.fn(), resume: vi.fn() };
  const watch = (metadata) => {
    const stream = served.stream(WatchMethods.watch, metadata);
    stream.send(encodeWatchRequest({ createRequest: { key: utf8Encode("quiet") } }));
    return stream;
  };
  const drain = new StallDrain(served.member, { listeners, streams: served.streams });
  return { cluster, clock, served, spared, listeners, watch, drain };
}

test("at a hung disk, a connection is cut only when it has no kept watch any more", async () => {
  const { clock, spared, listeners, watch, drain } = await stalling();
  const stream = watch();
  const serveAgain = drain.begin("It hangs.");
  await clock.advance(1200);
  stream.cancel();
  await clock.advance(500);
  serveAgain();
  await clock.advance(5000);
  expect([spared, stream.failure]).toEqual([[true, true, false], undefined]);
  expect([listeners.pause.mock.calls.length, listeners.resume.mock.calls.length]).toEqual([1, 1]);
});

test("a watch with hasleader that opens while the disk hangs is moved, until the member closes", async () => {
  const { clock, spared, watch, drain } = await stalling();
  drain.begin("It hangs.");
  await clock.advance(100);
  const stream = watch(new Metadata().add("hasleader", "true"));
  await clock.advance(1000);
  drain.stop();
  await clock.advance(5000);
  expect([spared, stream.failure]).toEqual([[true, false], "etcdserver: server stopped"]);
});

test("a watch with hasleader that cannot resume ends only after the disk has hung for 15 election timeouts", async () => {
  const { cluster, clock, served, watch, drain } = await stalling();
  const streams = [watch(new Metadata().add("hasleader", "true")), watch()];
  for (const key of ["a", "b", "c"]) await cluster.settle(cluster.put(cluster.leader(), key, "v"));
  await served.answerTo(served.begin(KVMethods.compact, encodeCompactionRequest({ revision: 4 })));
  const serveAgain = drain.begin("It hangs.");
  await clock.advance(14_000);
  serveAgain();
  drain.begin("It hangs again.");
  await clock.advance(14_000);
  expect(streams.map(({ failure }) => failure)).toEqual([undefined, undefined]);
  await clock.advance(1500);
  expect(streams.map(({ failure }) => failure)).toEqual(["etcdserver: no leader", undefined]);
});
