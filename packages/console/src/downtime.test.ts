import { expect, test } from "vitest";
import { downtimeOf } from "./downtime.ts";

const exact = (sinceMs: number) => ({ sinceMs, isExact: true });
const atLeast = (sinceMs: number) => ({ sinceMs, isExact: false });

test.each([
  ["is back", "healthy", 0, { atMs: 99_000, down: exact(5) }, undefined],
  ["has never started", "unstarted", -1, undefined, undefined],
  ["has a known last contact", "unreachable", 60_000, undefined, exact(40_000)],
  ["was down at the first observation", "unreachable", -1, undefined, atLeast(100_000)],
  ["answers, but has no leader", "unreachable", 0, undefined, atLeast(100_000)],
  ["has just failed", "unreachable", -1, { atMs: 99_000, down: undefined }, exact(100_000)],
  ["has failed while no page was open", "unreachable", -1, { atMs: 9000, down: undefined }, atLeast(100_000)],
  ["stays down", "unreachable", 60_010, { atMs: 99_000, down: exact(40_000) }, exact(40_000)],
  ["is still down after a pause", "unreachable", -1, { atMs: 9000, down: exact(5) }, exact(5)],
  ["has failed again during a pause", "unreachable", 20_000, { atMs: 9000, down: exact(5) }, exact(80_000)],
])("the downtime of a member that %s", (_, state, lastContactMs, before, expected) => {
  expect(downtimeOf({ state, lastContactMs }, 100_000, before)).toEqual(expected);
});
