import { decodeLeaseKeepAliveResponse, encodeLeaseKeepAliveRequest, KvError, LeaseMethods } from "@quorate/api";
import { expect, test, vi } from "vitest";
import { ServedMember } from "../testing/served-member.ts";

/** The test decides when each renewal ends. */
async function start() {
  const served = await ServedMember.start();
  const running = [];
  vi.spyOn(served.member.leases, "keepAlive").mockImplementation(
    () => new Promise((resolve, reject) => running.push({ resolve, reject })),
  );
  const send = async (count, stream = served.stream(LeaseMethods.leaseKeepAlive)) => {
    for (let id = 1n; id <= count; id++) stream.send(encodeLeaseKeepAliveRequest({ id }));
    await served.clock.advance(10);
    return stream;
  };
  const answered = async (stream) => {
    await served.clock.advance(10);
    return stream.answers.map((answer) => decodeLeaseKeepAliveResponse(answer).id);
  };
  return { running, send, answered };
}

test("a keep-alive stream starts its renewals together, and answers in order up to the first error", async () => {
  const { running, send, answered } = await start();
  const stream = await send(4);
  running[3].resolve(10);
  running[2].reject(new KvError("noLeader"));
  running[1].resolve(10);
  expect([await answered(stream), stream.failure]).toEqual([[], undefined]);
  running[0].resolve(10);
  expect([await answered(stream), stream.failure]).toEqual([[1n, 2n], "etcdserver: no leader"]);
});

test("a keep-alive stream starts no renewal while its client reads no answers", async () => {
  const { running, send, answered } = await start();
  const stream = await send(1);
  stream.reads = false;
  running[0].resolve(10);
  await answered(stream);
  await send(1000, stream);
  expect([running.length, stream.isPaused]).toEqual([1, true]);
  stream.drain();
  await answered(stream);
  for (const { resolve } of running) resolve(10);
  expect([(await answered(stream)).length, stream.isPaused]).toEqual([1001, false]);
});

test("above the limit for all keep-alive streams, each still runs one renewal", async () => {
  const { running, send } = await start();
  for (let i = 0; i < 7; i++) await send(1000);
  expect(running).toHaveLength(4096 + 2);
});
