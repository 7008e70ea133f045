import { expect, test } from "vitest";
import { isNameOfOneMachine } from "./shared-names.ts";

const name = "https://db:2380";
const addresses = ["https://10.0.0.1:2380", "https://10.0.1.1:2380"];
const waiting = (peerUrls, peers) => ({ kind: "waiting", peerUrls, peers });
const listing = (kind, url) => ({ kind, members: [{ peerUrls: ["https://other:2380"] }, { peerUrls: [url] }] });

test.each([
  ["nobody answers", { kind: "silent" }, false],
  ["a waiting machine advertises the name", waiting([name], [name]), true],
  ["a waiting machine advertises the name, and its --peers lack it", waiting([name], ["https://other:2380"]), true],
  ["a waiting machine advertises an address", waiting([addresses[0]], addresses), false],
  ["a waiting machine advertises the name, but does not have all its addresses", waiting([name], addresses), false],
  ["a member has the name as its URL", listing("member", name), true],
  ["a member of etcd has the name as its URL", listing("etcd", name), true],
  ["the members have addresses as their URLs", listing("member", addresses[0]), false],
])("whether a name with two addresses is one machine, if %s", (_, report, expected) => {
  expect(isNameOfOneMachine(report, name, addresses)).toBe(expected);
});
