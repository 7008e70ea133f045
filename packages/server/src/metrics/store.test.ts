import {
  decodeStatusResponse,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
  KVMethods,
  MaintenanceMethods,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { ServedMember } from "../testing/served-member.ts";

test("the durations of fsyncs, writes and commits are shown in seconds", async () => {
  const served = await ServedMember.start();
  const { observer } = served.metrics.store;
  const reports: readonly (readonly [name: string, report: () => void])[] = [
    ["etcd_disk_wal_fsync_duration_seconds", () => observer.onWalSync?.(250)],
    ["etcd_disk_wal_write_duration_seconds", () => observer.onWalWrite?.(1, 250)],
    ["etcd_disk_backend_commit_duration_seconds", () => observer.onBackendCommit?.(250)],
    ["etcd_disk_backend_defrag_duration_seconds", () => observer.onDefragmented?.(250)],
    ["etcd_snap_fsync_duration_seconds", () => observer.onSnapshotSync?.("snapshot", 250)],
    ["etcd_snap_db_fsync_duration_seconds", () => observer.onSnapshotSync?.("database", 250)],
  ];
  for (const [name, report] of reports) {
    const before = served.storeSamples().get(`${name}_sum`) ?? Number.NaN;
    report();
    expect((served.storeSamples().get(`${name}_sum`) ?? Number.NaN) - before, name).toBeCloseTo(0.25, 6);
  }
});

test("after a compaction, metrics and status show a smaller size in use and the same file size", async () => {
  const served = await ServedMember.start();
  const key = utf8Encode("k");
  const rangeEnd = utf8Encode("l");
  for (let i = 0; i < 200; i++) {
    await served.call(KVMethods.put, encodePutRequest({ key: utf8Encode(`k${i}`), value: new Uint8Array(10_000) }));
  }
  const { revision } = served.member.stateMachine.store;
  await served.call(KVMethods.deleteRange, encodeDeleteRangeRequest({ key, rangeEnd }));
  await served.call(KVMethods.compact, encodeCompactionRequest({ revision: revision + 1, physical: true }));
  const samples = served.storeSamples();
  expect(samples.get("etcd_mvcc_db_total_size_in_bytes")).toBeGreaterThan(2_000_000);
  expect(samples.get("etcd_mvcc_db_total_size_in_use_in_bytes")).toBeLessThan(1_000_000);
  const status = decodeStatusResponse(await served.call(MaintenanceMethods.status, new Uint8Array(0)));
  expect(status.dbSize).toBeGreaterThan(2_000_000);
  expect(status.dbSizeInUse).toBeLessThan(1_000_000);
  expect(samples.get("etcd_debugging_mvcc_keys_total")).toBe(0);
  expect(samples.get("etcd_debugging_mvcc_current_revision")).toBe(revision + 1);
});
