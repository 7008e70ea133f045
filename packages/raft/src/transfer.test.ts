import { describe, expect, test } from "vitest";
import { MessageType } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { member } from "./testing/node.ts";

function clusterWithLeader(voters = [1, 2, 3], learners: number[] = []): Cluster {
  const cluster = new Cluster(voters, {}, learners);
  cluster.elect(1);
  cluster.forget();
  return cluster;
}

describe("leadership transfer (§3.10)", () => {
  test("a member with an up-to-date log becomes leader at once after a transfer, without a pre-vote", () => {
    const cluster = clusterWithLeader();
    cluster.node(1).raw.transferLeader(member(2));
    cluster.settle();
    expect(cluster.leaders()).toEqual([2]);
    expect(cluster.node(2).raw.term).toBe(3);
    expect(cluster.sentOf(MessageType.preVote)).toEqual([]);
  });

  test("a member that lags behind first receives the missing entries, and then becomes leader", () => {
    const cluster = clusterWithLeader();
    cluster.partition([1, 3]);
    cluster.propose(1, "a");
    cluster.settle();
    cluster.heal();
    cluster.node(1).raw.transferLeader(member(2));
    cluster.tick(2);
    expect(cluster.leaders()).toEqual([2]);
    expect(cluster.applied.get(member(2))).toEqual(["a"]);
  });

  test("a leader repeats its request to take over with the next heartbeat", () => {
    const cluster = clusterWithLeader();
    cluster.passes = ({ type }) => type !== MessageType.timeoutNow;
    cluster.node(1).raw.transferLeader(member(2));
    cluster.settle();
    expect(cluster.sentOf(MessageType.timeoutNow)).toHaveLength(1);
    cluster.heal();
    cluster.tick(1);
    expect(cluster.leaders()).toEqual([2]);
  });

  test("a follower forwards the request for a leadership transfer", () => {
    const cluster = clusterWithLeader();
    cluster.node(3).raw.transferLeader(member(2));
    cluster.settle();
    expect(cluster.leaders()).toEqual([2]);
  });

  test("proposals are refused during a transfer, and accepted again if it fails", () => {
    const cluster = clusterWithLeader();
    cluster.partition([1, 3]);
    cluster.node(1).raw.transferLeader(member(2));
    expect(cluster.propose(1, "a")).toEqual({ kind: "dropped", reason: "transferring" });
    cluster.tick(9);
    expect(cluster.node(1).raw.status().leadTransferee).toBe(member(2));
    cluster.tick(1);
    expect(cluster.propose(1, "b")).toMatchObject({ kind: "accepted" });
    cluster.settle();
    expect(cluster.applied.get(member(3))).toEqual(["b"]);
  });

  test("the removal of the target ends a transfer", () => {
    const cluster = clusterWithLeader();
    const { raw } = cluster.node(1);
    raw.proposeConfChange({ id: 1n, type: 1, nodeId: member(2), context: new Uint8Array(0) });
    cluster.partition([1, 3]);
    raw.transferLeader(member(2));
    cluster.settle();
    expect(raw.status()).toMatchObject({ role: "leader", leadTransferee: 0n });
    expect(cluster.propose(1, "a")).toMatchObject({ kind: "accepted" });
  });

  test("transfers to learners, unknown members and the leader itself are ignored", () => {
    const cluster = clusterWithLeader([1, 2], [3]);
    for (const id of [3, 9, 1]) {
      cluster.node(1).raw.transferLeader(member(id));
      expect(cluster.node(1).raw.status().leadTransferee).toBe(0n);
    }
  });

  test("a transfer to another member replaces the first one, and a repeated request has no effect", () => {
    const cluster = clusterWithLeader();
    cluster.partition([1]);
    const { raw } = cluster.node(1);
    raw.transferLeader(member(2));
    cluster.tick(6, [1]);
    raw.transferLeader(member(2));
    raw.transferLeader(member(3));
    expect(raw.status().leadTransferee).toBe(member(3));
  });
});

test("members know that a leadership transfer runs, and that their term began with one", () => {
  const cluster = new Cluster([1, 2, 3]);
  const all = (fact) => [...cluster.nodes.values()].map(({ raw }) => raw[fact]);
  cluster.elect(1);
  cluster.node(1).raw.transferLeader(member(2));
  expect(all("isTransferring")).toEqual([true, false, false]);
  expect(all("wasTransferred")).toEqual([false, false, false]);
  cluster.passes = ({ type }) => type !== MessageType.voteResp;
  cluster.settle();
  expect(all("isTransferring")).toEqual([true, true, true]);
  cluster.network.push(...cluster.sentOf(MessageType.voteResp));
  cluster.heal();
  cluster.settle();
  expect(all("isTransferring")).toEqual([false, false, false]);
  expect(all("wasTransferred")).toEqual([true, true, true]);
  cluster.node(3).raw.raiseTerm(9);
  expect(all("wasTransferred")).toEqual([true, true, false]);
});
