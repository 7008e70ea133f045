import { encodeMetadata } from "@quorate/api";
import { Backend } from "@quorate/backend";
import { silentLogger, utf8Encode } from "@quorate/base";
import { revisionKey } from "@quorate/mvcc";
import { encodeV2Store, AppliedState } from "@quorate/state";
import { Snapshotter, Wal } from "@quorate/wal";
import { expect, test } from "vitest";
import { tablesOf } from "@quorate/datadir/testing";
import type { Member } from "./member.ts";
import { Node, MemoryCluster } from "./testing/cluster.ts";
import { valueAt } from "./testing/lagging.ts";

const walDir = "/data/member/wal";
const snapDir = "/data/member/snap";

/**
 * Stops the only member, and changes its files as if it had written `count` entries, terms and revisions. The log only
 * has the snapshot of them.
 */
async function raiseNumbers(cluster: MemoryCluster, member: Member, count: number): Promise<void> {
  const { disk } = cluster.node("m1");
  cluster.node("m1").member = undefined;
  await cluster.settle(member.stop());
  const { membership } = member.stateMachine;
  const metadata = { index: count, term: count, confState: membership.confState() };
  disk.removeTree(walDir);
  const wal = await Wal.create(disk, walDir, encodeMetadata({ nodeId: member.id, clusterId: member.clusterId }));
  await new Snapshotter(disk, snapDir, silentLogger).save({ data: encodeV2Store(membership), metadata });
  await wal.saveSnapshot(metadata);
  wal.append({ term: count, vote: member.id, commit: count }, []);
  await wal.close();
  const backend = await cluster.settle(
    Backend.open(disk, `${snapDir}/db`, {
      clock: cluster.clock,
      logger: silentLogger,
      pageCacheBytesMax: 1 << 20,
      batchIntervalMs: 100,
      batchLimit: 1000,
    }),
  );
  const { meta } = tablesOf(backend);
  const progress = new AppliedState(meta);
  progress.advance(count, count);
  progress.write();
  for (const mark of ["scheduledCompactRev", "finishedCompactRev"]) {
    meta.put(utf8Encode(mark), revisionKey(count, 0, false));
  }
  await cluster.settle(backend.close());
}

test.each([31, 32])(
  "no data is lost in restarts and snapshots when index, term and revision exceed 2^%i",
  async (bits) => {
    const start = 2 ** bits - 5;
    const overrides = { snapshotCount: 10, snapshotCatchUpEntries: 5 };
    const cluster = await MemoryCluster.start(1, { overrides });
    await raiseNumbers(cluster, cluster.node("m1").running, start);
    let leader = await cluster.boot("m1");
    for (let restart = 0; restart < 8; restart++) {
      await cluster.clock.until(() => leader.isLeader && leader.publisher.isPublished);
      expect(leader.term).toBe(start + restart + 1);
      const outcome = await cluster.settle(cluster.put(leader, `k${restart}`, "v"));
      expect(outcome).toMatchObject({ kind: "put", revision: start + restart + 1 });
      cluster.kill("m1");
      leader = await cluster.boot("m1");
    }
    await cluster.clock.until(() => leader.isLeader && leader.publisher.isPublished);
    for (let i = 0; i < 30; i++) await cluster.settle(cluster.put(leader, `more${i}`, "v"));
    expect(leader.raftStatus().firstIndex).toBeGreaterThan(2 ** bits);
    cluster.nodes.set("m2", new Node("m2"));
    const added = await cluster.settle(leader.changes.add([cluster.node("m2").url], true));
    const second = await cluster.boot("m2", "existing");
    await cluster.clock.until(() => second.publisher.isPublished);
    await cluster.settle(leader.changes.promote(added.id));
    await cluster.settle(cluster.put(second, "last", "v"));
    await cluster.clock.until(() => valueAt(leader, "last") === "v" && valueAt(second, "last") === "v");
    for (const key of ["k0", "k7", "more29"]) expect(valueAt(second, key)).toBe("v");
    await cluster.settle(new Promise<void>((resolve, reject) => second.linearizable({ ready: resolve, fail: reject })));
    expect(new Set(await cluster.hashes()).size).toBe(1);
  },
);
