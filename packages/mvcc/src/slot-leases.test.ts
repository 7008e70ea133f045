import { toLeaseId } from "@quorate/base";
import { expect, test } from "vitest";
import { SlotLeases } from "./slot-leases.ts";

test("the leases of more keys than a Map can have are restored", () => {
  const count = 2 ** 24 + 10;
  const leases = new SlotLeases();
  const lease = toLeaseId(7n);
  for (let slot = 0; slot < count; slot++) leases.set(slot, lease);
  leases.delete(5);
  let found = 0;
  for (const entry of leases.entries()) found += Number(entry.lease === lease);
  expect(found).toBe(count - 1);
});
