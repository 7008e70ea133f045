import { DiskError, largestLimits } from "@quorate/base";
import type { WatchedDisk } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import type { Member } from "../member.ts";
import { isSwap, lagging, valueAt } from "../testing/lagging.ts";

const read = (member: Member): Promise<void> =>
  new Promise((resolve, reject) => member.linearizable({ ready: resolve, fail: reject }));

/** Delays the installation of a snapshot after its database got its final name. Returns whether this has happened. */
function delayOpening(watched: WatchedDisk, ms: number): () => boolean {
  let swaps = 0;
  watched.onStep = (step) => {
    // Only the fsync of the new name is slow. The fsyncs of the WAL, which is on the same disk, stay fast.
    watched.syncMs = swaps === 1 ? ms : 0;
    if (swaps === 1 || isSwap(step)) swaps += 1;
  };
  return () => swaps > 0;
}

describe("installation of a snapshot", () => {
  test("a linearizable read that waits for entries of a snapshot is answered after its installation", async () => {
    const { cluster } = await lagging();
    const m3 = cluster.node("m3").running;
    const { applied } = m3;
    cluster.heal();
    await cluster.clock.until(() => m3.lead !== 0n);
    const waiting = read(m3);
    await cluster.settle(waiting, 3000);
    expect(m3.applied).toBeGreaterThan(applied);
  });

  test("a member that installs a snapshot answers heartbeats, so that the leader keeps its quorum", async () => {
    const { cluster, leader, watched } = await lagging();
    const other = cluster.nameOf(cluster.up().find((m) => m !== leader && m.options.name !== "m3") as Member);
    const m3 = cluster.node("m3").running;
    let swapped = false;
    watched.onStep = (step) => {
      if (!isSwap(step)) return;
      swapped = true;
      watched.syncMs = 4000;
    };
    expect(m3.counters().snapshotsInstalling).toBe(0);
    cluster.heal();
    await cluster.clock.until(() => swapped);
    expect(m3.counters().snapshotsInstalling).toBe(1);
    cluster.kill(other);
    const { term } = leader;
    await cluster.clock.advance(3500);
    expect(leader.term).toBe(term);
    expect(leader.isLeader).toBe(true);
    watched.syncMs = 0;
    await cluster.clock.until(() => valueAt(m3, "k59") === "v");
    expect(leader.term).toBe(term);
    await cluster.clock.until(() => m3.counters().snapshotsInstalling === 0);
  });

  test("during a long installation of a snapshot, its receiver acknowledges entries and votes", async () => {
    const { cluster, leader, watched } = await lagging();
    const other = cluster.up().find((m) => m !== leader && m.options.name !== "m3") as Member;
    const m3 = cluster.node("m3").running;
    watched.slowPath = "/data/member/snap";
    watched.onStep = (step) => {
      if (isSwap(step)) watched.syncMs = 60_000;
    };
    cluster.heal();
    await cluster.clock.until(() => watched.syncMs > 0);
    await cluster.clock.advance(500);
    // With another member, the receiver is a quorum.
    cluster.isolate(cluster.nameOf(other));
    await cluster.settle(cluster.put(leader, "during", "1"), 3000);
    cluster.heal();
    await cluster.clock.until(() => valueAt(other, "during") === "1");
    cluster.kill(cluster.nameOf(leader));
    await cluster.clock.until(() => other.isLeader, 3000);
    await cluster.settle(cluster.put(other, "after", "1"), 3000);
    expect(m3.counters().snapshotsInstalling).toBe(1);
    watched.syncMs = 0;
    await cluster.clock.until(() => valueAt(m3, "after") === "1", 90_000);
  });

  test("a member acknowledges nothing while it installs a snapshot if its log needs too much memory", async () => {
    const { cluster, leader, watched } = await lagging({ overrides: { memory: { ...largestLimits, log: 100_000 } } });
    const m3 = cluster.node("m3").running;
    const other = cluster.up().find((member) => member !== leader && member !== m3) as Member;
    const isInstalling = delayOpening(watched, 8000);
    cluster.heal();
    await cluster.clock.until(isInstalling);
    cluster.kill(cluster.nameOf(other));
    let written = 0;
    const writing: Promise<unknown>[] = [];
    for (let i = 0; i < 40; i++) {
      writing.push(cluster.put(leader, `large${i}`, "v".repeat(10_000)).then(() => (written += 1)));
      await cluster.clock.advance(50);
    }
    expect(written).toBeGreaterThan(15);
    expect(written).toBeLessThan(25);
    await cluster.settle(Promise.allSettled(writing));
    await cluster.settle(cluster.put(leader, "new", "1"), 10_000);
    await cluster.clock.until(() => valueAt(m3, "new") === "1");
  });

  test("during the installation of a snapshot, reads see either the old or the new state", async () => {
    const { cluster, watched } = await lagging({ bulkTxns: 50 });
    const m3 = cluster.node("m3").running;
    const seen = new Set<string>();
    const readOnce = (): void => {
      try {
        seen.add(`${valueAt(m3, "old") ?? "nothing"} ${m3.stateMachine.store.revision}`);
      } catch (error) {
        seen.add(String(error));
      }
    };
    let isReading = true;
    const readAgain = (): void => {
      if (!isReading) return;
      readOnce();
      cluster.clock.nextTurn(() => cluster.clock.startTimer(1, readAgain));
    };
    watched.onStep = (step) => {
      readOnce();
      if (isSwap(step)) watched.syncMs = 50;
    };
    readAgain();
    cluster.heal();
    await cluster.clock.until(() => valueAt(m3, "k59") === "v");
    isReading = false;
    expect([...seen]).toEqual(["1 2", "1 112"]);
  });

  test("a member that is stopped during the installation of a snapshot closes its files, and can start again", async () => {
    const { cluster, watched, leader } = await lagging();
    const m3 = cluster.node("m3").running;
    let swapped = false;
    watched.onStep = (step) => {
      if (!isSwap(step)) return;
      swapped = true;
      watched.syncMs = 300;
    };
    cluster.heal();
    await cluster.clock.until(() => swapped);
    cluster.node("m3").member = undefined;
    await cluster.settle(m3.stop(), 3000);
    watched.syncMs = 0;
    const steps: string[] = [];
    watched.onStep = ({ operation, path }) => steps.push(`${operation} ${path}`);
    await cluster.clock.advance(3000);
    expect(steps).toEqual([]);
    const restarted = await cluster.boot("m3");
    await cluster.clock.until(() => restarted.applied === leader.applied);
    expect(new Set(await cluster.hashes()).size).toBe(1);
  });

  test("a disk error at any step of the installation of a snapshot stops the member, and it can start again", async () => {
    for (let at = 1; ; at++) {
      const { cluster, watched } = await lagging({ rows: 40 });
      const m3 = cluster.node("m3").running;
      let steps = 0;
      let failed = false;
      watched.onStep = (step) => {
        steps += 1;
        if (steps !== at) return;
        failed = true;
        throw new DiskError(step.operation, step.path, "EIO");
      };
      cluster.heal();
      await cluster.clock.until(() => failed || valueAt(m3, "k39") === "v");
      if (!failed) break;
      await cluster.clock.advance(500);
      watched.onStep = () => undefined;
      cluster.node("m3").member = undefined;
      await cluster.settle(
        m3.stop().catch(() => undefined),
        5000,
      );
      watched.crash();
      const restarted = await cluster.boot("m3");
      await cluster.clock.until(() => valueAt(restarted, "k39") === "v");
      expect(new Set(await cluster.hashes()).size).toBe(1);
    }
  }, 60_000);

  test("a power cut at any step of the installation of a snapshot loses no data", async () => {
    for (const survives of [false, true] as const) {
      for (let at = 1; ; at++) {
        const { cluster, watched } = await lagging({ rows: 40 });
        const m3 = cluster.node("m3").running;
        let steps = 0;
        let cut = false;
        watched.onStep = () => {
          steps += 1;
          if (steps !== at) return;
          cut = true;
          m3.abandon();
          cluster.node("m3").member = undefined;
          watched.crash(() => survives);
          throw new DiskError("power", "", "EIO");
        };
        cluster.heal();
        await cluster.clock.until(() => cut || valueAt(m3, "k39") === "v");
        if (!cut) break;
        watched.onStep = () => undefined;
        await cluster.clock.advance(100);
        const restarted = await cluster.boot("m3").catch((error: unknown) => {
          throw new Error(`after a power cut at step ${at}: ${String(error)}`);
        });
        await cluster.clock.until(() => valueAt(restarted, "k39") === "v");
        expect(new Set(await cluster.hashes()).size).toBe(1);
      }
    }
  }, 60_000);
});
