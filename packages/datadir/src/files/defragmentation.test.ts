import { encodeCompactionRequest, KvError } from "@quorate/api";
import { checkDatabase } from "@quorate/backend";
import { DiskError, type LogFields, type Logger } from "@quorate/base";
import { WatchedDisk } from "@quorate/base/testing";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import type { Member } from "@quorate/member";
import { MemoryCluster, Node } from "@quorate/member/testing";

interface FragmentedMember {
  readonly cluster: MemoryCluster;
  readonly member: Member;
  readonly disk: WatchedDisk;
  /** Log messages about defragmentations. */
  readonly messages: string[];
}

/** Starts one member with a database of more than 1 MB that is mostly free after a compaction. */
async function startFragmented(): Promise<FragmentedMember> {
  const messages: string[] = [];
  const logger: Logger = {
    log: (_level, message: string, _fields?: LogFields) => {
      if (message.includes("defragment")) messages.push(message);
    },
  };
  const cluster = new MemoryCluster({ logger });
  const disk = new WatchedDisk();
  cluster.nodes.set("m1", new Node("m1", disk));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader && member.publisher.isPublished);
  for (let i = 0; i < 100; i++) await cluster.settle(cluster.put(member, "k", `${i}`.padEnd(10_000, "x")));
  await compact(cluster, member);
  return { cluster, member, disk, messages };
}

async function compact(cluster: MemoryCluster, member: Member): Promise<void> {
  const body = encodeCompactionRequest({ revision: member.stateMachine.store.revision });
  await cluster.settle(
    new Promise((resolve, reject) => {
      member.propose(RequestKind.compaction, body, { settle: resolve, fail: reject }, anonymous);
    }),
  );
}

const finished = "finished defragmenting directory";

test("a defragmentation directly after a compaction frees disk space, and writes continue meanwhile", async () => {
  const { cluster, member } = await startFragmented();
  const before = member.storage.backend.size();
  let ended = false;
  const done = member.storage.defragmentation.run().finally(() => {
    ended = true;
  });
  let writes = 0;
  while (!ended) {
    await cluster.settle(cluster.put(member, `meanwhile ${writes}`, "v"));
    writes += 1;
  }
  await done;
  expect(writes).toBeGreaterThan(0);
  expect(before).toBeGreaterThan(1_000_000);
  expect(member.storage.backend.size()).toBeLessThan(200_000);
  member.verify();
  await cluster.settle(member.storage.backend.commit());
  cluster.kill("m1");
  expect([...checkDatabase(cluster.node("m1").disk, "/data/member/snap/db")]).toEqual([]);
  const again = await cluster.boot("m1");
  await cluster.clock.until(() => again.isLeader);
  const found = again.stateMachine.store.range({ key: new TextEncoder().encode(`meanwhile ${writes - 1}`) });
  expect(found).toMatchObject({ kind: "ok", count: 1 });
});

test("requests for a defragmentation during another one share the next run", async () => {
  const { cluster, member, messages } = await startFragmented();
  const { defragmentation } = member.storage;
  const all = Promise.all([1, 2, 3, 4].map(() => defragmentation.run()));
  expect(defragmentation.isRunning).toBe(true);
  await cluster.settle(all);
  expect(defragmentation.isRunning).toBe(false);
  expect(messages.filter((message) => message === finished).length).toBe(2);
  await cluster.settle(defragmentation.run());
  expect(messages.filter((message) => message === finished).length).toBe(3);
});

test("a defragmentation fails if the disk has too little space, and the member continues", async () => {
  const { cluster, member, disk } = await startFragmented();
  disk.free = 1_000_000;
  await expect(cluster.settle(member.storage.defragmentation.run())).rejects.toThrow("the disk has 1000000 free");
  disk.free = Number.POSITIVE_INFINITY;
  disk.onStep = ({ operation, path }) => {
    if (operation === "write" && path.includes("db.tmp")) throw new DiskError(operation, path, "ENOSPC");
  };
  await expect(cluster.settle(member.storage.defragmentation.run())).rejects.toThrow("ENOSPC");
  expect(disk.list("/data/member/snap").filter((name) => name.startsWith("db"))).toEqual(["db"]);
  await cluster.settle(cluster.put(member, "after", "v"));
  disk.onStep = () => undefined;
  await cluster.settle(member.storage.defragmentation.run());
  expect(member.storage.backend.size()).toBeLessThan(200_000);
});

test("a running and a waiting defragmentation fail with `stopped` when the member stops", async () => {
  const { cluster, member } = await startFragmented();
  const { defragmentation } = member.storage;
  const codes = [defragmentation.run(), defragmentation.run()].map((run) =>
    run.then(
      () => "done",
      (error: unknown) => (error instanceof KvError ? error.code : String(error)),
    ),
  );
  cluster.node("m1").member = undefined;
  await cluster.settle(member.stop());
  expect(await cluster.settle(Promise.all(codes))).toEqual(["stopped", "stopped"]);
  const again = await cluster.boot("m1");
  await cluster.clock.until(() => again.isLeader);
});

test("a defragmentation does not wait for a compaction that a long read delays", async () => {
  const { cluster, member } = await startFragmented();
  await cluster.settle(cluster.put(member, "k", "newer"));
  const cursor = member.stateMachine.store.rangeCursor({ key: new TextEncoder().encode("k") }, true);
  await cluster.settle(cluster.put(member, "k", "newest"));
  await compact(cluster, member);
  const startedMs = cluster.clock.nowMs();
  await cluster.settle(member.storage.defragmentation.run());
  expect(member.stateMachine.store.compacting).toBe(true);
  expect(cluster.clock.nowMs() - startedMs).toBeLessThan(1500);
  if ("close" in cursor) cursor.close();
});
