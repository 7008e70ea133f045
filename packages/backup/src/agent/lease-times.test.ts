import { encodeKeyValue } from "@quorate/api";
import { expect, test } from "vitest";
import { encodeChanges } from "../format/events.ts";
import { LeaseTimes } from "./lease-times.ts";

test("the agent asks for a lease again when a key is created with it, and keeps the last time that it knows", async () => {
  const answers = [5, 900, 0];
  const times = new LeaseTimes({ leaseTimeToLive: async () => ({ grantedTtl: answers.shift() }) }, () => undefined);
  const seen = [];
  for (const version of [1, 2, 1, 1]) {
    const row = encodeKeyValue({ key: Buffer.from("k"), version, lease: 7n });
    seen.push((await times.of([{ changes: encodeChanges([{ isDeletion: false, row }]) }])).get(7n));
  }
  expect(seen).toEqual([5, 5, 900, 900]);
});
