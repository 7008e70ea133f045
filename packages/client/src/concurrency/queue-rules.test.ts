import { toLeaseId, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import {
  blockersOf,
  type LockMode,
  lockModeOf,
  holderCount,
  isQueueKey,
  kindOf,
  queueKeyOf,
  holdersMaxOf,
} from "./queue-rules.ts";
import { ReleasedKeys } from "./released-keys.ts";

const lease = toLeaseId(26n);
const lockModes: Record<string, LockMode> = { w: { mode: "write" }, r: { mode: "read" } };

/** One letter for each request: a writer, a reader, or a number of permits. */
const queueOf = (letters: string) =>
  Array.from(letters, (letter, at) => ({
    at,
    lease,
    key: utf8Encode(queueKeyOf("l", lease, lockModes[letter] ?? { mode: "permit", permits: Number(letter) }, at)),
  }));

function blockersOfLast(letters: string): number[] {
  const [own = expect.unreachable(), ...older] = queueOf(letters).reverse();
  return blockersOf(lockModeOf(own), older.slice(0, holdersMaxOf(lockModeOf(own)))).map(({ at }) => at);
}

test.each([
  ["w", 1, []],
  ["www", 1, [1]],
  ["rrr", 3, []],
  ["rrw", 2, [1]],
  ["rwrr", 1, [1]],
  ["22", 2, []],
  ["2222", 2, [2, 1]],
  ["233", 2, [1, 0]],
  ["332", 2, [1, 0]],
  ["w33", 1, [0]],
  ["r3", 1, [0]],
  ["3r", 1, [0]],
  ["11", 1, [0]],
])("the queue %s has %i holders, and its last request waits for %j", (letters, holders, blockers) => {
  expect([holderCount(queueOf(letters)), blockersOfLast(letters)]).toEqual([holders, blockers]);
});

test("in each queue of up to five requests, the last one enters exactly if all hold, and misses no release", () => {
  let queues = [""];
  for (let length = 1; length <= 5; length++) {
    queues = queues.flatMap((queue) => Array.from("wr23", (letter) => queue + letter));
    const isWrong = (queue: string): boolean => {
      const blockers = blockersOfLast(queue);
      if (holderCount(queueOf(queue)) === length) return blockers.length > 0;
      const left = Array.from(queue).filter((_, at) => blockers.includes(at) || at === length - 1);
      return blockersOfLast(left.join("")).length === 0;
    };
    expect(queues.filter(isWrong)).toEqual([]);
  }
});

test.each([
  ["l/1a", 26n, "", "request"],
  ["l/26", 26n, "", "request"],
  ["l/-1a", -26n, "", "request"],
  ["l/1a.of3.7", 26n, "", "request"],
  ["l/1b.read.7", 26n, "", "unknown"],
  ["l/nested/1a", 26n, "", "unknown"],
  ["l/nested/1a.read.1", 26n, "", "unknown"],
  ["l/0", 0n, "", "data"],
  ["l/a:1", 26n, '{"Op":0,"Addr":"a:1"}', "registration"],
])("the key %s with the lease %s and the value %j has the kind %s", (key, id, value, kind) => {
  expect(kindOf("l", { key: utf8Encode(key), lease: toLeaseId(id), value: utf8Encode(value) })).toBe(kind);
});

test("a session remembers its last 10,000 released keys, and distrusts all others after that", () => {
  const keys = new ReleasedKeys();
  for (let at = 0; at < 9999; at++) keys.add(String(at));
  expect([keys.mayHave("1"), keys.mayHave("other")]).toEqual([true, false]);
  for (const key of ["0", "a", "b"]) keys.add(key);
  expect([keys.has("0"), keys.has("1"), keys.has("2"), keys.mayHave("1")]).toEqual([true, false, true, true]);
});

test.each([
  ["jobs/a/ff", 255n, true],
  ["jobs/a/255", 255n, true],
  ["jobs/a/ff.read.1", 255n, true],
  ["jobs/a/ff.of3.1", 255n, true],
  ["jobs/a/ff", 254n, false],
  ["jobs/a/0", 0n, false],
  ["jobs/aff", 255n, false],
])("the key %s with the lease %i belongs to a lock or an election: %s", (key, lease, expected) => {
  expect(isQueueKey({ key: Buffer.from(key), lease })).toBe(expected);
});
