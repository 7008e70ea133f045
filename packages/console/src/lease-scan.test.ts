import { expect, test } from "vitest";
import { LeaseScan } from "./lease-scan.ts";

/** Each key takes 200 ms. A key without a lease in `store` fails the read. */
function scanOf(store) {
  const clock = { nowMs: 0 };
  async function* readAll() {
    for (const [key, lease] of Object.entries(store)) {
      clock.nowMs += 200;
      if (lease === undefined) throw new Error("no leader");
      yield { key: Buffer.from(key), lease };
    }
  }
  const scan = new LeaseScan(readAll, () => clock.nowMs);
  const step = async () => {
    const { leases, isComplete } = await scan.step();
    return [isComplete, ...[...leases].map(([id, { count, lockNames }]) => [id, count, ...[...lockNames].map(atob)])];
  };
  return { clock, step };
}

test("the scan for leases takes limited steps, rests after a pass, and then finds new locks", async () => {
  const store = { "a/1": 1n, "a/data": 0n, "a/name": 1n, "b/2": 2n };
  const { clock, step } = scanOf(store);
  const first = [1n, 2, "a"];
  const complete = [true, first, [2n, 1, "b"]];
  expect(await Promise.all([step(), step()])).toEqual([
    [false, first],
    [false, first],
  ]);
  expect(await step()).toEqual(complete);
  store["c/3"] = 3n;
  expect([await step(), clock.nowMs]).toEqual([complete, 800]);
  clock.nowMs += 8000;
  expect([await step(), await step()]).toEqual([complete, [...complete, [3n, 1, "c"]]]);
});

test("the scan for leases begins again after an error", async () => {
  const store = { "a/1": 1n, "b/2": undefined };
  const { step } = scanOf(store);
  await expect(step()).rejects.toThrow("no leader");
  store["b/2"] = 2n;
  expect(await step()).toEqual([true, [1n, 1, "a"], [2n, 1, "b"]]);
});
