/** Damaged directories. `npm run crash-explorer -- --full` tries every bit. */
import { VirtualClock } from "@quorate/base/testing";
import { openMember } from "@quorate/machine";
import { decodeEntry, encodeEntry, EntryType, newEntry } from "@quorate/raft";
import { readRecords, RecordType, Wal } from "@quorate/wal";
import { beforeAll, describe, expect, test } from "vitest";
import { baselineOf, lastBatch, longTailBaseline, stoppedBaseline } from "./baseline-directories.ts";
import { type Baseline, bitsOf, isFailure, judgeDamage, type Judgement, withBit } from "./damage.ts";
import type { CrashImage } from "./disk-image.ts";
import { pointsAt, type RecordedRun } from "./explorer.ts";
import { inspect, judgeRestart } from "./inspect.ts";
import { tailCuts, lastSegmentOf, tailProblem, withCut } from "./log-tail.ts";
import { keptBy } from "./loss-patterns.ts";
import { MemberHarness } from "./member-harness.ts";
import { record } from "./recorder.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { runNamed } from "./runs.ts";
import { databasePath, runMemberOptions, portsOf, snapDir, walDir } from "./setting.ts";

interface Place {
  readonly file: string;
  readonly offset: number;
  readonly type: number;
  /** Index of an entry; 0 for other records. */
  readonly index: number;
}

function recordsOf(image: CrashImage): Place[] {
  const places: Place[] = [];
  readRecords(new RecordingDisk(image.fork(), { record: false }), walDir, ({ file, offset, type, data }) => {
    const index = type === RecordType.entry ? decodeEntry(data, 0, data.length, "entry").index : 0;
    places.push({ file, offset, type, index });
  });
  return places;
}

function overwrite(image: CrashImage, path: string, at: number, bytes: Uint8Array): CrashImage {
  const damaged = image.fork();
  const content = damaged.fileAt(path);
  if (content === undefined) throw new Error(`${path} is not there`);
  content.write(bytes, at);
  return damaged;
}

const zeros = (length: number): Uint8Array => new Uint8Array(length);
const named = (image: CrashImage, end: string): string => image.files().find((path) => path.endsWith(end)) ?? "none";

describe("the tail of the WAL", () => {
  let baseline: Baseline;
  let places: Place[];
  beforeAll(async () => {
    baseline = await longTailBaseline();
    places = recordsOf(baseline.image);
  });

  test("a member whose database is older than its WAL applies the missing entries from the WAL", async () => {
    const facts = await inspect(baseline.image.fork(), baseline.reference, baseline.setting, true);
    expect(facts.fault ?? facts.refused).toBeUndefined();
    expect(facts.applied).toBeLessThan(facts.log.index);
  });

  test("a member refuses a WAL tail with a flipped bit and names file and offset, or loses nothing", async () => {
    const last = places.at(-1)?.offset ?? 0;
    for (const bit of bitsOf(baseline.image, 37, 2)) {
      if (!bit.path.endsWith(".wal")) continue;
      const judgement = await judgeDamage(withBit(baseline.image, bit), baseline);
      const about = `${bit.path}@${bit.byte}.${bit.bit} ${judgement.verdict} ${judgement.about}`;
      expect(isFailure(judgement, baseline), about).toBe(false);
      if (bit.byte < last) expect(judgement.about, about).toMatch(/\.wal at offset \d+: /);
    }
  });

  test("a member whose WAL is cut off or zero from any byte of its last 8 KiB on starts with all entries before that byte", async () => {
    const tail = lastSegmentOf(baseline.image);
    let repaired = 0;
    for (const cut of tailCuts(baseline.image, 9)) {
      const about = `${cut.how} at ${cut.at}`;
      const damaged = withCut(baseline.image, cut);
      const judgement = await judgeDamage(damaged, baseline);
      expect(tailProblem(judgement, baseline), about).toBeUndefined();
      const next = places.findIndex(({ file, offset }) => file === tail && offset > cut.at);
      const whole = places.slice(0, (next < 0 ? places.length : next) - 1).findLast(({ index }) => index > 0);
      expect(judgement.lastIndex, about).toBeGreaterThanOrEqual(whole?.index ?? 0);
      if (judgement.verdict !== "repaired") continue;
      repaired += 1;
      expect(damaged.files(), about).toContain(`${tail}.broken`);
    }
    expect(repaired).toBeGreaterThan(700);
  });
});

describe("the last batch", () => {
  let recording: RecordedRun;
  /** Place in the journal, and number of the pending operation that writes the batch. */
  let at: number;
  let batch: number;

  beforeAll(async () => {
    recording = await record(lastBatch);
    at = recording.journal.findLastIndex((o) => o.kind === "write" && o.path.endsWith(".wal")) + 1;
    const points = pointsAt(recording, at);
    batch = points.pendingCount - 1;
    expect(points.sectors(batch)).toBeGreaterThanOrEqual(8);
  });

  test("a member that lost any sectors of its last batch starts with all acknowledged entries", async () => {
    const points = pointsAt(recording, at);
    const subsets = 2 ** points.sectors(batch);
    expect(subsets).toBeLessThanOrEqual(2048);
    for (let kept = 0; kept < subsets; kept++) {
      const image = points.image((operation, sector) => operation !== batch || (kept & (1 << sector)) !== 0);
      const facts = await inspect(image, recording.reference, recording.setting, kept % 16 === 0);
      expect(judgeRestart(facts, recording.guaranteeLog.at(at)), `sectors ${kept.toString(2)}`).toBeUndefined();
    }
  });

  test("a member that lost its commit index infers it from two changes of members in its WAL", async () => {
    const points = pointsAt(recording, at);
    const last = points.sectors(batch) - 1;
    const disk = new RecordingDisk(
      points.image((operation, sector) => operation !== batch || sector < last),
      { record: false },
    );
    const { reference, setting } = recording;
    const clock = new VirtualClock();
    const storage = await clock.finish(openMember(runMemberOptions(setting), portsOf(setting, clock, disk)));
    const { entries, hardState } = storage.initial;
    const changes = entries.filter((entry) => entry.type === EntryType.confChange).slice(-2);
    expect(changes.map(({ index }) => index)).toHaveLength(2);
    expect(hardState.commit).toBeLessThan(changes[0]?.index ?? 0);
    const harness = new MemberHarness(disk, clock, reference, setting);
    harness.adopt(storage);
    expect(harness.member.committed).toBeGreaterThanOrEqual(changes[0]?.index ?? 0);
    await harness.stop();
  });
});

describe("the directory of a stopped member", () => {
  let baseline: Baseline;
  let places: Place[];
  beforeAll(async () => {
    baseline = await stoppedBaseline();
    places = recordsOf(baseline.image);
  });

  const refusal = async (image: CrashImage): Promise<string> => {
    const { verdict, about } = await judgeDamage(image, baseline);
    return verdict === "refused" ? about : `${verdict}: ${about}`;
  };

  test("a member refuses a WAL with a flipped bit and names file and offset, or loses nothing", async () => {
    let refused = 0;
    let bits = 0;
    for (const bit of bitsOf(baseline.image, 13, 4)) {
      if (!bit.path.endsWith(".wal")) continue;
      bits += 1;
      const judgement = await judgeDamage(withBit(baseline.image, bit), baseline);
      const about = `${bit.path}@${bit.byte}.${bit.bit} ${judgement.verdict} ${judgement.about}`;
      expect(isFailure(judgement, baseline), about).toBe(false);
      if (judgement.verdict !== "refused") continue;
      refused += 1;
      expect(judgement.about, about).toMatch(/\.wal at offset \d+: |ends at \d+|database file|--data-dir/);
    }
    expect(refused).toBeGreaterThan(bits * 0.8);
  });

  test("a member refuses a database or snapshot file with a flipped bit and names file and place, or loses nothing", async () => {
    const counts: Record<string, number> = {};
    for (const bit of bitsOf(baseline.image, 97, 7)) {
      if (bit.path.endsWith(".wal")) continue;
      const judgement = await judgeDamage(withBit(baseline.image, bit), baseline);
      const about = `${bit.path}@${bit.byte}.${bit.bit} ${judgement.verdict} ${judgement.about}`;
      expect(isFailure(judgement, baseline), about).toBe(false);
      counts[judgement.verdict] = (counts[judgement.verdict] ?? 0) + 1;
    }
    expect(counts["refused"] ?? 0).toBeGreaterThan(1000);
  });

  test("a member refuses a record whose length field exceeds the file or the memory, and loses nothing", async () => {
    for (const { file, offset } of places) {
      for (const size of [2n ** 55n, 2n ** 40n, 2n ** 32n + 5n, 65_536n]) {
        const field = new Uint8Array(8);
        new DataView(field.buffer).setBigUint64(0, size, true);
        const about = await refusal(overwrite(baseline.image, file, offset, field));
        expect(about, `${file} ${offset} ${size}`).toContain("--data-dir");
        expect(about).not.toMatch(/^(wrong|shortened|silent)/);
      }
    }
  });

  test("a member refuses a WAL with a gap in its indexes and names file and offset", async () => {
    for (const index of [13_038_096_702_221_461_993n, 2n ** 53n, 10_000n, 0n]) {
      const image = baseline.image.fork();
      const disk = new RecordingDisk(image, { record: false });
      const { wal } = await Wal.open(disk, walDir, { index: 0, term: 0 }, { segmentBytes: 4096 });
      const jumping = newEntry(EntryType.normal, 3, 1, Uint8Array.of(1));
      jumping.encoded = withIndex(index);
      wal.append(undefined, [jumping]);
      await wal.close();
      expect(await refusal(image), String(index)).toMatch(/BootError: .*\.wal at offset \d+: .*--data-dir/);
    }
  });

  test("a member with one torn meta page uses the other one and its WAL, and refuses a database with two torn ones", async () => {
    const meta = (page: number): CrashImage => overwrite(baseline.image, databasePath, page * 4096, zeros(512));
    for (const page of [0, 1]) {
      const facts = await inspect(meta(page), baseline.reference, baseline.setting, true);
      expect(
        judgeRestart(facts, { log: { term: 0, index: 0 }, term: 0, vote: baseline.hardState.vote }),
      ).toBeUndefined();
    }
    const both = overwrite(meta(0), databasePath, 4096, zeros(512));
    expect(await refusal(both)).toContain(`${databasePath}: both meta pages are damaged`);
  });

  test("a member whose meta page was torn by a crash uses the older tree and applies the rest from its WAL", async () => {
    const recording = await record(runNamed("db-commit"));
    let torn = 0;
    for (let at = 0; at <= recording.journal.length; at++) {
      const points = pointsAt(recording, at);
      for (const meta of points.pending) {
        if (meta.kind !== "write" || meta.path !== databasePath || meta.position > 4096) continue;
        for (const value of [0x00, 0xff, 0x5a]) {
          const image = overwrite(points.image(keptBy("all")), databasePath, meta.position, zeros(512).fill(value));
          const facts = await inspect(image, recording.reference, recording.setting, true);
          expect(judgeRestart(facts, recording.guaranteeLog.at(at)), `${at} ${value}`).toBeUndefined();
          torn += 1;
        }
      }
    }
    expect(torn).toBeGreaterThan(10);
  });

  test("a member refuses a database that is ahead of its WAL and names both indexes", async () => {
    const entries = places.filter(({ index }) => index > 0);
    const last = entries.at(-2) as Place;
    const about = await refusal(withCut(baseline.image, { how: "cut", at: last.offset }));
    expect(about).toContain(`has index ${baseline.lastIndex}, but the log ends at ${last.index - 1}`);
  });

  test("a member renames a truncated raft snapshot and reads its WAL from the start", async () => {
    const path = named(baseline.image, ".snap");
    const size = baseline.image.fileAt(path)?.size ?? 0;
    expect(size).toBeGreaterThan(1000);
    for (let at = 0; at < size; at += 3) {
      const damaged = baseline.image.fork();
      damaged.fileAt(path)?.resize(at);
      const judgement = await judgeDamage(damaged, baseline);
      expect(judgement, `cut at ${at}`).toMatchObject({ verdict: "repaired", lastIndex: baseline.lastIndex });
      expect(damaged.files()).toContain(`${path}.broken`);
    }
  });
});

describe("a directory without its oldest segments", () => {
  let baseline: Baseline;
  let segments: string[];
  beforeAll(async () => {
    baseline = await baselineOf(runNamed("purge"));
    segments = baseline.image.files().filter((path) => path.startsWith(walDir) && path.endsWith(".wal"));
    expect(segments.length).toBeGreaterThanOrEqual(2);
  });

  const refused = async (image: CrashImage): Promise<Judgement> => {
    const judgement = await judgeDamage(image, baseline);
    expect(judgement.verdict, judgement.about).toBe("refused");
    return judgement;
  };
  const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

  test("a member refuses a WAL with a missing, duplicate or renumbered segment and names the number", async () => {
    const disk = (): RecordingDisk => new RecordingDisk(baseline.image.fork(), { record: false });
    const all = [...segments];
    const last = all.at(-1) as string;
    const sequence = Number.parseInt(nameOf(last).slice(0, 16), 16);
    const hex = (value: number): string => value.toString(16).padStart(16, "0");
    const gap = disk();
    gap.rename(last, `${walDir}/${hex(sequence + 1)}${nameOf(last).slice(16)}`);
    expect((await refused(gap.image)).about).toContain(`sequence number ${hex(sequence)} is missing`);
    const twice = disk();
    const copy = twice.open(`${walDir}/${hex(sequence)}-${"f".repeat(13).padStart(16, "0")}.wal`, "createNew");
    copy.writeAt(baseline.image.fileAt(last)?.bytes() ?? zeros(0), 0);
    copy.close();
    expect((await refused(twice.image)).about).toContain(`two segments have the sequence number ${hex(sequence)}`);
  });

  test("a member without a readable raft snapshot starts from the record in its WAL, and loses nothing", async () => {
    const snapshots = baseline.image.files().filter((path) => path.startsWith(snapDir) && path.endsWith(".snap"));
    expect(snapshots.length).toBeGreaterThan(0);
    for (const at of [0, 1, 7, 100]) {
      const damaged = baseline.image.fork();
      for (const path of snapshots) damaged.fileAt(path)?.resize(at);
      expect(await judgeDamage(damaged, baseline)).toMatchObject({
        verdict: "repaired",
        lastIndex: baseline.lastIndex,
      });
    }
  });
});

/** Encodes an entry of term 3 with a 64-bit index. */
function withIndex(index: bigint): Uint8Array {
  const varint: number[] = [];
  let rest = index;
  for (; rest > 0x7fn; rest >>= 7n) varint.push(Number(rest & 0x7fn) | 0x80);
  varint.push(Number(rest));
  const plain = encodeEntry(newEntry(EntryType.normal, 3, 1, Uint8Array.of(1)));
  const at = plain.lastIndexOf(0x18);
  return Uint8Array.from([...plain.subarray(0, at + 1), ...varint, ...plain.subarray(at + 2)]);
}
