import { utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { type LeasedKey, LeasedKeys } from "./leased-keys.ts";

const [a, pair] = ["a", "pair of a"].map(utf8Encode) as [Uint8Array, Uint8Array];

function open(): { keys: LeasedKeys; clock: { nowMs: number } } {
  const clock = { nowMs: 0 };
  return { keys: new LeasedKeys(() => clock.nowMs, 2000, 2 ** 26), clock };
}

test("a key that is written while its leasing key is requested is not kept", () => {
  const { keys } = open();
  const known = keys.startAcquiring(a, "");
  if (known === undefined) throw new Error("the key was not taken");
  keys.endWrite(keys.startWrite([{ key: a, rangeEnd: new Uint8Array(0) }]));
  keys.update(known, pair, 5);
  expect(keys.owns(known)).toBe(false);
  expect(keys.read(a, "")).toBeUndefined();
});

test("a kept pair is returned only to the user who has read it", () => {
  const { keys } = open();
  const known = keys.startAcquiring(a, "alice");
  if (known !== undefined) keys.update(known, pair, 5);
  expect([keys.read(a, "alice"), keys.read(a, "bob"), keys.read(a, "")]).toEqual([pair, undefined, undefined]);
});

test("a key that others have written is not taken again before the pause is over", () => {
  const { keys, clock } = open();
  const known = keys.startAcquiring(a, "");
  if (known !== undefined) keys.forget(known);
  clock.nowMs = 1999;
  expect(keys.startAcquiring(a, "")).toBeUndefined();
  clock.nowMs = 2000;
  expect(keys.startAcquiring(a, "")).toBeDefined();
});

test("the least recently used keys are evicted above 10,000 keys or 64 MiB", () => {
  const { keys } = open();
  const names = Array.from({ length: 10_001 }, (_, i) => utf8Encode(`k${i}`));
  const take = (key: Uint8Array, value: Uint8Array): string[] => {
    const known = keys.startAcquiring(key, "");
    return known === undefined ? [] : keys.update(known, value, 1).map(({ name }) => name);
  };
  expect(names.slice(0, -1).flatMap((name) => take(name, pair))).toEqual([]);
  keys.read(names[0] as Uint8Array, "");
  expect(take(names[10_000] as Uint8Array, pair)).toEqual(["k1"]);
  expect(take(a, new Uint8Array(64 * 1024 * 1024)).length).toBeGreaterThan(9000);
});

const single = (key: string) => ({ key: utf8Encode(key), rangeEnd: new Uint8Array(0) });

function withKeys(bytesMax: number, ...names: string[]) {
  const keys = new LeasedKeys(() => 0, 2000, bytesMax);
  /** Returns the keys that must be evicted. */
  const take = (name: string, pairBytes = 98): string[] =>
    keys
      .update(keys.startAcquiring(utf8Encode(name), "") as LeasedKey, new Uint8Array(pairBytes), 5)
      .map((one) => one.name);
  for (const name of names) take(name);
  const find = (name: string) => keys.find(utf8Encode(name)) as LeasedKey;
  const readable = (): string[] => names.filter((name) => keys.read(utf8Encode(name), "") !== undefined);
  return { keys, take, find, readable };
}

test("a kept key is not requested a second time, and its pair is a copy that no older pair replaces", () => {
  const { keys, find } = withKeys(2 ** 20, "a");
  expect(keys.startAcquiring(a, "")).toBeUndefined();
  const read = ([7, 6, 7] as const).map((revision, i) => {
    const newPair = Uint8Array.of(i + 1);
    keys.update(find("a"), newPair, revision);
    newPair.fill(0);
    return keys.read(a, "")?.[0];
  });
  expect(read).toEqual([1, 1, 3]);
});

test("a pair is not used until all writes that may change it have ended", () => {
  const { keys, readable } = withKeys(2 ** 20, "a", "b", "c", "d");
  const first = keys.startWrite([single("a"), single("a"), single("unknown")]);
  expect(readable()).toEqual(["b", "c", "d"]);
  const second = keys.startWrite([
    { key: a, rangeEnd: utf8Encode("c") },
    { key: utf8Encode("d"), rangeEnd: utf8Encode("d") },
  ]);
  keys.endWrite(first);
  expect(readable()).toEqual(["c", "d"]);
  keys.endWrite(second);
  expect(readable()).toEqual(["a", "b", "c", "d"]);
});

test("kept keys and pairs have 15 sixteenths of the memory budget, and those that are replaced or forgotten free their part", () => {
  // Room for three keys of one byte with pairs of 98 bytes.
  const { keys, take, find } = withKeys(320, "x", "y", "z");
  keys.clear();
  expect([find("x"), take("a"), take("b"), take("c")]).toEqual([undefined, [], [], []]);
  expect(keys.update(find("c"), new Uint8Array(98), 6)).toEqual([]);
  const forgotten = find("c");
  keys.forget(forgotten);
  keys.forget(forgotten);
  expect(keys.update(forgotten, new Uint8Array(500), 7)).toEqual([]);
  keys.read(a, "");
  // The key `a` was used, so it is spared once.
  expect([take("d"), take("e", 0), take("f", 96), take("g"), take("h")]).toEqual([[], ["b"], [], ["d"], ["e", "a"]]);
});

test("the oldest pauses end early when all of them need more than a sixteenth of the account", () => {
  const { keys, find } = withKeys(16 * 202, "a", "b", "c");
  for (const name of "abc") keys.forget(find(name));
  expect(["a", "b", "c"].map((name) => keys.startAcquiring(utf8Encode(name), "") !== undefined)).toEqual([
    true,
    false,
    false,
  ]);
});
