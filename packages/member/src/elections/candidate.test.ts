import { MemoryDisk } from "@quorate/base/testing";
import { type Message, MessageType } from "@quorate/raft";
import { expect, test } from "vitest";
import { Node, MemoryCluster } from "../testing/cluster.ts";

test("a candidate requests votes only after its new term and its own vote are durable", async () => {
  const cluster = new MemoryCluster({ overrides: { preVote: false } });
  const names = ["m1", "m2", "m3"];
  let slowMember = "";
  let release: (() => void)[] = [];
  for (const name of names) {
    const syncDelay = (): Promise<void> =>
      slowMember === name ? new Promise((resolve) => release.push(resolve)) : Promise.resolve();
    cluster.nodes.set(name, new Node(name, new MemoryDisk({ syncDelay })));
  }
  for (const name of names) await cluster.boot(name, "new", names);
  await cluster.clock.until(() => cluster.up().every((member) => member.publisher.isPublished));
  const leader = cluster.nameOf(cluster.leader() as NonNullable<ReturnType<MemoryCluster["leader"]>>);
  const [candidate, witness] = names.filter((name) => name !== leader) as [string, string];

  const requestedTerms: number[] = [];
  const listener = cluster.node(witness).running;
  const step = listener.step.bind(listener);
  listener.step = (message: Message) => {
    if (message.type === MessageType.vote) requestedTerms.push(message.term);
    step(message);
  };
  // The candidate receives no more heartbeats, so it starts an election. Its disk does not finish the fsync.
  cluster.cut(leader, candidate);
  slowMember = candidate;
  const { term } = cluster.node(candidate).running;
  await cluster.clock.until(() => cluster.node(candidate).running.term > term);
  await cluster.clock.advance(200);
  expect(requestedTerms).toEqual([]);
  slowMember = "";
  for (const resolve of release) resolve();
  release = [];
  await cluster.clock.until(() => requestedTerms.length > 0);
  expect(requestedTerms[0]).toBe(term + 1);
});
