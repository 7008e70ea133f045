import { expect, test } from "vitest";
import { StoreError } from "../errors.ts";
import { noMark, pathOf, timelineName } from "../format/names.ts";
import { concatChunks } from "../stores/store.ts";
import { BackupTarget } from "../target.ts";
import { timelinesOf } from "../testing/segments.ts";
import { dayMs, periodMs, periodText, periodWord } from "../times.ts";
import { newMetrics } from "./metrics.ts";
import { Retention } from "./retention.ts";
import { reachesBeyond, storedShortening } from "./shortening.ts";

const hourMs = 3_600_000;
const timeline = timelineName(1, "a");

/** A target in memory with one snapshot a day, under a virtual clock. */
class Backup {
  files = new Map([["quorate-backup.json", '{"format":1}']]);
  nowMs = 0;
  isFull = false;
  target = new BackupTarget({
    name: "target",
    pages: (folder) => [
      [...new Set(this.files.keys().map((path) => (folder ? (path.split("/")[1] ?? "") : path.split("/")[0])))],
    ],
    read: this.#read.bind(this),
    write: async (path, content) => {
      if (this.isFull) throw new StoreError("away", "no space left");
      this.files.set(path, String(await concatChunks(content)));
    },
    remove: async (path) => void this.files.delete(path),
  });

  *#read(path) {
    if (!this.files.has(path)) throw new StoreError("missing", path);
    yield Buffer.from(this.files.get(path));
  }

  get snapshots() {
    return [...this.files.keys()].filter((path) => path.includes("snapshot")).length;
  }

  get settings() {
    return JSON.parse(this.files.get("agent.json"));
  }

  static async ofDays(days) {
    const backup = new Backup();
    const agent = backup.start("30d");
    for (let day = 0; day <= days; day++) {
      const facts = { kind: "snapshot", last: day + 2, lastMs: day * dayMs, lostFrom: 0, bytes: 0, timeline };
      backup.files.set(pathOf({ ...facts, mark: noMark, setup: noMark }, new Uint8Array(32)), "");
      await agent.roundAfter(day === 0 ? 0 : 24);
    }
    await agent.roundAfter(1);
    return backup;
  }

  /** Each agent has a monotonic clock of its own. */
  start(keep = "", accept = "") {
    const startedMs = this.nowMs;
    const clock = { nowMs: () => this.nowMs - startedMs, read: () => ({ latestMs: this.nowMs }) };
    const warnings = [];
    const logger = { log: (level, text, more) => level === "warn" && warnings.push(`${text}. ${more.advice}`) };
    const metrics = newMetrics();
    const flags = { keepMs: periodMs(keep), acceptedKeepMs: periodMs(accept), intervalMs: 1, snapshotIntervalMs: 1 };
    const { signal } = new AbortController();
    const retention = new Retention({ target: this.target, clock, logger, metrics, signal, ...flags });
    const roundAfter = async (hours) => {
      this.nowMs += hours * hourMs;
      await retention.storeGivenKeep();
      await retention.round(await this.target.timelines());
      return metrics.shortening_wait_seconds / 3600;
    };
    return { roundAfter, warnings };
  }
}

test("a shorter --keep says what will go, and deletes it only after a day of running agents", async () => {
  const backup = await Backup.ofDays(10);
  const first = backup.start("6m");
  expect([await first.roundAfter(0), await first.roundAfter(10)]).toEqual([24, 14]);
  expect(first.warnings[1]).toMatch(
    /^--keep 6m means 6 minutes, .* \(30 days\)\. In 14 hours, .* \(revision 2\) .*--keep 30d\. .*--accept-keep 6m\.$/,
  );
  expect((await storedShortening(backup.target, await backup.target.timelines())).text).toContain("In 14 hours");
  backup.nowMs += 1000 * hourMs;
  const second = backup.start("6m");
  expect([await second.roundAfter(0), await second.roundAfter(13), backup.snapshots]).toEqual([14, 1, 11]);
  expect([await second.roundAfter(1), backup.snapshots]).toEqual([0, 1]);
  expect(backup.settings).toEqual({ keepMs: 360_000, intervalMs: 1, snapshotIntervalMs: 1 });
  expect(await storedShortening(backup.target, await backup.target.timelines())).toBeUndefined();
});

test.each(["30d", "180d", ""])(
  "a restart with the period '%s' ends the wait of all agents, and the same mistake waits a whole day again",
  async (keep) => {
    const backup = await Backup.ofDays(10);
    const other = backup.start("6m");
    await other.roundAfter(0);
    await other.roundAfter(23);
    expect(await backup.start(keep).roundAfter(0)).toBe(0);
    expect([await other.roundAfter(48), backup.snapshots]).toEqual([0, 11]);
    expect(backup.settings.keepMs).toBe(periodMs(keep || "30d"));
    expect([await backup.start("6m").roundAfter(0), await other.roundAfter(0)]).toEqual([24, 24]);
  },
);

test("another shorter period begins a new wait, which two agents do not halve", async () => {
  const backup = await Backup.ofDays(10);
  const first = backup.start("7d");
  await first.roundAfter(0);
  await first.roundAfter(23);
  const second = backup.start("6m");
  expect([await second.roundAfter(0), await first.roundAfter(0)]).toEqual([24, 24]);
  expect([await second.roundAfter(12), await first.roundAfter(0), backup.snapshots]).toEqual([12, 12, 11]);
});

test("the stored period still prunes while a shorter one waits", async () => {
  const backup = await Backup.ofDays(30);
  const earlier = backup.start();
  await earlier.roundAfter(0);
  await earlier.roundAfter(12);
  const agent = backup.start("6m");
  await agent.roundAfter(0);
  expect([backup.snapshots, await agent.roundAfter(12), backup.snapshots]).toEqual([31, 12, 30]);
});

test.each([
  ["the same period", "2d", 0, 3],
  ["the period of an earlier day", "7d", 24, 11],
])("a full target with --keep 2d, and %s in --accept-keep", async (_what, accept, laterHours, snapshots) => {
  const backup = await Backup.ofDays(10);
  backup.isFull = true;
  const agent = backup.start("2d", accept);
  await expect(agent.roundAfter(0)).rejects.toThrow("no space left");
  expect(backup.snapshots).toBe(snapshots);
  await expect(agent.roundAfter(laterHours)).rejects.toThrow("no space left");
  expect(backup.snapshots).toBeLessThanOrEqual(3);
});

test("a shorter period that covers the whole backup is stored at once, without a warning", async () => {
  const backup = await Backup.ofDays(10);
  const agent = backup.start("14d");
  expect([await agent.roundAfter(0), agent.warnings, backup.settings.keepMs]).toEqual([0, [], 14 * dayMs]);
});

test.each([
  ["ages.json", "6m"],
  ["agent.json", "6m"],
  ["agent.json", ""],
])("a shorter period waits although %s was damaged, also after a restart with '%s'", async (file, keep) => {
  const backup = await Backup.ofDays(10);
  backup.files.set(file, "damaged");
  expect(await backup.start("6m").roundAfter(0)).toBe(24);
  const agent = backup.start(keep);
  await agent.roundAfter(0);
  expect([await agent.roundAfter(23), backup.snapshots]).toEqual([1, 11]);
});

test.each([
  ["s2", 99, false],
  ["s2 3-11", 9, false],
  ["s2 3-11", 10, true],
  ["s2 3-12", 0, true],
  ["s2 | s1@12", 0, true],
])("a backup with %s and a measured age of %i reaches beyond a period of 10: %s", (words, ageMs, reaches) => {
  expect(reachesBeyond(timelinesOf(words), () => ageMs, 10)).toBe(reaches);
});

test.each([
  [5_400_000, "1h30m", "1 hour 30 minutes"],
  [30 * dayMs + 1500, "30d1.5s", "30 days 1.5 seconds"],
])("a period of %i ms is printed as %s and as %s, which --keep reads again", (ms, word, text) => {
  expect([periodWord(ms), periodText(ms), periodMs(word), periodMs(text)]).toEqual([word, text, ms, ms]);
});
