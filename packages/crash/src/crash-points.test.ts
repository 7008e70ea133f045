import { describe, expect, test } from "vitest";
import { sectorBytes } from "@quorate/base";
import { CrashPoints, type IsSectorKept } from "./crash-points.ts";
import { CrashImage } from "./disk-image.ts";
import { lossPatternsAt, keptBy } from "./loss-patterns.ts";
import { RecordingDisk } from "./recording-disk.ts";

const bytes = (length: number, value: number): Uint8Array => new Uint8Array(length).fill(value);

function afterAll(disk: RecordingDisk): CrashPoints {
  const points = new CrashPoints(CrashImage.empty(), disk.journal);
  while (points.advance());
  return points;
}

/** Returns the first byte of each sector of `/f`. */
function sectors(points: CrashPoints, kept: IsSectorKept): number[] | undefined {
  const content = points.image(kept).fileAt("/f")?.bytes();
  if (content === undefined) return undefined;
  return Array.from({ length: Math.ceil(content.length / sectorBytes) }, (_, i) => content[i * sectorBytes] as number);
}

describe("the disk images after a crash", () => {
  test("contain fsynced data, and a name only if its directory was fsynced", async () => {
    const disk = new RecordingDisk(CrashImage.empty());
    const file = disk.open("/f", "create");
    file.writeAt(bytes(512, 1), 0);
    await file.sync();
    expect(sectors(afterAll(disk), keptBy("none"))).toBeUndefined();
    await disk.syncDirectory("/");
    expect(sectors(afterAll(disk), keptBy("none"))).toEqual([1]);
    file.writeAt(bytes(512, 2), 512);
    expect(sectors(afterAll(disk), keptBy("none"))).toEqual([1]);
    expect(sectors(afterAll(disk), keptBy("all"))).toEqual([1, 2]);
  });

  test("contain any combination of the sectors that were not fsynced", async () => {
    const disk = new RecordingDisk(CrashImage.empty());
    const file = disk.open("/f", "create");
    await disk.syncDirectory("/");
    file.writeAt(bytes(3 * 512, 1), 0);
    file.writeAt(bytes(512, 2), 3 * 512);
    const points = afterAll(disk);
    expect(sectors(points, keptBy("lose:0.1"))).toEqual([1, 0, 1, 2]);
    expect(sectors(points, keptBy("only:1"))).toEqual([0, 0, 0, 2]);
    expect(sectors(points, keptBy("torn:0.2"))).toEqual([1, 1]);
    expect(sectors(points, keptBy("first:1"))).toEqual([1, 1, 1]);
  });

  test("never contain half a sector: a later write to it includes the earlier ones", async () => {
    const disk = new RecordingDisk(CrashImage.empty());
    const file = disk.open("/f", "create");
    await disk.syncDirectory("/");
    file.writeAt(bytes(100, 1), 0);
    file.writeAt(bytes(100, 2), 100);
    const content = afterAll(disk).image(keptBy("lose:0")).fileAt("/f")?.bytes();
    expect([...(content ?? [])]).toEqual([...bytes(100, 1), ...bytes(100, 2)]);
  });

  test("can lose writes from during an fsync", async () => {
    let finish = (): void => undefined;
    const disk = new RecordingDisk(CrashImage.empty(), {
      syncDelay: () =>
        new Promise<void>((resolve) => {
          finish = resolve;
        }),
    });
    const file = disk.open("/f", "create");
    const named = disk.syncDirectory("/");
    finish();
    await named;
    file.writeAt(bytes(512, 1), 0);
    const synced = file.sync();
    file.writeAt(bytes(512, 2), 512);
    finish();
    await synced;
    expect(sectors(afterAll(disk), keptBy("none"))).toEqual([1]);
  });

  test("keep a rename's two names together", async () => {
    const disk = new RecordingDisk(CrashImage.empty());
    disk.makeDirectory("/d");
    disk.open("/d/a", "create").close();
    await disk.syncDirectory("/");
    await disk.syncDirectory("/d");
    disk.rename("/d/a", "/d/b");
    expect(afterAll(disk).image(keptBy("none")).files()).toEqual(["/d/a"]);
    expect(afterAll(disk).image(keptBy("all")).files()).toEqual(["/d/b"]);
  });

  test("have equal keys exactly when the same operations reached the disk", async () => {
    const disk = new RecordingDisk(CrashImage.empty());
    const file = disk.open("/f", "create");
    await disk.syncDirectory("/");
    file.writeAt(bytes(1024, 1), 0);
    const before = afterAll(disk).key(keptBy("all"));
    file.writeAt(bytes(512, 2), 1024);
    const points = afterAll(disk);
    expect(points.key(keptBy("lose:1"))).toBe(before);
    const keys = new Set(["all", "none", "lose:1", "only:1", "lose:0.0", "lose:0.1"].map((f) => points.key(keptBy(f))));
    expect(keys.size).toBe(6);
    await file.sync();
    expect(afterAll(disk).key(keptBy("none"))).toBe(points.key(keptBy("all")));
  });

  test("have names that reproduce them, and other names are refused", async () => {
    const disk = new RecordingDisk(CrashImage.empty());
    const file = disk.open("/f", "create");
    file.writeAt(bytes(2048, 1), 0);
    file.truncate(4096);
    const points = afterAll(disk);
    const patterns = lossPatternsAt(points, { pairs: 10, sectors: 10, random: 3 }, 1);
    expect(new Set(patterns).size).toBe(patterns.length);
    for (const pattern of patterns) expect(points.key(keptBy(pattern))).toBe(points.key(keptBy(pattern)));
    expect(() => keptBy("some")).toThrow("is not a loss pattern");
    expect(() => keptBy("lose:x")).toThrow("is not a loss pattern");
  });

  test("can lose writes that a killed process did not fsync", async () => {
    const first = new RecordingDisk(CrashImage.empty());
    const file = first.open("/f", "create");
    file.writeAt(bytes(512, 1), 0);
    const second = RecordingDisk.afterKill(CrashImage.empty(), first.journal);
    expect(second.info("/f")?.size).toBe(512);
    await second.open("/f", "write").sync();
    expect(sectors(afterAll(second), keptBy("none"))).toBeUndefined();
    await second.syncDirectory("/");
    expect(sectors(afterAll(second), keptBy("none"))).toEqual([1]);
  });
});
