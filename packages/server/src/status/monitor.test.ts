import { answered, silentLogger } from "@quorate/base";
import { MemoryCluster, Node } from "@quorate/member/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { StatusMonitor } from "./monitor.ts";
import { noteJoinRequest } from "./successors.ts";

test.each([
  ["its leader", false],
  ["another follower", true],
])(
  "a member that finds %s too old shows it as fenced, although the leader calls it healthy",
  async (who, hasQuorum) => {
    const cluster = await MemoryCluster.start(3);
    const leader = cluster.leader();
    const [observer, other] = cluster.up().filter((member) => member !== leader);
    const parts = {
      logger: silentLogger,
      activeSince: () => 1,
      dialError: () => undefined,
      diskState: () => ({ kind: "working" }),
    };
    const views = new Map(
      cluster
        .up()
        .map((member) => [
          member.options.advertisePeerUrls[0],
          new StatusMonitor(member, parts).ownView(new Uint8Array()),
        ]),
    );
    const old = who === "its leader" ? [leader, other] : [other];
    for (const member of old) cluster.node(cluster.nameOf(member)).program.release = "0.11.0";
    const name = cluster.nameOf(observer);
    cluster.kill(name);
    const post = async (url) => answered({ status: 200, bytes: views.get(url) });
    const monitor = new StatusMonitor(await cluster.boot(name), { ...parts, post });
    await cluster.clock.advance(500);

    const status = await cluster.settle(monitor.read());
    const fenced = status.members.filter(({ state, fenceKind }) => state === "fenced" && fenceKind === "outdated");
    expect([new Set(fenced.map(({ id }) => id)), status.hasQuorum]).toEqual([
      new Set(old.map(({ id }) => id)),
      hasQuorum,
    ]);
  },
);

const usualParts = {
  logger: silentLogger,
  activeSince: () => 1,
  dialError: () => undefined,
  diskState: () => ({ kind: "working" }),
};

test.each([
  ["a pending voter", "refused", false],
  ["a learner", "", true],
])("the leader reports a closed peer port of %s as %j, until that port opens", async (_, expected, isLearner) => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(6000);
  const leader = cluster.leader();
  const node = Object.assign(new Node("m4"), { isPortClosed: true });
  await cluster.settle(leader.changes.add([node.url], isLearner));
  cluster.nodes.set("m4", node);
  await cluster.boot("m4", "existing");
  let error = "refused";
  const monitor = new StatusMonitor(leader, { ...usualParts, checkConnection: async () => error });
  monitor.start();
  onTestFinished(() => monitor.stop());
  const errors = () => monitor.latest.members.map(({ callError }) => callError).join("");
  await cluster.clock.advance(4000);
  expect(errors()).toBe(expected);
  error = "";
  await cluster.clock.advance(1500);
  expect(errors()).toBe("");
});

test.each([
  ["its name and another address", true, {}],
  ["another name", false, { name: "m9" }],
  ["etcd's flags", false, { start: undefined }],
])("whether a machine with %s shows as the successor of a dead member while it asks is %s", async (_, shows, more) => {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  const name = cluster.nameOf(cluster.up().find((member) => member !== leader));
  const monitor = new StatusMonitor(leader, usualParts);
  const successors = () => monitor.latest.members.flatMap(({ successor }) => successor ?? []);
  const peerUrls = ["http://new:2380"];
  noteJoinRequest(leader, JSON.stringify({ rejoin: { name, peerUrls, start: { token: "t" }, ...more } }));
  expect(successors()).toEqual([]);
  cluster.kill(name);
  await cluster.clock.advance(3000);
  expect(successors()).toEqual(shows ? [{ peerUrls, replaceAfterMs: 300_000 }] : []);
  await cluster.clock.advance(10_000);
  expect(successors()).toEqual([]);
});

test.each(["", "/run/started"])(
  "a member with QUORATE_STARTED_FILE=%j tells whether it runs under the unit",
  async (path) => {
    vi.stubEnv("QUORATE_STARTED_FILE", path);
    onTestFinished(() => void vi.unstubAllEnvs());
    const monitor = new StatusMonitor((await MemoryCluster.start(1)).leader(), usualParts);
    expect(monitor.latest.members.map(({ isUnderUnit }) => isUnderUnit)).toEqual([path !== ""]);
  },
);
