import { decodeKeyValue, decodeRangeResponse, encodePutRequest, encodeRangeRequest, KVMethods } from "@quorate/api";
import { utf8Decode, utf8Encode } from "@quorate/base";
import { SortOrder, SortTarget } from "@quorate/mvcc";
import { beforeAll, expect, test, vi } from "vitest";
import { ServedMember } from "../../testing/served-member.ts";

const keys = Array.from({ length: 1000 }, (_, i) => `key${1000 + i}`);
const rangeEnd = utf8Encode("l");

let served: ServedMember;
beforeAll(async () => {
  served = await ServedMember.start();
  const value = new Uint8Array(500);
  const calls = keys.map((key) => served.begin(KVMethods.put, encodePutRequest({ key: utf8Encode(key), value })));
  for (const call of calls) await served.answerTo(call);
});

test("a client that reads page by page gets every key exactly once", async () => {
  const seen: string[] = [];
  for (let from = utf8Encode("key"), more = true; more;) {
    const page = encodeRangeRequest({ key: from, rangeEnd, limit: 300 });
    const answer = decodeRangeResponse(await served.call(KVMethods.range, page));
    seen.push(...answer.kvs.map((row) => utf8Decode(decodeKeyValue(row).key)));
    from = utf8Encode(`${seen.at(-1)}\0`);
    ({ more } = answer);
  }
  expect(seen).toEqual(keys);
});

test("large ranges are answered as long as clients read the responses", async () => {
  const all = encodeRangeRequest({ key: utf8Encode("key"), rangeEnd });
  for (let i = 0; i < 10; i++) {
    expect(decodeRangeResponse(await served.call(KVMethods.range, all)).count).toBe(keys.length);
  }
});

test("a range that has to wait for memory keeps nothing of its response, however many of them there are", async () => {
  const { answers } = served;
  const unreadBytes = 1024 * 1024;
  answers.onUnread(unreadBytes);
  const all = encodeRangeRequest({ key: utf8Encode("key"), rangeEnd });
  const calls = Array.from({ length: 50 }, () => served.begin(KVMethods.range, all));
  await served.clock.settle();
  expect(calls.filter(({ answer }) => answer !== undefined)).toEqual([]);
  expect(answers.shares.bytes).toBe(unreadBytes);
  await served.call(KVMethods.put, encodePutRequest({ key: utf8Encode("key1000"), value: utf8Encode("new") }));
  calls.shift()?.cancel();
  answers.onUnread(-unreadBytes);
  for (const call of calls) expect(decodeRangeResponse(await served.answerTo(call)).kvs).toHaveLength(keys.length);
  expect(answers.shares.bytes).toBe(0);
});

test("a range that has waited for memory reads the database that a snapshot has installed meanwhile", async () => {
  const { answers, member } = served;
  const { store } = member.stateMachine;
  answers.onUnread(1024 * 1024);
  const call = served.begin(KVMethods.range, encodeRangeRequest({ key: utf8Encode("key"), rangeEnd }));
  await served.clock.settle();
  const rangeCursor = vi.fn(store.rangeCursor.bind(store));
  Object.defineProperty(member, "stateMachine", { configurable: true, value: { store: { rangeCursor } } });
  answers.onUnread(-1024 * 1024);
  await served.clock.settle();
  Reflect.deleteProperty(member, "stateMachine");
  expect(decodeRangeResponse(await served.answerTo(call)).kvs).toHaveLength(keys.length);
  expect(rangeCursor).toHaveBeenCalledOnce();
});

test("the values that a range collects for sorting count towards the memory for responses", async () => {
  const grow = vi.spyOn(served.answers, "grow");
  const byValue = { sortTarget: SortTarget.value, sortOrder: SortOrder.ascend };
  const sorted = encodeRangeRequest({ key: utf8Encode("key"), rangeEnd, limit: 1, ...byValue });
  const answer = decodeRangeResponse(await served.call(KVMethods.range, sorted));
  expect(answer.kvs).toHaveLength(1);
  const bytes = grow.mock.calls.reduce((sum, [, more]) => sum + more, 0);
  expect(bytes).toBeGreaterThan(200_000);
  grow.mockRestore();
});

test("a range tells its expected size after its first slice", async () => {
  const grow = vi.spyOn(served.answers, "grow");
  const { length } = await served.call(KVMethods.range, encodeRangeRequest({ key: utf8Encode("key"), rangeEnd }));
  expect(grow.mock.calls[0][0].expectedBytes / length).toBeCloseTo(1, 1);
  grow.mockRestore();
});
