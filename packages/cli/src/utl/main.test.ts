/**
 * Compares quorateutl with etcdutl 3.6 on snapshots of real etcd. These tests are skipped if the data or the tool is
 * missing.
 */
import { existsSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeKeyValue } from "@quorate/api";
import { Backend } from "@quorate/backend";
import { silentLogger, utf8Encode } from "@quorate/base";
import { NodeClock, NodeDisk } from "@quorate/platform";
import { afterAll, describe, expect, test } from "vitest";
import { isPosix } from "../../../../tests/support/system.ts";
import { etcdutl, golden, quorateutl, runEtcdutl, Scratch } from "../testing/utl.ts";

const scratch = new Scratch();
afterAll(() => scratch.remove());

describe("snapshots of real etcd", () => {
  const snapshots = [
    "etcd-3.4/final.snapshot.db",
    "etcd-3.4/stage2-compacted-at-tombstone-6.snapshot.db",
    "etcd-3.5/final.snapshot.db.gz",
    "etcd-3.6/final.snapshot.db.gz",
    "etcd-3.7/final.snapshot.db.gz",
  ];

  test.skipIf(!existsSync(etcdutl("3.6"))).each(snapshots)(
    "quorateutl and etcdutl 3.6 print the same status of %s in every format",
    async (name) => {
      const path = scratch.snapshot(name);
      for (const form of ["simple", "json", "fields", "table", "protobuf"]) {
        const args = ["snapshot", "status", path, "-w", form];
        expect(await quorateutl(...args)).toEqual(runEtcdutl("3.6", args));
      }
    },
  );

  test("the status of an etcd 3.6 snapshot has the revision and version of its manifest", async () => {
    const manifest = JSON.parse(readFileSync(join(golden, "etcd-3.6/single.manifest.json"), "utf8")) as {
      final_revision: number;
    };
    const { out } = await quorateutl(
      "snapshot",
      "status",
      scratch.snapshot("etcd-3.6/final.snapshot.db.gz"),
      "-w",
      "json",
    );
    expect(JSON.parse(out)).toMatchObject({ revision: manifest.final_revision, version: "3.6.0" });
  });

  test("a complete database passes the check, and a truncated one fails", async () => {
    const path = scratch.snapshot("etcd-3.6/final.snapshot.db.gz");
    expect(await quorateutl("check", path)).toEqual({ code: 0, out: "OK\n", err: "" });
    const cut = scratch.path("cut.db");
    writeFileSync(cut, readFileSync(path).subarray(0, 30_000));
    const checked = await quorateutl("check", cut);
    expect([checked.code, checked.err]).toEqual([1, `Error: 1 errors found in ${cut}\n`]);
    const { code, err } = await quorateutl("snapshot", "status", cut);
    expect(code).toBe(1);
    expect(err).toContain("Error: snapshot file integrity check failed. 1 errors found.\n");
  });

  test("wal dump prints all records and does not change the WAL", async () => {
    const folder = scratch.dataDir("etcd-3.6/crash.data.tar.gz");
    const { code, out } = await quorateutl("wal", "dump", folder);
    expect(code).toBe(0);
    expect(out).toMatch(/^0{16}-0{16}\.wal\n/m);
    expect(out).toMatch(/ {2}\d+ {2}snapshot index=0 term=0/);
    expect(out).toMatch(/ {2}\d+ {2}entry term=1 index=1 confChange addNode [0-9a-f]+ /);
    expect(out).toMatch(/ {2}\d+ {2}entry term=2 index=\d+ normal put "d\/24" "w24"\n/);
    expect(out).toMatch(/\n\d+ records\n$/);
    expect((await quorateutl("wal", "dump", folder)).out).toBe(out);
  });
});

test("the status of a snapshot shows revisions above 32 bits correctly", async () => {
  const path = scratch.path("old-cluster.db");
  const options = { pageCacheBytesMax: 1_000_000, batchIntervalMs: 100, batchLimit: 10_000 };
  const backend = await Backend.open(new NodeDisk(), path, {
    ...options,
    clock: new NodeClock(),
    logger: silentLogger,
  });
  const bucket = utf8Encode("key");
  backend.batch.createBucket(bucket);
  const revision = 5_000_000_000;
  const row = Buffer.alloc(17, "_");
  row.writeBigUInt64BE(BigInt(revision), 0);
  row.writeBigUInt64BE(0n, 9);
  backend.batch.put(bucket, row, encodeKeyValue({ key: utf8Encode("a"), modRevision: revision }));
  await backend.close();
  expect(JSON.parse((await quorateutl("snapshot", "status", path, "-w", "json")).out)).toMatchObject({
    revision,
    totalKey: 1,
  });
});

// Messages and statuses as printed by etcdutl 3.6.14.
test.each([
  [["snapshot", "status", "nofile"], 1, "Error: stat nofile: no such file or directory\n"],
  [["snapshot", "status"], 128, "Error: snapshot status requires exactly one argument\n"],
  [["snapshot", "status", "a", "b"], 128, "Error: snapshot status requires exactly one argument\n"],
  [["snapshot", "status", "x", "-w", "bogus"], 4, "Error: unsupported output format\n"],
])("quorateutl %j fails like etcdutl 3.6", async (args, code, err) => {
  expect(await quorateutl(...args)).toEqual({ code, out: "", err });
});

test("check and wal dump refuse other files in one line", async () => {
  const path = scratch.path("zeros.db");
  writeFileSync(path, new Uint8Array(10));
  expect((await quorateutl("check", path)).code).toBe(1);
  expect(await quorateutl("wal", "dump", "nowhere")).toEqual({
    code: 1,
    out: "",
    err: "Error: nowhere: no write-ahead log found; give a data directory or its member/wal\n",
  });
});

test.runIf(isPosix)("a path that may not be read ends each command with one line that names it", async () => {
  // Root may read everything, but not a link to itself.
  const folder = scratch.path("loop");
  symlinkSync(folder, folder);
  const path = `${folder}/db`;
  for (const args of [
    ["snapshot", "status", path],
    ["snapshot", "restore", path],
    ["hashkv", path],
    ["migrate", "--target-version=3.5", "--data-dir", folder],
    ["check", path],
    ["wal", "dump", folder],
  ]) {
    const { code, err } = await quorateutl(...args);
    expect(err).toMatch(/^Error: [^\n]*loop[^\n]*\n$/);
    expect(code).toBe(1);
  }
});
