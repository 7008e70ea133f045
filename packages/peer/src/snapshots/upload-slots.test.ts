import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { UploadSlots } from "./upload-slots.ts";

const uploadsTo =
  (aborted: string[]) =>
  (name: string, receivedBytes: number, from = "") => ({ from, receivedBytes, abort: () => void aborted.push(name) });

test("an address with several uploads of snapshots replaces only its own", async () => {
  const clock = new VirtualClock();
  const slots = new UploadSlots(clock, 2);
  const aborted: string[] = [];
  const upload = uploadsTo(aborted);
  slots.add(upload("leader", 1_000_000, "10.0.0.1"));
  await clock.advance(60_000);
  // For some milliseconds, these are faster than the leader.
  for (const name of ["a", "b", "c"]) {
    slots.add(upload(name, 1_000_000, "10.0.0.9"));
    await clock.advance(5);
  }
  expect(aborted).toEqual(["a", "b"]);
});

test("uploads of snapshots that never end do not keep out the snapshot of the leader", async () => {
  const clock = new VirtualClock();
  const slots = new UploadSlots(clock, 2);
  const aborted: string[] = [];
  const upload = uploadsTo(aborted);
  slots.add(upload("endless", 1_000_000));
  await clock.advance(60_000);
  slots.add(upload("leader", 500_000));
  await clock.advance(10);
  slots.add(upload("other", 0));
  expect(aborted).toEqual(["endless"]);
  await clock.advance(10);
  const last = upload("last", 0);
  slots.add(last);
  expect(aborted).toEqual(["endless", "other"]);
  slots.remove(last);
  slots.add(upload("next", 0));
  expect(aborted).toEqual(["endless", "other"]);
});
