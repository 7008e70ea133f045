import { expect, test } from "vitest";
import { DiskBypass } from "./disk-bypass.ts";
import { chooseTransferee } from "./transferee.ts";

const leaving = { kind: "leaving", index: 5 };
const overdueDisk = { kind: "overdue-disk", isBypassed: true };
const unfit = { isUnfit: true };

test.each([
  ["the first of equal voters", leaving, [{}, {}], 1n],
  ["the voter with the longest log", leaving, [{}, { match: 6 }], 2n],
  ["no unfit voter, even if its log is the longest", leaving, [{ ...unfit, match: 6 }, {}], 2n],
  ["another voter after a failed attempt", leaving, [{ hasFailed: true, match: 6 }, {}], 2n],
  ["the same voter again, if no other one is fit", leaving, [{ hasFailed: true }, unfit], 1n],
  ["nobody, if the voters are unfit or not current", leaving, [unfit, { match: 4 }], undefined],
  ["nobody, if there is no other voter", leaving, [], undefined],
  ["a voter for a slow disk that the quorum does not need", overdueDisk, [{}, { match: 6 }], 2n],
  ["nobody for a slow disk that the commits wait for", { ...overdueDisk, isBypassed: false }, [{}, {}], undefined],
  ["nobody for a slow disk, if one of three is unfit", overdueDisk, [{}, unfit], undefined],
  ["nobody for a slow disk, if one of four is unfit", overdueDisk, [{}, {}, unfit], undefined],
  ["a voter for a slow disk, if one of five is unfit", overdueDisk, [unfit, {}, {}, {}], 2n],
])("a leadership transfer chooses %s", (_, cause, voters, transferee) => {
  const others = voters.map((voter, i) => ({
    id: BigInt(i + 1),
    match: 5,
    isUnfit: false,
    hasFailed: false,
    ...voter,
  }));
  expect(chooseTransferee(cause, others)).toBe(transferee);
});

const timing = { electionMs: 1000, heartbeatMs: 100 };

test.each([
  [100, 3000, true],
  [500, 3000, true],
  [700, 3000, false],
  [1200, 3000, false],
  [800, 4900, false],
  [800, 5000, true],
  [1500, 5000, true],
  [2200, 60_000, false],
  [Number.POSITIVE_INFINITY, 60_000, false],
])("a commit after %d ms bypasses a disk whose fsync has lasted %d ms: %s", (commitMs, syncMs, isBypassed) => {
  const bypass = new DiskBypass(timing);
  for (let ms = 100; ms <= syncMs; ms += 100) bypass.onTick({ lastIndex: 6, commit: ms >= commitMs ? 6 : 5 });
  expect(bypass.isBypassed(5, { ms: syncMs, timeoutMs: 1000 })).toBe(isBypassed);
});
