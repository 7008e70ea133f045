import { lagAdvice, transferText } from "@quorate/api";
import { largestLimits } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { lagging, valueAt } from "../testing/lagging.ts";
import { TransferMeter } from "./transfer-meter.ts";
import { whyReleased } from "./wal-backlog.ts";

const full = { kind: "disk-full", text: "ENOSPC" };

test.each([
  // phase, MB/s of the link and of the writes, seconds, earlier failures at 30 MB
  ["database", 5, 0, 10, 0, "50.0 of 100.0 MB sent, 10 s left", /^Wait/],
  ["database", 5, 3, 10, 0, "50.0 of 130.0 MB sent, 40 s left", /^Wait/],
  ["database", 1, 2, 9, 0, "9.0 of 118.0 MB sent", /^Wait/],
  ["database", 1, 2, 10, 0, "clients write faster", /outrun its link/],
  ["entries", 1, 2, 60, 0, "clients write faster", /outrun its link/],
  ["checking", 0, 2, 60, 0, "MB sent", /^Wait/],
  ["waiting", 0, 0, 15, 0, "takes no larger messages", /MTU/],
  ["waiting", 0, 0, 15, 1, "MB sent; 1 failed attempt", /^Wait/],
  ["entries", 0, 0, 14, 0, "MB sent", /^Wait/],
  ["entries", 0, 2, 15, 0, "takes no larger messages", /MTU/],
  ["database", 5, 0, 2, 1, "18 s left; 1 failed attempt, the last one: ENOSPC", /^Wait/],
  ["database", 5, 0, 8, 2, "sent; its disk has no space for the snapshot; 2 failed attempts", /^Enlarge/],
  ["database", 5, 0, 10, 2, "10 s left; 2 failed attempts", /^Wait/],
])(
  "a transfer of %s at %d MB/s with writes of %d MB/s reports after %d s and %d failures: %s",
  (phase, link, writes, seconds, failures, text, advice) => {
    const meter = new TransferMeter();
    const at = (second) => ({
      phase,
      sentBytes: link * second * 1e6,
      totalBytes: (100 + writes * second) * 1e6,
      match: 0,
    });
    for (let i = 0; i < failures; i++) meter.onFailure(full, 30e6, 0);
    for (let second = 0; second <= seconds; second++) meter.onPosition(at(second), second * 1000);
    const transfer = meter.report(at(seconds), phase === "entries", seconds * 1000);
    expect(transferText(transfer)).toContain(text);
    expect(lagAdvice(transfer)).toMatch(advice);
  },
);

test("the pause after a failed snapshot doubles up to 30 s, and is short again after a new connection", () => {
  const meter = new TransferMeter();
  for (const pauseMs of [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]) {
    meter.onFailure(full, 0, 0);
    expect([meter.isPaused(pauseMs - 1, 0), meter.isPaused(pauseMs, 0)]).toEqual([true, false]);
  }
  expect(meter.isPaused(1000, 500)).toBe(false);
});

test.each([
  [{}, undefined],
  [{ freeBytes: 5e8 }, "the leader's disk had less than 512 MiB free"],
  [{ stillMs: 121_000 }, "the member made no progress for 120 s"],
  [{ backlogBytes: 2.6e9 }, "the writes had outrun the link"],
])("with %j, the reason to release the WAL after a snapshot is: %s", (facts, reason) => {
  expect(whyReleased({ backlogBytes: 2.5e9, snapshotBytes: 1e9, stillMs: 120_000, freeBytes: 6e8, ...facts })).toBe(
    reason,
  );
});

test.each([
  ["gets them from the WAL", 1e9, 1, undefined],
  ["gets a second snapshot if the leader's disk is nearly full", 2e8, 2, expect.stringContaining("512 MiB free")],
])(
  "a member whose snapshot takes so long that the next entries leave the memory %s",
  async (_, free, count, failure) => {
    const overrides = { walSegmentBytes: 20_000, walFilesMax: 1, memory: { ...largestLimits, log: 100_000 } };
    const { cluster, leader } = await lagging({ overrides });
    Object.assign(cluster.node(leader.options.name).disk, { freeBytes: () => free });
    const m3 = cluster.node("m3").running;
    const receive = m3.receiveDatabase.bind(m3);
    const overflowLog = async () => {
      for (let i = 0; i < 30; i++) await cluster.settle(cluster.put(leader, "k", "v".repeat(10_000)));
    };
    for (const round of ["first", "second"]) {
      const failures = [];
      m3.receiveDatabase = vi.fn((index) => {
        const sink = receive(index);
        const delayMs = failures.push(leader.transferTo(m3.id).lastFailure) === 1 ? 35_000 : 0;
        const commit = () => cluster.clock.sleep(delayMs).then(() => sink.commit());
        return { write: (chunk) => sink.write(chunk), commit };
      });
      cluster.heal();
      await cluster.clock.until(() => failures.length > 0);
      await overflowLog();
      await cluster.settle(cluster.put(leader, "round", round));
      expect(leader.memoryUsed().log).toBeLessThan(200_000);
      await cluster.clock.until(() => valueAt(m3, "round") === round, 60_000);
      expect([failures.length, failures[1]]).toEqual([count, failure]);
      await cluster.clock.advance(2000);
      expect(leader.transferTo(m3.id)).toBeUndefined();
      cluster.isolate("m3");
      await cluster.clock.advance(2000);
      await overflowLog();
    }
  },
);
