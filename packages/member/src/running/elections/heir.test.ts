import { expect, test } from "vitest";
import { DiskStall } from "./disk-stall.ts";
import { chooseHeir } from "./heir.ts";

const leaving = { kind: "leaving", index: 5 };
const slowDisk = { kind: "slow-disk", isBypassed: true };
const stalled = { isStalled: true };

test.each([
  ["the first of equal voters", leaving, [{}, {}], 1n],
  ["the voter with the longest log", leaving, [{}, { match: 6 }], 2n],
  ["no stalled voter, even if its log is the longest", leaving, [{ ...stalled, match: 6 }, {}], 2n],
  ["another voter after a failed attempt", leaving, [{ hasFailed: true, match: 6 }, {}], 2n],
  ["the same voter again, if no other one is fit", leaving, [{ hasFailed: true }, stalled], 1n],
  ["nobody, if the voters are stalled or not current", leaving, [stalled, { match: 4 }], undefined],
  ["nobody, if there is no other voter", leaving, [], undefined],
  ["a voter for a slow disk that the quorum does not need", slowDisk, [{}, { match: 6 }], 2n],
  ["nobody for a slow disk that the commits wait for", { ...slowDisk, isBypassed: false }, [{}, {}], undefined],
  ["nobody for a slow disk, if one of three is stalled", slowDisk, [{}, stalled], undefined],
  ["nobody for a slow disk, if one of four is stalled", slowDisk, [{}, {}, stalled], undefined],
  ["a voter for a slow disk, if one of five is stalled", slowDisk, [stalled, {}, {}, {}], 2n],
])("a hand-over chooses %s", (_, cause, voters, heir) => {
  const others = voters.map((voter, i) => ({
    id: BigInt(i + 1),
    match: 5,
    isStalled: false,
    hasFailed: false,
    ...voter,
  }));
  expect(chooseHeir(cause, others)).toBe(heir);
});

const timing = { electionMs: 1000, heartbeatMs: 100 };

test.each([
  [100, true],
  [500, true],
  [700, false],
  [1200, false],
  [Number.POSITIVE_INFINITY, false],
])("a quorum that commits an entry after %d ms bypasses a stalled disk: %s", (commitMs, isBypassed) => {
  const disk = new DiskStall(timing);
  for (let ms = 100; ms <= 3000; ms += 100) disk.onTick(ms, { lastIndex: 6, commit: ms >= commitMs ? 6 : 5 });
  expect([disk.isStalled, disk.isBypassed(5)]).toEqual([true, isBypassed]);
});

test.each([
  [800, 5000, false],
  [800, 5100, true],
  [1500, 5100, true],
  [2200, 60_000, false],
  [Number.POSITIVE_INFINITY, 60_000, false],
])("a commit after %d ms bypasses a disk whose fsync has lasted %d ms: %s", (commitMs, syncMs, isBypassed) => {
  const disk = new DiskStall(timing);
  for (let ms = 100; ms <= syncMs; ms += 100) disk.onTick(ms, { lastIndex: 6, commit: ms >= commitMs ? 6 : 5 });
  expect(disk.isBypassed(5)).toBe(isBypassed);
});

test("an fsync during which the process was paused is no stalled disk", () => {
  const disk = new DiskStall(timing);
  for (const ms of [0, 5000, 5100]) disk.onTick(ms, { lastIndex: 6, commit: 6 });
  expect(disk.isStalled).toBe(false);
});
