import { DiskError, utf8Encode } from "@quorate/base";
import { type Unsynced, WatchedDisk } from "@quorate/base/testing";
import { expect, test } from "vitest";
import type { Member } from "@quorate/member";
import { MemoryCluster, Node } from "@quorate/member/testing";

const names = ["m1", "m2", "m3"];

function threeMembers(): { cluster: MemoryCluster; watched: WatchedDisk[] } {
  const cluster = new MemoryCluster();
  const watched = names.map(() => new WatchedDisk());
  for (const [i, name] of names.entries()) cluster.nodes.set(name, new Node(name, watched[i]));
  return { cluster, watched };
}

/** Starts all members, and checks that they form one cluster. */
async function expectOneCluster(cluster: MemoryCluster): Promise<void> {
  for (const name of names) if (cluster.node(name).member === undefined) await cluster.boot(name, "new", names);
  await cluster.clock.until(() => cluster.leader() !== undefined);
  const leader = cluster.leader();
  expect(leader?.raftStatus().config.voters).toHaveLength(3);
  await cluster.settle(cluster.put(leader as never, "a", "1"));
  await cluster.clock.until(() => cluster.up().every((member) => member.applied === leader?.applied));
  expect(cluster.up()).toHaveLength(3);
  expect(new Set(await cluster.hashes()).size).toBe(1);
}

/**
 * Starts the members, each with a power cut at its disk operation `at`. Returns false if there are fewer operations.
 */
async function bootWithPowerCut(
  { cluster, watched }: ReturnType<typeof threeMembers>,
  at: number,
  survives: (operation: Unsynced) => boolean | number,
): Promise<boolean> {
  let cut = false;
  for (const [i, name] of names.entries()) {
    const disk = watched[i] as WatchedDisk;
    let steps = 0;
    disk.onStep = () => {
      steps += 1;
      if (steps !== at) return;
      cut = true;
      disk.crash(survives);
      throw new DiskError("power", "", "EIO");
    };
    const booted = await cluster.boot(name, "new", names).then(
      () => true,
      () => false,
    );
    disk.onStep = () => undefined;
    if (booted) cluster.kill(name);
  }
  return cut;
}

test("after power cuts at any step of the first start, the members form the configured cluster", async () => {
  for (const survives of [false, true]) {
    for (let at = 1; ; at++) {
      const started = threeMembers();
      const cut = await bootWithPowerCut(started, at, () => survives);
      if (!cut) break;
      await expectOneCluster(started.cluster);
    }
  }
}, 60_000);

/** Cuts the power directly before the first fsync of the WAL. */
function cutBeforeFirstSync(watched: WatchedDisk, survives: (operation: Unsynced) => boolean | number): void {
  let named = false;
  watched.onStep = ({ operation, path }) => {
    if (operation === "rename" && path.includes("wal")) named = true;
    if (!named || operation !== "sync" || !path.endsWith(".wal")) return;
    watched.onStep = () => undefined;
    watched.crash(survives);
    throw new DiskError("power", "", "EIO");
  };
}

test("a member whose first write to the log is torn does not start a smaller cluster", async () => {
  const probe = threeMembers();
  let size = 0;
  cutBeforeFirstSync(probe.watched[0] as WatchedDisk, (operation) => {
    if (operation.kind === "write") size = Math.max(size, operation.length);
    return true;
  });
  await probe.cluster.boot("m1", "new", names).catch(() => undefined);
  expect(size).toBeGreaterThan(100);
  let refusals = 0;
  for (let writtenBytes = 0; writtenBytes <= size; writtenBytes += Math.ceil(size / 5)) {
    const { cluster, watched: disks } = threeMembers();
    for (const [i, name] of names.entries()) {
      const one = disks[i] as WatchedDisk;
      cutBeforeFirstSync(one, (o) => (o.kind === "write" ? Math.min(writtenBytes, o.length) : true));
      await cluster.boot(name, "new", names).catch(() => undefined);
      one.onStep = () => undefined;
      expect(cluster.node(name).member, `${name} ${writtenBytes}`).toBeUndefined();
    }
    // It must not become leader alone, nor later if the operator believes that it joins an existing cluster.
    const early = await cluster.boot("m1", "existing", names).catch((error: unknown) => {
      if (String(error).includes("was interrupted")) refusals += 1;
    });
    await cluster.clock.advance(2500);
    expect(early?.isLeader ?? false, `torn after ${writtenBytes} bytes`).toBe(false);
    cluster.kill("m1");
    const first = await cluster.boot("m1", "new", names);
    await cluster.clock.advance(2500);
    expect(first.isLeader, `torn after ${writtenBytes} bytes`).toBe(false);
    cluster.kill("m1");
    const second = await cluster.boot("m2", "new", names);
    await cluster.clock.advance(2500);
    expect(second.isLeader, `torn after ${writtenBytes} bytes`).toBe(false);
    cluster.kill("m2");
    const third = await cluster.boot("m3", "new", names);
    await cluster.clock.advance(2500);
    expect(third.isLeader, `torn after ${writtenBytes} bytes`).toBe(false);
    await expectOneCluster(cluster);
  }
  expect(refusals).toBeGreaterThan(0);
}, 60_000);

test("an interrupted first start is not completed with other members", async () => {
  const { cluster, watched } = threeMembers();
  cutBeforeFirstSync(watched[0] as WatchedDisk, ({ kind }) => (kind === "write" ? 0 : true));
  await expect(cluster.boot("m1", "new", names)).rejects.toThrow();
  await expect(cluster.boot("m1", "new", ["m1", "m2"])).rejects.toThrow("it had another --initial-cluster");
  await expectOneCluster(cluster);
});

test("directories of a first start that was killed are fsynced before the next start acknowledges anything", async () => {
  for (let at = 1; ; at++) {
    const cluster = new MemoryCluster();
    const watched = new WatchedDisk();
    cluster.nodes.set("m1", new Node("m1", watched));
    let syncs = 0;
    watched.onStep = ({ operation, path }) => {
      if (operation === "syncDirectory") syncs += 1;
      if (syncs === at) throw new DiskError("kill", path, "EIO");
    };
    const booted = await cluster.boot("m1").catch(() => undefined);
    watched.onStep = () => undefined;
    if (booted !== undefined) break;
    const again = await cluster.boot("m1");
    await cluster.clock.until(() => again.isLeader);
    await cluster.settle(cluster.put(again, "a", "1"));
    cluster.kill("m1");
    const last = await cluster.boot("m1");
    await cluster.clock.until(() => last.stateMachine.store.revision === 2);
  }
});

test("a member can join after a power cut at any step of an earlier join", async () => {
  for (const survives of [false, true]) {
    for (let at = 1; ; at++) {
      const cluster = await MemoryCluster.start(1);
      const leader = cluster.node("m1").running;
      await cluster.settle(cluster.put(leader, "a", "1"));
      const watched = new WatchedDisk();
      cluster.nodes.set("m2", new Node("m2", watched));
      await cluster.settle(leader.changes.add([cluster.node("m2").url], true));
      let steps = 0;
      let cut = false;
      watched.onStep = () => {
        steps += 1;
        if (steps !== at) return;
        cut = true;
        cluster.node("m2").member?.abandon();
        cluster.node("m2").member = undefined;
        watched.crash(() => survives);
        throw new DiskError("power", "", "EIO");
      };
      const joining = await cluster.boot("m2", "existing").catch(() => undefined);
      await cluster.clock.until(() => cut || joining?.applied === leader.applied);
      await cluster.clock.advance(200);
      watched.onStep = () => undefined;
      if (!cut) break;
      const stopped = cluster.node("m2").member;
      cluster.node("m2").member = undefined;
      stopped?.abandon();
      const again = await cluster.boot("m2", "existing").catch((error: unknown) => {
        throw new Error(`after a power cut at step ${at}, survives ${survives}: ${String(error)}`);
      });
      await cluster.clock.until(() => again.applied === leader.applied && again.publisher.isPublished);
      const found = again.stateMachine.store.range({ key: utf8Encode("a") });
      expect(found.kind === "ok" && found.count).toBe(1);
    }
  }
}, 60_000);

test("a joining member that is restarted before it has received any entry knows the other members", async () => {
  const cluster = await MemoryCluster.start(2);
  const leader = cluster.leader() as Member;
  await cluster.clock.advance(6000);
  cluster.nodes.set("m3", new Node("m3"));
  await cluster.settle(leader.changes.add([cluster.node("m3").url], false));
  await cluster.boot("m3", "existing");
  cluster.kill("m3", () => true);
  const { storage } = await cluster.boot("m3", "existing");
  expect(storage.initial.entries).toEqual([]);
  expect(storage.remotes.map(({ name }) => name).sort()).toEqual(["m1", "m2"]);
});

test("a member starts on a disk that is mounted below a file system without fsyncs of directories", async () => {
  const watched = new WatchedDisk();
  watched.makeDirectory("/data");
  watched.onStep = ({ operation, path }) => {
    if (operation === "syncDirectory" && path === "/") throw new DiskError(operation, path, "EINVAL");
  };
  const cluster = new MemoryCluster();
  cluster.nodes.set("m1", new Node("m1", watched));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader);
});
