import { encodeKeyValue, KvError, newKeyValue } from "@quorate/api";
import { expect, test, vi } from "vitest";
import { LeasePages } from "./leases.ts";

const deny = () => Promise.reject(new KvError("permissionDenied"));
const keysByLease = { 1: ["app/own"], 2: ["app/shared", "secret/shared"], 3: ["secret/foreign"], 4: [] };
const isReadable = (key) => key.startsWith("app/");

test.each([
  [1n, ["app/own"], false],
  [2n, ["app/shared"], true],
  [3n, [], true],
  [4n, [], false],
])("for a user with one prefix, lease %s has the keys %j, and hidden ones: %s", async (id, keys, hasHiddenKeys) => {
  const kvs = Object.entries(keysByLease).flatMap(([lease, all]) =>
    all
      .filter(isReadable)
      .map((key) => encodeKeyValue({ ...newKeyValue(), key: Buffer.from(key), lease: BigInt(lease) })),
  );
  const refuse = vi.fn(deny);
  const client = {
    leases: deny,
    range: async () => ({ kvs, count: kvs.length }),
    leaseTimeToLive: async (lease, withKeys) => {
      const all = withKeys ? keysByLease[lease] : [];
      return all.every(isReadable) ? { ttl: 9, keys: all.map((key) => Buffer.from(key)) } : await refuse();
    },
  };
  const ranges = [{ key: Buffer.from("app/"), rangeEnd: Buffer.from("app0") }];
  const pages = new LeasePages(client, { after: async () => ({ user: "app", ranges }) });
  for (const page of [1, 2])
    expect(await pages.read({ leases: page, locks: page }, id)).toMatchObject({
      pages: { leases: 1, locks: 1 },
      leases: [{ keys: keys.map((key) => btoa(key)), hasHiddenKeys }],
    });
  expect(refuse).toHaveBeenCalledTimes(Number(hasHiddenKeys));
});
