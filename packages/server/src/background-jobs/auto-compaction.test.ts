import { KvError } from "@quorate/api";
import { silentLogger, TaskGroup } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { type CompactionHost, startAutoCompaction } from "./auto-compaction.ts";

const minuteMs = 60_000;

/** A store with one new revision per minute. */
class FakeStore implements CompactionHost {
  readonly clock: VirtualClock = new VirtualClock();
  readonly tasks = new TaskGroup(this.clock);
  readonly logger = silentLogger;
  isLeader = true;
  /** Minute and revision of each compaction. */
  readonly compactions: [number, number][] = [];
  failure: Error | undefined;

  get minute(): number {
    return Math.round(this.clock.nowMs() / minuteMs);
  }

  get revision(): number {
    return 1000 + this.minute;
  }

  async compact(revision: number): Promise<void> {
    this.compactions.push([this.minute, revision]);
    if (this.failure !== undefined) throw this.failure;
  }

  async pass(minutes: number): Promise<void> {
    await this.clock.advance(minutes * minuteMs);
  }
}

describe("automatic compaction", () => {
  test("the periodic mode keeps the revisions of the period", async () => {
    const store = new FakeStore();
    startAutoCompaction(store.tasks, store, { mode: "periodic", retentionMs: 10 * minuteMs });
    await store.pass(35);
    expect(store.compactions).toEqual([
      [10, 1000],
      [20, 1010],
      [30, 1020],
    ]);
    store.tasks.stop();
    await store.pass(60);
    expect(store.compactions).toHaveLength(3);
  });

  test("a period of many hours is compacted once per hour", async () => {
    const store = new FakeStore();
    startAutoCompaction(store.tasks, store, { mode: "periodic", retentionMs: 5 * 60 * minuteMs });
    await store.pass(7 * 60 + 1);
    expect(store.compactions).toEqual([
      [300, 1000],
      [360, 1060],
      [420, 1120],
    ]);
  });

  test.each([
    [30, [30, 60, 90, 120, 150]],
    [60, [60, 120]],
    [64, [66, 126]],
    [90, [90, 150]],
  ])("a period of %i minutes is never cut short, and is compacted at the minutes %j", async (period, minutes) => {
    const store = new FakeStore();
    startAutoCompaction(store.tasks, store, { mode: "periodic", retentionMs: period * minuteMs });
    await store.pass(160);
    expect(store.compactions).toEqual(minutes.map((minute) => [minute, 1000 + minute - minutes[0]]));
  });

  test("the revision mode keeps a number of revisions and looks every five minutes", async () => {
    const store = new FakeStore();
    startAutoCompaction(store.tasks, store, { mode: "revision", retention: 100 });
    await store.pass(11);
    expect(store.compactions).toEqual([
      [5, 905],
      [10, 910],
    ]);
  });

  test("only the leader compacts, and a new leader uses its own notes", async () => {
    const store = new FakeStore();
    store.isLeader = false;
    startAutoCompaction(store.tasks, store, { mode: "periodic", retentionMs: 10 * minuteMs });
    await store.pass(25);
    expect(store.compactions).toEqual([]);
    store.isLeader = true;
    await store.pass(1);
    expect(store.compactions).toEqual([[26, 1016]]);
  });

  test("a failed compaction is tried again, unless someone else has compacted", async () => {
    const store = new FakeStore();
    store.failure = new KvError("timeout");
    startAutoCompaction(store.tasks, store, { mode: "periodic", retentionMs: 10 * minuteMs });
    await store.pass(11);
    expect(store.compactions).toHaveLength(2);
    store.failure = new KvError("compacted");
    await store.pass(5);
    expect(store.compactions).toHaveLength(3);
  });

  test("an unchanged store is not compacted again", async () => {
    const store = new FakeStore();
    Object.defineProperty(store, "revision", { value: 7 });
    startAutoCompaction(store.tasks, store, { mode: "periodic", retentionMs: minuteMs });
    await store.pass(10);
    expect(store.compactions).toEqual([[1, 7]]);
  });

  test("mode off starts nothing", async () => {
    const store = new FakeStore();
    startAutoCompaction(store.tasks, store, { mode: "off" });
    await store.pass(600);
    expect(store.compactions).toEqual([]);
  });
});
