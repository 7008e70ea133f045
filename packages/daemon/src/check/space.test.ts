import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { diskRoomAt, judgeDisk, judgeQuota } from "./space.ts";

const mib = 2 ** 20;
const levelsOf = (findings) => findings.map(({ level }) => level);

test.each([
  ["above the database", 101 * mib, {}, []],
  ["switched off", Number.POSITIVE_INFINITY, {}, []],
  ["equal to the database", 100 * mib, {}, ["error"]],
  ["below the pages in use", 8, { countedBytes: mib }, ["error"]],
  ["below the file, but above the pages in use", 50 * mib, { countedBytes: mib }, ["warn"]],
  ["below a database that has raised the alarm already", 50 * mib, { hasSpaceAlarm: true }, ["warn"]],
])("a check judges a quota that is %s", (_, quotaBytes, size, levels) => {
  const database = { bytes: 100 * mib, countedBytes: 100 * mib, hasSpaceAlarm: false, ...size };
  expect(levelsOf(judgeQuota(quotaBytes, database))).toEqual(levels);
});

test.each([
  ["no free byte", 0, true, ["error"]],
  ["a few free blocks", 40_960, true, ["error"]],
  ["no free inode", 999 * mib, false, ["error"]],
  ["little room", 20 * mib, true, ["warn"]],
  ["enough room", 200 * mib, true, []],
  ["an unknown size", undefined, true, []],
])("a check judges a disk with %s", (_, freeBytes, hasInodes, levels) => {
  expect(levelsOf(judgeDisk("--data-dir d", { freeBytes, hasInodes }))).toEqual(levels);
});

test("a directory that does not exist yet has the room of the nearest folder above it", () => {
  const disk = { freeBytes: (path) => (path === tmpdir() ? 7 : 0) };
  expect(diskRoomAt(disk, join(tmpdir(), "quorate-missing", "data"))).toEqual({ freeBytes: 7, hasInodes: true });
});
