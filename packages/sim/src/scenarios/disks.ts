/** Failing and slow disks: D18, D20, D21, D23, D24. */
import { largestLimits } from "@quorate/base";
import { busyPlan } from "./load.ts";
import type { Scenario } from "./scenario-cluster.ts";

const fullDisk: Scenario = {
  id: "D18",
  title: "a member with a full disk stops at once, and recovers when there is room again",
  members: 3,
  plan: { walSegmentBytes: 4096 },
  run: async (cluster) => {
    const [, victim] = await cluster.ready();
    const node = cluster.node(victim);
    node.disk.faults.room = 6_000;
    for (let i = 0; i < 60 && node.isUp; i++) await cluster.mustPut(`k${i}`, "x".repeat(500));
    cluster.expect(!node.isUp, "D18", "a member with a full disk goes on");
    await cluster.mustPut("a", "1");
    node.disk.faults.room = Number.POSITIVE_INFINITY;
    await cluster.bootAndWait(victim);
    await cluster.mustPut("b", "2");
    await cluster.converged();
  },
};

const failingSync: Scenario = {
  id: "D20",
  title: "a member stops after a failed sync without acknowledging the batch, and recovers at its restart",
  members: 3,
  plan: busyPlan,
  run: async (cluster) => {
    await cluster.ready();
    cluster.clients.start(3);
    for (let n = 0; n < 50; n++) {
      const victim = cluster.others()[n % 3] as string;
      cluster.node(victim).disk.faults.syncFailures = 1;
      await cluster.until(
        `${victim} to stop after a failed sync`,
        () => cluster.node(victim).downReason === "failed",
        5_000,
      );
      cluster.expect(cluster.node(victim).disk.faults.syncFailures === 0, "D20", "it ended for another reason");
      await cluster.bootAndWait(victim);
      await cluster.mustPut("y", String(n));
    }
    cluster.clients.running = false;
    await cluster.wait(10_000);
    await cluster.converged();
  },
};

const slowDisk: Scenario = {
  id: "D23",
  title:
    "a leader keeps its role when its syncs take 300 ms, and is replaced within three seconds when they take 2 s or stall for 30 s",
  members: 3,
  plan: { syncJitterUs: 100 },
  run: async (cluster) => {
    let [leader] = await cluster.ready();
    const { term } = cluster.member(leader);
    cluster.node(leader).disk.faults.slowUs = 300_000;
    for (let i = 0; i < 10; i++) await cluster.mustPut(`k${i}`, "1");
    cluster.expect(cluster.member(leader).term === term, "D23", "syncs of 300 ms cost an election");
    cluster.node(leader).disk.faults.slowUs = 0;
    await cluster.wait(3_000);
    for (const how of ["slow", "stalled"] as const) {
      const { faults } = cluster.node(leader).disk;
      const fromUs = cluster.world.scheduler.nowUs;
      if (how === "slow") faults.slowUs = 2_000_000;
      else faults.stalledUntilUs = fromUs + 30_000_000;
      const waiting = cluster.attempt(cluster.put(leader, how, "1"));
      const former = leader;
      await cluster.until("another to lead", () => ![undefined, former].includes(cluster.leaderNow()), 3_000);
      leader = (await cluster.leader()) ?? former;
      await cluster.mustPut("after", how);
      const tookMs = (cluster.world.scheduler.nowUs - fromUs) / 1000;
      cluster.expect(tookMs <= 3_000, "D23", `the first write took ${tookMs} ms`);
      faults.slowUs = 0;
      await cluster.wait(32_000);
      cluster.expect(waiting.state !== "open", "D23", "nobody has told what became of the put");
      cluster.expect(
        cluster.node(former).log.durable.last === cluster.node(former).log.last,
        "D23",
        "it has not caught up",
      );
      cluster.expect(cluster.leaderNow() === leader, "D23", "the one that is well does not lead on");
    }
    await cluster.converged();
  },
};

const slowFollower: Scenario = {
  id: "D24",
  title: "a follower with a slow disk slows down writes by at most a fifth, and catches up",
  members: 3,
  plan: { syncJitterUs: 0, latencyJitterUs: 0, turnJitterUs: 0 },
  run: async (cluster) => {
    const [leader, slow] = await cluster.ready();
    const timed = async (): Promise<number> => {
      const startedUs = cluster.world.scheduler.nowUs;
      for (let i = 0; i < 30; i++) await cluster.put(leader, "k", String(i));
      return cluster.world.scheduler.nowUs - startedUs;
    };
    const before = await timed();
    cluster.node(slow).disk.faults.slowUs = 200_000;
    const during = await timed();
    cluster.expect(during <= before * 1.2, "D24", `30 writes take ${during} µs instead of ${before}`);
    cluster.node(slow).disk.faults.slowUs = 0;
    await cluster.converged();
  },
};

const failingRead: Scenario = {
  id: "D21",
  title:
    "a member that cannot read its log, a snapshot or the database refuses to start, names the file and changes nothing",
  members: 3,
  plan: { walSegmentBytes: 4096, snapshotCount: 20, catchUpEntries: 5 },
  run: async (cluster) => {
    const [, victim] = await cluster.ready();
    const node = cluster.node(victim);
    for (let i = 0; i < 60; i++) await cluster.mustPut(`k${i}`, "x".repeat(200));
    await cluster.converged();
    await cluster.wait(1_000);
    cluster.kill(victim);
    const files = node.disk.names.files().map(({ path }) => path);
    const segments = files.filter((path) => path.endsWith(".wal")).sort();
    const snapshots = files.filter((path) => path.endsWith(".snap")).sort();
    cluster.expect(segments.length > 2 && snapshots.length > 0, "script", files.join(" "));
    const content = (): string =>
      node.disk.names
        .files()
        .map(({ path, inode }) => `${path} ${inode.pages.size}`)
        .join();
    const before = content();
    for (const path of [segments[segments.length - 2], segments.at(-1), snapshots.at(-1), "/data/member/snap/db"]) {
      node.disk.faults.unreadable = path as string;
      cluster.boot(victim);
      await cluster.until(`${victim} to be refused`, () => node.downReason === "refused");
      cluster.expect(
        node.startError.includes(path as string),
        "D21",
        `${path} cannot be read; it says: ${node.startError}`,
      );
      cluster.expect(node.startError.includes("EIO"), "D21", `the reason is missing: ${node.startError}`);
      cluster.expect(content() === before, "D21", `the refused start has changed ${before} to ${content()}`);
    }
    node.disk.faults.unreadable = "";
    await cluster.bootAndWait(victim);
    await cluster.mustPut("after", "1");
    await cluster.converged();
  },
};

const failingPage: Scenario = {
  id: "D21b",
  title: "a member that cannot read a page of its database stops and names the file",
  members: 3,
  options: { overrides: { memory: { ...largestLimits, pageCache: 65_536 } } },
  run: async (cluster) => {
    const [, victim] = await cluster.ready();
    const node = cluster.node(victim);
    for (let i = 0; i < 100; i++) await cluster.mustPut(`k${i}`, "x".repeat(4_000));
    await cluster.converged();
    await cluster.wait(1_000);
    node.disk.faults.unreadable = "/data/member/snap/db";
    for (let i = 0; i < 100 && node.isUp; i++) {
      await cluster.mustPut(`k${i}`, "y");
      await cluster.wait(20);
    }
    await cluster.until(`${victim} to stop`, () => node.downReason === "failed");
    const countLogged = cluster.world.notes
      .map(({ text }) => text)
      .filter((text) => text.startsWith(`${victim} stops: `));
    cluster.expect(
      countLogged.length === 1 &&
        /\/data\/member\/snap\/db.*EIO|EIO.*\/data\/member\/snap\/db/.test(countLogged.join()),
      "D21",
      countLogged.join(),
    );
    node.disk.faults.unreadable = "";
    await cluster.bootAndWait(victim);
    await cluster.converged();
  },
};

export const diskScenarios: readonly Scenario[] = [
  fullDisk,
  failingSync,
  failingRead,
  failingPage,
  slowDisk,
  slowFollower,
];
