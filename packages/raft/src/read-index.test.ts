import { utf8Decode, utf8Encode } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { type Message, MessageType, newMessage, pendingReadsMax } from "./index.ts";
import { encodeRound, decodeRound } from "./read-rounds.ts";
import { Cluster } from "./testing/cluster.ts";
import { member } from "./testing/node.ts";

function clusterWithLeader(): Cluster {
  const cluster = new Cluster([1, 2, 3]);
  cluster.elect(1);
  cluster.forget();
  return cluster;
}

const read = (cluster: Cluster, id: number, context: string): unknown =>
  cluster.node(id).raw.readIndex(utf8Encode(context));

const answers = (cluster: Cluster, id: number): [number, string][] =>
  cluster.node(id).readStates.map(({ index, context }) => [index, utf8Decode(context)]);

describe("linearizable reads (§6.4)", () => {
  test("reads at the same time share one round of heartbeats", () => {
    const cluster = clusterWithLeader();
    for (const context of ["a", "b", "c"]) expect(read(cluster, 1, context)).toBe("accepted");
    cluster.node(1).drain();
    expect(cluster.sentOf(MessageType.heartbeat)).toHaveLength(2);
    cluster.settle();
    expect(answers(cluster, 1)).toEqual([
      [2, "a"],
      [2, "b"],
      [2, "c"],
    ]);
  });

  test("a read at a follower gets the commit index of the leader", () => {
    const cluster = clusterWithLeader();
    cluster.passes = ({ to, type }) => !(to === member(3) && type === MessageType.app);
    cluster.propose(1, "a");
    cluster.settle();
    expect(read(cluster, 3, "r")).toBe("accepted");
    cluster.settle();
    expect(answers(cluster, 3)).toEqual([[3, "r"]]);
    expect(cluster.node(3).raw.applied).toBe(2);
  });

  test("a read without a leader is refused", () => {
    expect(read(new Cluster([1, 2, 3]), 1, "r")).toBe("noLeader");
  });

  test("a leader without a majority answers no reads", () => {
    const cluster = clusterWithLeader();
    cluster.partition([1], [2, 3]);
    read(cluster, 1, "r");
    cluster.tick(5);
    expect(answers(cluster, 1)).toEqual([]);
  });

  test("the next regular heartbeat confirms a read if the first round of heartbeats was lost", () => {
    const cluster = clusterWithLeader();
    cluster.partition();
    read(cluster, 1, "r");
    cluster.settle();
    cluster.heal();
    cluster.tick(1);
    expect(answers(cluster, 1)).toEqual([[2, "r"]]);
  });

  test("a new leader answers reads only after it has committed an entry of its term", () => {
    const cluster = new Cluster([1, 2, 3]);
    cluster.passes = ({ type }) => type !== MessageType.app;
    cluster.elect(1);
    cluster.tick(1);
    read(cluster, 1, "r");
    read(cluster, 2, "s");
    cluster.tick(3);
    expect([...answers(cluster, 1), ...answers(cluster, 2)]).toEqual([]);
    cluster.heal();
    cluster.tick(2);
    expect(answers(cluster, 1)).toEqual([[2, "r"]]);
    expect(answers(cluster, 2)).toEqual([[2, "s"]]);
  });

  test("a single voter answers reads at once, but not before its first commit", () => {
    const cluster = new Cluster([1]);
    cluster.node(1).raw.campaign();
    const node = cluster.node(1);
    while (node.raw.role !== "leader") {
      node.drain();
      node.finishAppend();
    }
    read(cluster, 1, "early");
    node.drain();
    expect(answers(cluster, 1)).toEqual([]);
    cluster.settle();
    read(cluster, 1, "late");
    node.drain();
    expect(answers(cluster, 1)).toEqual([
      [2, "early"],
      [2, "late"],
    ]);
  });

  test("heartbeat responses for an earlier read do not confirm a later read with the same context", () => {
    const cluster = clusterWithLeader();
    read(cluster, 1, "same");
    cluster.settle();
    const responses = cluster.sentOf(MessageType.heartbeatResp).filter(({ context }) => context.length > 0);
    expect(responses.length).toBeGreaterThan(0);
    // The leader is disconnected. Then old heartbeat responses arrive.
    cluster.partition([2, 3]);
    read(cluster, 1, "same");
    cluster.settle();
    for (const response of responses) cluster.node(1).raw.step(response);
    cluster.node(1).drain();
    expect(answers(cluster, 1)).toEqual([[2, "same"]]);
  });

  test("heartbeat responses with unknown numbers confirm no reads", () => {
    const cluster = clusterWithLeader();
    cluster.partition();
    read(cluster, 1, "r");
    cluster.settle();
    const response = (context: Uint8Array): Message => {
      const message = newMessage(MessageType.heartbeatResp, member(1), member(2), 2);
      message.context = context;
      return message;
    };
    const { raw } = cluster.node(1);
    for (const context of [new Uint8Array(8).fill(255), new Uint8Array(3).fill(1), new Uint8Array(8)])
      raw.step(response(context));
    cluster.node(1).drain();
    expect(answers(cluster, 1)).toEqual([]);
    raw.step(response(new Uint8Array([1, 0, 0, 0, 0, 0, 0, 0])));
    cluster.node(1).drain();
    expect(answers(cluster, 1)).toEqual([[2, "r"]]);
  });

  test("a late heartbeat response does not undo a newer one", () => {
    const cluster = new Cluster([1, 2, 3, 4, 5]);
    cluster.elect(1);
    cluster.partition();
    for (const context of ["a", "b"]) {
      read(cluster, 1, context);
      cluster.settle();
    }
    const { raw } = cluster.node(1);
    const response = (from: number, position: number): void => {
      const message = newMessage(MessageType.heartbeatResp, member(1), member(from), 2);
      message.context = new Uint8Array([position, 0, 0, 0, 0, 0, 0, 0]);
      raw.step(message);
    };
    response(2, 2);
    response(2, 1);
    response(3, 2);
    cluster.node(1).drain();
    expect(answers(cluster, 1).map(([, context]) => context)).toEqual(["a", "b"]);
  });

  test("learners do not confirm reads", () => {
    const cluster = new Cluster([1, 2], {}, [3]);
    cluster.elect(1);
    cluster.partition([1, 3]);
    read(cluster, 1, "r");
    cluster.tick(2);
    expect(answers(cluster, 1)).toEqual([]);
  });

  test("waiting reads are answered when the leader becomes the only voter", () => {
    const cluster = new Cluster([1, 2]);
    cluster.elect(1);
    const { raw } = cluster.node(1);
    raw.proposeConfChange({ id: 1n, type: 1, nodeId: member(2), context: new Uint8Array(0) });
    cluster.node(1).drain();
    read(cluster, 1, "r");
    cluster.passes = ({ type }) => type !== MessageType.heartbeatResp;
    cluster.settle();
    expect(raw.status().config.voters).toEqual([member(1)]);
    expect(answers(cluster, 1)).toEqual([[2, "r"]]);
  });

  test("a removed leader answers no reads without a confirmation of the one remaining voter", () => {
    const cluster = new Cluster([1, 2]);
    cluster.elect(1);
    const { raw } = cluster.node(1);
    raw.proposeConfChange({ id: 1n, type: 1, nodeId: member(1), context: new Uint8Array(0) });
    cluster.settle();
    expect(raw.status()).toMatchObject({ role: "leader", config: { voters: [member(2)] } });
    cluster.partition([1], [2]);
    read(cluster, 1, "r");
    cluster.node(1).drain();
    cluster.tick(1);
    expect(answers(cluster, 1)).toEqual([]);
  });
});

test.each([1, 255, 256, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 53 - 1])(
  "the number %i of a read is the same after a heartbeat and its response",
  (position) => {
    expect(encodeRound(position).length).toBe(8);
    expect(decodeRound(encodeRound(position))).toBe(position);
  },
);

test("a leader refuses a read if too many are waiting", () => {
  const cluster = new Cluster([1, 2, 3]);
  cluster.elect(1);
  const read = () => cluster.node(1).raw.readIndex(new Uint8Array(8));
  expect(new Set(Array.from({ length: pendingReadsMax }, read))).toEqual(new Set(["accepted"]));
  expect(read()).toBe("tooManyReads");
});
