import { utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { LeasedKeys } from "./leased-keys.ts";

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

test("the least recently used keys are given up above 10,000 keys or 64 MiB", () => {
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
