import { hostLookups } from "@quorate/platform";
import { afterEach, expect, test, vi } from "vitest";
import { evictedHosts } from "./evicted-hosts.ts";
import { parseSeedPeers, resolveSeedPeers } from "./seed-peers.ts";

afterEach(() => vi.restoreAllMocks());
const resolveTo = (addresses) =>
  vi.spyOn(hostLookups, "addressesOf").mockResolvedValue(addresses.map((address) => ({ address, family: 4 })));

test.each([
  [[], false, ["db"]],
  [["127.0.1.1"], false, ["db"]],
  [["127.0.1.1", "10.0.0.1"], false, ["db"]],
  [["127.0.1.1", "10.0.0.1", "10.0.0.2"], false, ["10.0.0.1", "10.0.0.2"]],
  [["10.0.0.1", "10.0.0.2"], true, ["db"]],
  [["127.0.0.1", "127.0.0.2"], false, ["127.0.0.1", "127.0.0.2"]],
])("a seed peer with the addresses %j, which are one machine: %s, stands for %j", async (addresses, isOne, hosts) => {
  resolveTo(addresses);
  const urls = await resolveSeedPeers(parseSeedPeers("db", true), async () => isOne);
  expect(urls).toEqual(hosts.map((host) => `https://${host}:2380`));
});

test("--without takes a name with Debian's further address for its real address", async () => {
  resolveTo(["127.0.1.1", "10.0.0.1"]);
  expect((await evictedHosts(["db"]))[0].has("https://10.0.0.1:2380")).toBe(true);
});
