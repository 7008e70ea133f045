import { Backend } from "@quorate/backend";
import { DiskError, silentLogger, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { BootError, toBootError } from "@quorate/datadir";
import { Node, MemoryCluster } from "../testing/cluster.ts";

/** Changes the database of a stopped member, starts the member, and returns the error. */
async function refusalAfter(change: (backend: Backend) => void): Promise<unknown> {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  await cluster.settle(cluster.put(member, "a", "1"));
  cluster.node("m1").member = undefined;
  await cluster.settle(member.stop());
  const options = {
    clock: cluster.clock,
    logger: silentLogger,
    pageCacheBytesMax: 1024 * 1024,
    batchIntervalMs: 100,
    batchLimit: 1000,
  };
  const backend = await cluster.settle(Backend.open(cluster.node("m1").disk, "/data/member/snap/db", options));
  change(backend);
  await cluster.settle(backend.close());
  return await cluster.boot("m1").catch((error: unknown) => error);
}

test("a start with a damaged row in the database is refused with the name of the file", async () => {
  const rows: readonly (readonly [bucket: string, key: string, reason: RegExp])[] = [
    [
      "key",
      "of nineteen bytes..",
      /^\/data\/member\/snap\/db: bucket key: .* \(--data-dir\); keep .* doctor \/data`.*$/,
    ],
    [
      "members",
      "0123456789abcdef",
      /^\/data\/member\/snap\/db: a row cannot be read: SyntaxError.* \(--data-dir\); keep .* doctor \/data`.*$/,
    ],
  ];
  for (const [bucket, key, reason] of rows) {
    const refusal = await refusalAfter(({ batch }) => batch.put(utf8Encode(bucket), utf8Encode(key), utf8Encode("{")));
    expect(refusal, bucket).toBeInstanceOf(BootError);
    expect((refusal as Error).message, bucket).toMatch(reason);
  }
});

test("a start with a missing WAL segment is refused with one line that names the segment", async () => {
  const cluster = new MemoryCluster({ overrides: { walSegmentBytes: 2048 } });
  cluster.nodes.set("m1", new Node("m1"));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader);
  for (let i = 0; i < 30; i++) await cluster.settle(cluster.put(member, `k${i}`, "v".repeat(200)));
  cluster.node("m1").member = undefined;
  await cluster.settle(member.stop());
  const { disk } = cluster.node("m1");
  const segments = disk.list("/data/member/wal").filter((name) => name.endsWith(".wal"));
  expect(segments.length).toBeGreaterThan(2);
  disk.remove(`/data/member/wal/${segments[1]}`);
  const refusal = await cluster.boot("m1").catch((error: unknown) => error);
  expect(refusal).toBeInstanceOf(BootError);
  expect((refusal as Error).message).toMatch(
    /^\/data\/member\/wal: .* 0000000000000001 is missing \(--data-dir\); keep .* doctor \/data`.*$/,
  );
});

test("a start that the disk refuses says what to do for each usual cause", () => {
  const refusals = ["EACCES", "ENOSPC", "EBUSY", "EROFS"].map(
    (code) => toBootError({ dataDir: "/data" }, new DiskError("open", "/wal", code)).message,
  );
  expect(refusals).toEqual([
    expect.stringMatching(/^--data-dir \/data: cannot open \/wal: EACCES .*'chown -R'$/),
    expect.stringMatching(/free some space/),
    expect.stringMatching(/use a directory below it/),
    expect.stringMatching(/mount it for writing/),
  ]);
});
