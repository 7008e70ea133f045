import { encodePutRequest, KVMethods } from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import type { EventBatch, Watcher } from "@quorate/watch";
import { expect, test } from "vitest";
import { ServedMember } from "@quorate/server/testing";
import { EventQueue } from "./event-queue.ts";

test("an observer of an election that does not read keeps few large values in memory, and gets all of them later", async () => {
  const served = await ServedMember.start();
  const { watches, machine } = served.member;
  const key = utf8Encode("election/leader");
  const { revision } = machine.store;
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
  const { watches, machine } = served.member;
  const queue = new EventQueue(
    watches,
    [{ key: utf8Encode("a") }],
    machine.store.revision,
    new AbortController().signal,
  );
  const [watcher, later] = [{} as Watcher, { events: [{}], count: 1, byteLength: 1 } as unknown as EventBatch];
  // Thousands of observers can get the same large batch, so none of them may even read its events.
  queue.deliver(watcher, { count: 1001, byteLength: 1 } as unknown as EventBatch, 2);
  queue.deliver(watcher, later, 3);
  expect(await queue.next()).toBeUndefined();
  queue.close();
});
