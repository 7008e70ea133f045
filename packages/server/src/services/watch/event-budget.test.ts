import {
  decodeKeyValue,
  decodeWatchResponse,
  encodePutRequest,
  encodeWatchRequest,
  KVMethods,
  newWatchCreateRequest,
  WatchMethods,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { ServedMember, type TestStream } from "../../testing/served-member.ts";

const other = { address: "10.0.0.1" };
const revisionsOf = ({ answers }: TestStream): number[] =>
  answers.flatMap((answer) => decodeWatchResponse(answer).events).map(({ kv }) => decodeKeyValue(kv).modRevision);

/** Starts a member with values of this size at the revisions 2 to 4, and with a full budget for responses. */
async function startFull(valueBytes: number) {
  const served = await ServedMember.start();
  const key = utf8Encode("key");
  for (let i = 0; i < 3; i++)
    await served.call(KVMethods.put, encodePutRequest({ key, value: new Uint8Array(valueBytes) }));
  served.answers.onUnread(2 ** 30, other);
  const resume = async (): Promise<TestStream> => {
    const stream = served.stream(WatchMethods.watch);
    stream.send(encodeWatchRequest({ createRequest: { ...newWatchCreateRequest(), key, startRevision: 2 } }));
    await served.clock.advance(100);
    return stream;
  };
  const free = async (): Promise<void> => {
    served.answers.onUnread(-(2 ** 30), other);
    await served.clock.advance(100);
  };
  return { served, resume, free };
}

test("watchers that catch up wait while there is no memory for responses, and then get each event once", async () => {
  const { served, resume, free } = await startFull(600_000);
  const streams = [await resume(), await resume(), await resume()];
  expect([streams.flatMap(revisionsOf), served.answers.isHoldingBack]).toEqual([[], true]);
  await free();
  for (const stream of streams) expect(revisionsOf(stream)).toEqual([2, 3, 4]);
  expect(served.answers.shares.bytes).toBe(0);
});

test.each([100, 50_000])(
  "events of %i bytes pass while another client fills the budget for responses",
  async (bytes) => {
    const { resume } = await startFull(bytes);
    expect(revisionsOf(await resume())).toEqual([2, 3, 4]);
  },
);

test("large events that wait for other streams already need no memory", async () => {
  const { served, resume } = await startFull(600_000);
  vi.spyOn(served.answers, "holds").mockReturnValue(true);
  expect(revisionsOf(await resume())).toEqual([2, 3, 4]);
});

test.each([
  ["watch", (stream: TestStream) => stream.send(encodeWatchRequest({ cancelRequest: { watchId: 0 } }))],
  ["stream", (stream: TestStream) => stream.cancel()],
])("a %s that is cancelled while its events wait keeps no memory", async (_, cancel) => {
  const { served, resume, free } = await startFull(600_000);
  const stream = await resume();
  cancel(stream);
  await free();
  expect([revisionsOf(stream), served.answers.shares.bytes]).toEqual([[], 0]);
});
