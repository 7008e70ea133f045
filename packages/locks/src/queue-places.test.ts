import { encodeDeleteRangeRequest, encodePutRequest, KVMethods } from "@quorate/api";
import { SeededRandom, utf8Decode, utf8Encode } from "@quorate/base";
import { decodeKeyValue } from "@quorate/mvcc";
import { expect, test } from "vitest";
import { ServedMember } from "@quorate/server/testing";
import { newQueuePlaces } from "./queue-places.ts";

test("each key of a queue has the newest of all older keys before it, after random changes", async () => {
  const served = await ServedMember.start();
  const random = new SeededRandom(1);
  for (let i = 0; i < 400; i++) {
    const key = utf8Encode(`${["q", "r"][random.below(2)]}/${random.below(100)}`);
    if (random.below(3) > 0) served.begin(KVMethods.put, encodePutRequest({ key }));
    else served.begin(KVMethods.deleteRange, encodeDeleteRangeRequest({ key }));
  }
  await served.clock.advance(1000);
  const { store } = served.member.machine;
  const range = store.range({ key: utf8Encode("q/"), rangeEnd: utf8Encode("q0") });
  const queue = (range.kind === "ok" ? range.rows : []).map(decodeKeyValue);
  queue.sort((a, b) => a.createRevision - b.createRevision);
  expect(queue.length).toBeGreaterThan(20);

  const queuePlaces = newQueuePlaces(served.member);
  // Also asks for keys that do not exist.
  const revisions = Array.from({ length: store.revision + 1 }, (_, i) => i + 1);
  const found = Promise.all(revisions.map((revision) => queuePlaces.ask(utf8Encode("q/"), revision)));
  await served.clock.advance(1000);
  const places = await found;
  for (const [i, revision] of revisions.entries()) {
    const older = queue.findLast(({ createRevision }) => createRevision < revision);
    const place = places[i];
    expect(place?.exists).toBe(queue.some(({ createRevision }) => createRevision === revision));
    expect(place?.older?.createRevision).toBe(older?.createRevision);
    expect(place?.older && utf8Decode(place.older.key)).toBe(older && utf8Decode(older.key));
  }
});
