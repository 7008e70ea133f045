import { encodeDeleteRangeRequest, encodePutRequest, KVMethods, newPutRequest } from "@quorate/api";
import { SeededRandom, type Steps, utf8Decode, utf8Encode } from "@quorate/base";
import { decodeKeyValue } from "@quorate/mvcc";
import { ServedMember } from "@quorate/server/testing";
import { expect, test, vi } from "vitest";
import { queueRangeEnd, newQueuePositions } from "./queue-positions.ts";

test("each key of a queue has the newest of all older keys before it, after random changes", async () => {
  const served = await ServedMember.start();
  const random = new SeededRandom(1);
  for (let i = 0; i < 400; i++) {
    const key = utf8Encode(`${["q", "r"][random.below(2)]}/${random.below(100)}`);
    if (random.below(3) > 0) served.begin(KVMethods.put, encodePutRequest({ key }));
    else served.begin(KVMethods.deleteRange, encodeDeleteRangeRequest({ key }));
  }
  await served.clock.advance(1000);
  const { store } = served.member.stateMachine;
  const range = store.range({ key: utf8Encode("q/"), rangeEnd: utf8Encode("q0") });
  const queue = (range.kind === "ok" ? range.rows : []).map(decodeKeyValue);
  queue.sort((a, b) => a.createRevision - b.createRevision);
  expect(queue.length).toBeGreaterThan(20);

  const queuePlaces = newQueuePositions(served.member);
  // Also asks for keys that do not exist.
  const revisions = Array.from({ length: store.revision + 1 }, (_, i) => i + 1);
  const found = Promise.all(revisions.map((revision) => queuePlaces.ask(utf8Encode("q/"), revision)));
  await served.clock.advance(1000);
  const positions = await found;
  for (const [i, revision] of revisions.entries()) {
    const older = queue.findLast(({ createRevision }) => createRevision < revision);
    const place = positions[i];
    expect(place?.exists).toBe(queue.some(({ createRevision }) => createRevision === revision));
    expect(place?.older?.createRevision).toBe(older?.createRevision);
    expect(place?.older && utf8Decode(place.older.key)).toBe(older && utf8Decode(older.key));
  }
});

test("the range of a queue ends after its slash, and the prefix stays as it is", () => {
  const prefix = utf8Encode("q/");
  expect([queueRangeEnd(prefix), prefix].map((key) => utf8Decode(key))).toEqual(["q0", "q/"]);
});

test("a long queue is read in steps at one revision, although keys change between the steps", async () => {
  const served = await ServedMember.start();
  const { store, kv } = served.member.stateMachine;
  const put = (key: string) => kv.put({ ...newPutRequest(), key: utf8Encode(key) });
  for (let i = 1000; i < 3500; i++) put(`q/${i}`);
  const { revision } = store;
  const pauses = { reading: 0, answering: 0 };
  vi.spyOn(served.member.scheduler.clients, "run").mockImplementation(async (steps: Steps<unknown>) => {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      pauses[store.openReads > 0 ? "reading" : "answering"] += 1;
      for (let i = 0; i < 200; i++) put(`q/0-${store.revision}`);
    }
  });
  const positions = newQueuePositions(served.member);
  const revisions = Array.from({ length: 2500 }, (_, i) => i + 2);
  const found = await served.clock.finish(Promise.all(revisions.map((one) => positions.ask(utf8Encode("q/"), one))));
  expect(found.map(({ exists, older }) => exists && (older?.createRevision ?? 1))).toEqual(
    revisions.map((one) => one - 1),
  );
  expect([found[0]?.revision, store.openReads]).toEqual([revision, 0]);
  expect(Math.min(pauses.reading, pauses.answering)).toBeGreaterThan(0);
  expect(pauses.reading + pauses.answering).toBeLessThan(50);
});
