import { encodeAuthRoleAddRequest, membershippb } from "@quorate/api";
import { InvariantError } from "@quorate/base";
import { anonymous, type ApplyResult, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import type { Member } from "../member.ts";
import { type Node, MemoryCluster } from "../testing/cluster.ts";

/** Starts three members. Returns the leader and the node of a follower. */
async function start(): Promise<{ cluster: MemoryCluster; leader: Member; other: Node }> {
  const cluster = await MemoryCluster.start(3, { overrides: { requestBytesMax: 20 * 1024 * 1024 } });
  await cluster.clock.advance(100);
  const leader = cluster.leader() as Member;
  const other = [...cluster.nodes.values()].find(({ member }) => member !== leader) as Node;
  return { cluster, leader, other };
}

function setDowngrade(cluster: MemoryCluster, member: Member, enabled: boolean): Promise<ApplyResult> {
  const body = membershippb.encodeDowngradeInfoSetRequest({ enabled, ver: enabled ? "3.5.0" : "" });
  return cluster.settle(
    new Promise((settle, fail) => member.propose(RequestKind.downgradeInfoSet, body, { settle, fail }, anonymous)),
  );
}

const refusal = ({ name }: Node, reason: string): object => ({
  code: "notCapable",
  explanation: expect.stringMatching(new RegExp(`member ${name} \\(\\w+\\) ${reason}`)) as unknown,
});

test.each([
  ["etcd 3.4", { server: "3.4.23" }, "runs version 3.4.23"],
  ["a release that announces other features", { server: "3.6.14", features: ["other"] }, "runs a release of Quorate"],
])("a downgrade does not reach the log until a member with %s is upgraded", async (_name, program, reason) => {
  const { cluster, leader, other } = await start();
  const upgraded = other.program;
  other.program = program;
  const { committed } = leader;
  await expect(setDowngrade(cluster, leader, true)).rejects.toMatchObject(refusal(other, reason));
  await cluster.clock.advance(500);
  expect(leader.committed).toBe(committed);
  other.program = upgraded;
  await setDowngrade(cluster, leader, true);
  expect(leader.stateMachine.downgrade.isEnabled).toBe(true);
});

test.each(["3.5.35", "3.6.14", "3.7.3"])(
  "a member of version %s that announces nothing supports a downgrade",
  async (server) => {
    const { cluster, leader, other } = await start();
    other.program = { server };
    await setDowngrade(cluster, leader, true);
    expect(leader.stateMachine.downgrade.isEnabled).toBe(true);
  },
);

test("an earlier answer does not count after a member has started with etcd 3.4", async () => {
  const { cluster, leader, other } = await start();
  await cluster.settle(leader.features.require("downgrade"));
  other.program = { server: "3.4.23" };
  await expect(setDowngrade(cluster, leader, true)).rejects.toMatchObject(refusal(other, "runs version 3.4.23"));
});

test("a member that is down prevents the start of a downgrade, but not its end", async () => {
  const { cluster, leader, other } = await start();
  cluster.kill(other.name);
  await expect(setDowngrade(cluster, leader, true)).rejects.toMatchObject(refusal(other, "does not answer"));
  await cluster.boot(other.name);
  await setDowngrade(cluster, leader, true);
  cluster.kill(other.name);
  await setDowngrade(cluster, leader, false);
  expect(leader.stateMachine.downgrade.isEnabled).toBe(false);
});

test("a learner that has not started prevents a downgrade", async () => {
  const { cluster, leader } = await start();
  await cluster.clock.advance(6000);
  await cluster.settle(leader.changes.add(["http://m4:2380"], true));
  await expect(setDowngrade(cluster, leader, true)).rejects.toMatchObject({
    explanation: expect.stringMatching(/member \w+ does not answer/) as unknown,
  });
});

test("the first role and a request of 10 MiB are accepted while a member is down", async () => {
  const { cluster, leader, other } = await start();
  cluster.kill(other.name);
  const role = encodeAuthRoleAddRequest({ name: "first" });
  await cluster.settle(
    new Promise((settle, fail) => leader.propose(RequestKind.authRoleAdd, role, { settle, fail }, anonymous)),
  );
  expect(leader.stateMachine.auth.revision).toBe(2);
  expect((await cluster.settle(cluster.put(leader, "k", "x".repeat(10 * 1024 * 1024)))).kind).toBe("put");
});

test("a kind of request without a recorded feature cannot be proposed", async () => {
  const { leader } = await start();
  const waiter = { settle: () => undefined, fail: () => undefined };
  for (const kind of [RequestKind.authUserGet, 4711]) {
    expect(() => leader.propose(kind, new Uint8Array(0), waiter, anonymous)).toThrow(InvariantError);
  }
});
