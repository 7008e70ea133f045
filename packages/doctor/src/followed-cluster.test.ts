import { parseEndpoint } from "@quorate/client";
import { expect, test } from "vitest";
import { mayConnect } from "./each-member.ts";
import { diagnosisWith, down, FakeProber, leaderless, urlsOf } from "./testing/cluster-facts.ts";

const known = urlsOf("m1", "m2", "m3");
const stranger = { at: urlsOf("m1"), clusterId: 0xc2n, lists: ["m9"], leader: 0xa9n };

async function followed(facts, addresses = known) {
  const prober = new FakeProber({ given: urlsOf("m1"), ...facts });
  const diagnosis = diagnosisWith(prober);
  diagnosis.follow({ clusterId: 0xc1n, knownAddresses: addresses.map((url) => parseEndpoint(url)) });
  await diagnosis.next();
  return { ...(await diagnosis.next()), calls: prober.calls };
}

const deadM1 = ["member-dead m1", "no-tolerance"];

test.each([
  ["answers", {}, []],
  ["is dead", { m1: down, all: { leader: 0xa2n } }, deadM1],
  [
    "is dead, and so is the quorum",
    { m1: down, m2: down, m3: leaderless },
    ["member-dead m1", "member-dead m2", "no-quorum"],
  ],
  ["is a tunnel that has closed", { given: ["http://tunnel:1"] }, ["endpoint-unreachable http://tunnel:1"]],
  ["leads to another cluster", { m1: down, all: { leader: 0xa2n }, m9: stranger }, ["different-clusters", ...deadM1]],
  ["leads to another cluster, and no member runs", { all: down, m9: stranger }, ["no-answer"]],
  ["is dead, like all members", { all: down }, ["no-answer"]],
])("a followed cluster whose only endpoint %s has the findings of its members", async (_, facts, names) => {
  const { report, observation } = await followed(facts);
  expect(report.findings.map(({ code, subject }) => `${code} ${subject}`.trim()).sort()).toEqual(names);
  expect(observation.own.filter(({ clusterId }) => clusterId !== 0xc1n)).toEqual([]);
});

test("an observation asks each known address once, and finds the members that they list", async () => {
  const { calls } = await followed({ m1: down }, urlsOf("m1", "m2"));
  expect(calls.filter((call) => call.startsWith("view")).sort()).toEqual([
    "view http://m1:2379 given",
    "view http://m2:2379 c1",
    "view http://m3:2379 c1",
  ]);
});

const user = { name: "root", password: "p" };

test.each([
  ["https://m2:2379", { endpoints: ["https://m1:2379"], user }, true],
  ["http://m2:2379", { endpoints: ["https://m1:2379"], user }, false],
  ["http://m2:2379", { endpoints: ["m1:2379"], tls: {}, metadata: [["token", "t"]] }, false],
  ["http://m2:2379", { endpoints: ["https://m1:2379"] }, true],
  ["http://m2:2379", { endpoints: ["m1:2379"], user }, true],
])("a call for one member may go to %s with the options %j: %s", (url, options, may) => {
  expect(mayConnect(url, options)).toBe(may);
});
