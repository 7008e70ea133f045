import { deadlinesFor, noResponse } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { judgeProbe, probeCluster } from "./cluster-probe.ts";

const urlOf = (n) => `https://m${n}:2380`;
const listed = (voters, learners = []) =>
  [...voters, ...learners].map((n) => ({ id: BigInt(n), peerUrls: [urlOf(n)], isLearner: learners.includes(n) }));
const member = (n, { clusterId = 7n, fence, ...more } = {}) => ({
  kind: "member",
  url: urlOf(n),
  handshake: { id: BigInt(n), clusterId, fence },
  members: listed([1, 2, 3]),
  isConfirmed: false,
  ...more,
});
const etcd = (n) => ({ kind: "etcd", url: urlOf(n), clusterId: 7n, members: listed([1, 2, 3]) });
const waiting = (n) => ({ kind: "waiting", url: urlOf(n) });
const silent = (n, tlsFault) => ({ kind: "silent", url: urlOf(n), why: "error", isUnknown: true, tlsFault });

const empty = { seedPeers: [1, 2, 3].map(urlOf), storedUrls: [], ownUrls: [urlOf(1)] };
const withData = { ...empty, storedUrls: [2, 3].map(urlOf), member: { id: 1n, clusterId: 7n } };
const withoutSeeds = { ...withData, seedPeers: [] };

test.each([
  ["empty machines", empty, [waiting(2), waiting(3)], "no-quorum"],
  ["machines that are off", withData, [silent(2), silent(3)], "no-quorum"],
  ["one of three voters", withData, [member(2), silent(3)], "no-quorum"],
  [
    "one voter and itself, under another address",
    withData,
    [member(2), member(1, { url: "https://b:1" })],
    "no-quorum",
  ],
  ["a member whose quorum has confirmed it", empty, [member(2, { isConfirmed: true }), silent(3)], "quorum"],
  ["a majority that elects a leader", empty, [member(2), member(3)], "quorum"],
  ["a majority of which one is fenced", empty, [member(2), member(3, { fence: "a copy" })], "no-quorum"],
  ["a voter and a learner", empty, [2, 4].map((n) => member(n, { members: listed([1, 2, 3], [4]) })), "no-quorum"],
  ["a majority of etcd", empty, [etcd(2), etcd(3)], "quorum"],
  ["a mixed majority", withoutSeeds, [etcd(2), member(3)], "quorum"],
  ["one member of etcd", withoutSeeds, [etcd(2), silent(3)], "no-quorum"],
  ["another cluster at a stored address", withoutSeeds, [member(2, { clusterId: 8n, isConfirmed: true })], "no-quorum"],
  ["another cluster at a seed peer", withData, [member(2, { clusterId: 8n, isConfirmed: true })], "quorum"],
  ["members with another key", withData, [silent(2, "distrust"), silent(3, "distrust")], "locked-out"],
  ["one member with another key, and one that is off", empty, [silent(2, "distrust"), silent(3)], "locked-out"],
  ["members without TLS", empty, [silent(2, "no-tls"), silent(3, "no-tls")], "locked-out"],
  ["one machine with another key, and one with its own", empty, [silent(2, "distrust"), waiting(3)], "no-quorum"],
  ["proxies that reset connections", empty, [silent(2, "reset"), silent(3, "reset")], "no-quorum"],
  [
    "another key only at an outdated seed peer",
    { ...withData, seedPeers: [urlOf(9)] },
    [silent(2), silent(3), silent(9, "distrust")],
    "no-quorum",
  ],
])("a start next to %s", (_, target, reports, expected) => {
  expect(judgeProbe(target, reports).kind).toBe(expected);
});

test.each([
  ["each connection", Number.POSITIVE_INFINITY, "locked-out"],
  ["one connection, and then their ports", 1, "no-quorum"],
])("a start next to members that close, after the TLS handshake, %s", async (_, hangUps, expected) => {
  const clock = new VirtualClock();
  const calls = new Map();
  const identity = async ([url]) => {
    calls.set(url, (calls.get(url) ?? 0) + 1);
    return calls.get(url) > hangUps ? { kind: "closed" } : { ...noResponse("hang up", true), tlsFault: "hang-up" };
  };
  const finding = await clock.finish(probeCluster({ clock, peerRpc: { identity } }, deadlinesFor({}), withData));
  expect(finding.kind).toBe(expected);
});
