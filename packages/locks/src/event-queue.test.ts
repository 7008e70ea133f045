import { encodePutRequest, KVMethods } from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { ServedMember } from "@quorate/server/testing";
import type { EventBatch, HubWatcher } from "@quorate/watch";
import { getEventListeners } from "node:events";
import { expect, test, vi } from "vitest";
import { EventQueue } from "./event-queue.ts";

test("an observer of an election that does not read keeps few large values in memory, and gets all of them later", async () => {
  const served = await ServedMember.start();
  const { watches, stateMachine } = served.member;
  const key = utf8Encode("election/leader");
  const { revision } = stateMachine.store;
  const queue = new EventQueue(watches, [{ key }], revision, new AbortController().signal);
  let queuedBytes = 0;
  const deliver = queue.deliver.bind(queue);
  queue.deliver = (watcher, batch, newest) => {
    queuedBytes += batch.byteLength;
    return deliver(watcher, batch, newest);
  };
  const count = 30;
  for (let i = 0; i < count; i++) {
    await served.call(KVMethods.put, encodePutRequest({ key, value: new Uint8Array(50_000) }));
  }
  expect(queuedBytes).toBeLessThan(150_000);
  const revisions: number[] = [];
  const read = async (): Promise<void> => {
    while (revisions.length < count) revisions.push((await queue.next())?.event.revision ?? 0);
  };
  await served.clock.finish(read());
  expect(revisions).toEqual(Array.from({ length: count }, (_, i) => revision + 1 + i));
  queue.close();
});

test("a queue that gets too many events at a time tells its caller to read the keys again", async () => {
  const served = await ServedMember.start();
  const { watches, stateMachine } = served.member;
  const queue = new EventQueue(
    watches,
    [{ key: utf8Encode("a") }],
    stateMachine.store.revision,
    new AbortController().signal,
  );
  const watcher = {} as HubWatcher;
  const later = { events: [{}], count: 1, byteLength: 1 } as unknown as EventBatch;
  // Thousands of observers can get the same large batch, so none of them may even read its events.
  queue.deliver(watcher, { count: 1001, byteLength: 1 } as unknown as EventBatch, 2);
  queue.deliver(watcher, later, 3);
  expect(await queue.next()).toBeUndefined();
  queue.close();
});

/** A queue at a hub that only notes what is done with its channel. */
function scripted(created: unknown = {}) {
  const channel = { create: vi.fn(() => created), resume: vi.fn(), close: vi.fn() };
  const controller = new AbortController();
  const open = () => new EventQueue({ open: () => channel } as never, [{ key: utf8Encode("a") }], 1, controller.signal);
  return { channel, controller, open };
}

function deliver(queue: EventQueue, count: number, byteLength = 1): boolean {
  const events = Array.from({ length: count }, (_, index) => ({ index }));
  return queue.deliver({} as HubWatcher, { events, count, byteLength } as unknown as EventBatch, 7);
}

test.each([
  ["1,000 events", [999, 1], [1, 1]],
  ["64 KiB", [1, 65_535], [1, 1]],
] as const)("a queue pauses its watchers at %s, and resumes them each time that it is empty", async (_, most, last) => {
  const { channel, open } = scripted();
  const queue = open();
  for (let round = 0; round < 2; round++) {
    expect([deliver(queue, ...most), deliver(queue, ...last)]).toEqual([true, false]);
    for (let i = 0; i < most[0]; i++) await queue.next();
    expect(channel.resume).toHaveBeenCalledTimes(round);
    expect(await queue.next()).toEqual({ event: { index: 0 }, revision: 7 });
    expect(channel.resume).toHaveBeenCalledTimes(round + 1);
  }
});

test("a queue takes a batch of 1,000 events; after a larger one it drops all events and never pauses", async () => {
  const queue = scripted().open();
  deliver(queue, 1000);
  expect(await queue.next()).toBeDefined();
  expect([deliver(queue, 1001), deliver(queue, 1, 100_000), await queue.next()]).toEqual([true, true, undefined]);
});

test("a caller that waits for an event wakes after a compaction, and when it gives up", async () => {
  const { controller, open } = scripted();
  const queue = open();
  const compacted = queue.next();
  const aborted = open().next();
  queue.compacted();
  expect(await compacted).toBeUndefined();
  controller.abort();
  await expect(aborted).rejects.toThrow("the caller gave up");
});

test("a closed queue has neither a channel nor a listener", () => {
  const { channel, controller, open } = scripted();
  open().close();
  expect([channel.close.mock.calls.length, getEventListeners(controller.signal, "abort")]).toEqual([1, []]);
});

test.each([
  ["noMemory", "tooManyRequests", "memory limit"],
  ["longKey", "requestTooLarge", "shorter name"],
])("a queue whose watch is refused with %s closes its channel and throws %s", (refusal, code, advice) => {
  const { channel, open } = scripted(refusal);
  expect(open).toThrow(expect.objectContaining({ code, explanation: expect.stringContaining(advice) }));
  expect(channel.close).toHaveBeenCalledOnce();
});
