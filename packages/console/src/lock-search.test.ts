import { type LeaseId, toLeaseId } from "@quorate/base";
import { expect, test } from "vitest";
import { LockSearch } from "./lock-search.ts";

const ids = Array.from({ length: 5000 }, (_, at) => toLeaseId(BigInt(at + 1)));

function searchIn(locks: ReadonlyMap<bigint, string[]>, readMs = 0) {
  let nowMs = 0;
  const namesOf = async (id: LeaseId): Promise<string[]> => {
    nowMs += readMs;
    return (locks.get(id) ?? []).map((name) => btoa(name));
  };
  const search = new LockSearch(namesOf, () => nowMs);
  return async (living = ids) => {
    const { names, searched } = await search.step(living);
    return [searched, ...names.map((name) => atob(name))];
  };
}

test("the search for locks reaches every lease, and follows locks that come and go", async () => {
  const locks = new Map([[5000n, ["z", "a"]]]);
  const step = searchIn(locks);
  expect([await step(), await step(), await step()]).toEqual([[2000], [4000], [5000, "a", "z"]]);
  locks.set(4000n, ["old lease", "a"]).set(9000n, ["new lease"]);
  expect(await step([...ids, toLeaseId(9000n)])).toEqual([5001, "a", "new lease", "z"]);
  expect(await step(ids.slice(0, -1))).toEqual([4999, "a", "old lease"]);
});

test("the search for locks reads fewer leases of a slow cluster, and two pages share a step", async () => {
  const step = searchIn(new Map(), 5);
  expect(await Promise.all([step(), step()])).toEqual([[100], [100]]);
});
