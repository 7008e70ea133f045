import { decodeLeaseTimeToLiveResponse, encodeLeaseTimeToLiveResponse, leasepb, newResponseHeader } from "@quorate/api";
import { concatBytes, toLeaseId } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeTimeToLive, encodeTimeToLive, unknownLease } from "./lease-time-to-live.ts";

test("the time to live of a lease has the same bytes between members as etcd's message, also with its keys", async () => {
  const keys = fc.array(fc.uint8Array({ minLength: 1, maxLength: 200 }), { maxLength: 5 });
  await fc.assert(
    fc.property(fc.bigInt({ min: 1n, max: 2n ** 62n }), fc.nat(), keys, (number, ttl, some) => {
      const id = toLeaseId(number);
      const parts = some.map((key) => encodeLeaseTimeToLiveResponse({ keys: [key] }));
      const encoded = encodeTimeToLive(id, { ttlSeconds: ttl, grantedTtlSeconds: 60, encodedKeys: parts });
      const header = newResponseHeader();
      const leaseTimeToLiveResponse = { header, id, ttl, grantedTtl: 60, keys: some };
      expect(encoded).toEqual(leasepb.encodeLeaseInternalResponse({ leaseTimeToLiveResponse }));
      const { encodedKeys, ...rest } = decodeTimeToLive(encoded);
      expect(rest).toEqual({ ttlSeconds: ttl, grantedTtlSeconds: 60 });
      expect(decodeLeaseTimeToLiveResponse(concatBytes(encodedKeys)).keys).toEqual(some);
    }),
  );
  expect(decodeTimeToLive(new Uint8Array(0))).toEqual(unknownLease);
});
