import { expect, test } from "vitest";
import { isOfNamedCluster } from "./local-decision.ts";
import { clientUrlsOf } from "./named-peers.ts";

const self = { peerUrls: ["http://a:2380"], clientUrls: ["http://a:2379"] };
const own = { clusterId: "1", members: [self] };
const other = { ...own, clusterId: "2" };

test.each([
  ["that the peers list", true, "none", [own], {}],
  ["with another cluster ID", false, "all", [other], {}],
  ["that is a copy of a listed one", false, "all", [own], { self: { ...self, clientUrls: ["http://localhost:2379"] } }],
  ["that has survived its peers", true, "some", [], {}],
  ["that knows none of the silent peers", false, "none", [], {}],
  ["that has taken the ports of one peer", false, "some", [own, other], {}],
  ["that has taken these ports, and lacks the key", false, "some", [], { lacksKey: true }],
  ["that has all peers, and lacks the key", true, "all", [], { lacksKey: true }],
  ["that has all peers, of which one is from before a restore", true, "all", [other, own], {}],
])("a local member %s belongs to the named cluster: %s", (_, expected, knows, answers, more) => {
  expect(isOfNamedCluster({ clusterId: "1", self, knows, lacksKey: false, ...more }, answers)).toBe(expected);
});

test.each([
  ["http://far.invalid:2380", "http://far.invalid:2379"],
  ["http://127.0.0.1:2380", "http://localhost:4001"],
])("the peer %s with a client URL on loopback is called at %s", async (url, expected) => {
  const members = [{ peerUrls: [url], clientUrls: ["http://localhost:4001"] }];
  expect(await clientUrlsOf({ urls: [url], ask: async () => [{ members }] }, false)).toEqual([expected]);
});
