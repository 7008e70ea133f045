/** Shows that the checks of the endurance test can fail. */
import { expect, test } from "vitest";
import { Calls } from "./calls.ts";
import { Ledger } from "./ledger.ts";
import { trendsOf } from "./level.ts";

const put = { key: "data/k", value: "one" };
const next = { key: "data/k", value: "two" };
const stored = { ...put, modRevision: 11 };
const failing = (outcome) => () => Promise.reject(Object.assign(new Error("failed"), { outcome }));
const lock = (token, signal = new AbortController().signal) => ({ token, signal });
const idle = async () => {};

/** The put at revision 11 is acknowledged, and only the watcher `a` has seen it. */
async function afterOnePut() {
  const problems = [];
  const ledger = new Ledger({ revision: 10, keys: [] }, ["a", "b"], (problem) => problems.push(problem));
  await ledger.write(put, async () => 11);
  ledger.onEvents("a", 11, [put], 0);
  return { ledger, problems };
}

test("the ledger accepts a correct run with an unknown outcome, an expiry and a lost session", async () => {
  const { ledger, problems } = await afterOnePut();
  ledger.onEvents("b", 11, [put], 0);
  await ledger.list(async () => ({ revision: 11, keys: [stored] }));
  ledger.willExpire(next.key, 5000);
  await ledger.write(next, failing("unknown")).catch(idle);
  ledger.onEvents("b", 12, [next], 0);
  await ledger.list(async () => ({ revision: 13, keys: [] }));
  ledger.onEvents("b", 13, [{ key: next.key }], 5000);
  await ledger.hold(lock(1), idle);
  await ledger.hold(lock(2, AbortSignal.abort()), () => ledger.hold(lock(3), idle));
  expect([problems, ledger.watched, ledger.differences([])]).toEqual([[], 11, []]);
});

test.each([
  ["a skipped event", (l) => l.onEvents("b", 12, [{ key: "k" }], 0), "12 instead of 11"],
  ["a repeated event", (l) => l.onEvents("a", 11, [put], 0), "11 instead of 12"],
  ["members that differ", (l) => l.onEvents("b", 11, [next], 0), "the changes at revision 11"],
  ["a put that is applied twice", (l) => l.onEvents("a", 12, [put], 0), "applied twice"],
  ["a revision that is given twice", (l) => l.write(next, async () => 11), "12 or more was due"],
  [
    "a lost write",
    (l) => l.write(next, async () => 12).then(() => l.onEvents("a", 12, [{ key: "k" }], 0)),
    "the changes at revision 12",
  ],
  [
    "a refused put that is applied later",
    (l) => l.write(next, failing("not-applied")).catch(() => l.onEvents("a", 12, [next], 0)),
    "was refused",
  ],
  ["an applied put that is refused", (l) => l.write(next, async () => l.onEvents("a", 12, [next], 0)), "was refused"],
  ["a stale list", (l) => l.list(async () => ({ revision: 10, keys: [] })), "11 or more was due"],
  ["a list that lacks a key", (l) => l.list(async () => ({ revision: 11, keys: [] })), "the data at revision 11"],
  ["an early expiry", (l) => [l.willExpire(put.key, 9), l.onEvents("a", 12, [{ key: put.key }], 8)], "1 ms early"],
  ["two holders of the lock", (l) => l.hold(lock(1), () => l.hold(lock(2), idle)), "hold the lock together"],
  ["a falling token", (l) => l.hold(lock(2), idle).then(() => l.hold(lock(1), idle)), "went from 2 to 1"],
])("the ledger notices %s", async (_what, act, text) => {
  const { ledger, problems } = await afterOnePut();
  await act(ledger);
  expect(problems[0]).toContain(text);
});

test.each([
  [[stored], []],
  [[], ["data/k"]],
  [[{ ...stored, value: "two" }], ["data/k"]],
  [[{ ...stored, modRevision: 10 }], ["data/k"]],
  [[stored, { ...stored, key: "extra" }], ["extra"]],
])("the store %j differs from the ledger in %j", async (keys, differences) => {
  expect((await afterOnePut()).ledger.differences(keys)).toEqual(differences);
});

test("only a call that overlaps a fault may fail, and only the other calls count for the latency", async () => {
  const problems = [];
  let nowMs = 0;
  const calls = new Calls(
    (problem) => problems.push(problem),
    () => nowMs++,
  );
  await calls.make("list", "one member", failing());
  await calls.make("write", "one member", () => calls.duringFault("cut", idle).then(failing()));
  await calls.duringFault("cut", () =>
    Promise.all([calls.make("write", "one member", failing()), calls.make("write", "one member", idle)]),
  );
  await calls.make("lease", "one member", failing());
  await calls.make("lock", "one member", idle);
  expect(problems).toEqual([expect.stringContaining("(list)"), expect.stringContaining("(lease)")]);
  expect(calls).toMatchObject({
    succeeded: { write: 1, lock: 1 },
    faults: { cut: { count: 2, failedCalls: { "one member": 2 } } },
  });
  expect(Object.entries(calls.causes["one member"])).toEqual([[expect.stringMatching(/^cut, write: /), 2]]);
  expect(calls.takeLatencies()).toEqual({ "lock p50": 1 });
});

test("the failed calls of clients that know all members are counted separately", async () => {
  const calls = new Calls(expect.unreachable);
  await calls.duringFault("cut", async () => {
    for (const endpoints of ["one member", "all members", "one member"])
      await calls.make("write", endpoints, failing());
  });
  expect(calls.faults.cut.failedCalls).toEqual({ "all members": 1, "one member": 2 });
  expect(calls.causes["all members"]).toEqual({ "cut, write: Error: failed": 1 });
});

test.each([
  ["m1 memory", "rises only in the first hour", true, (minute) => 200 + 2 * Math.min(minute, 60)],
  ["m1 memory", "rises by 1 MiB a minute", false, (minute) => 200 + minute],
  ["m1 heap", "rises by 50 kB a minute", false, (minute) => 20 + minute / 20],
  ["agent descriptors", "rises at each restart of a member", false, (minute) => 20 + Math.floor(minute / 5)],
  ["m2 disk", "doubles for a moment", true, (minute) => (minute === 100 ? 4000 : 2000)],
  ["backup size", "is pruned every 20 minutes", true, (minute) => 15 + (minute % 20)],
  ["backup size", "is never pruned", false, (minute) => minute],
  ["write p50", "doubles", false, (minute) => (minute > 90 ? 8 : 4)],
  ["lock p50", "has no samples at the end", false, (minute) => (minute > 90 ? undefined : 4)],
])("if the value '%s' %s, its verdict of level is %s", (name, _how, isLevel, valueAt) => {
  const samples = Array.from({ length: 120 }, (_, at) => ({ minute: at + 1, [name]: valueAt(at + 1) }));
  expect(trendsOf(samples, 120).find((trend) => trend.name === name).isLevel).toBe(isLevel);
});
