import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { isCut, type LinkEnd } from "./links.ts";

const a = toMemberId(1n);
const b = toMemberId(2n);
const missing = (atMs = 19_000) => ({ report: { missing: [a, b], atMs } });

test.each<[string, boolean, Partial<LinkEnd>, Partial<LinkEnd>]>([
  ["no end reports", false, {}, {}],
  ["both ends miss it", true, missing(), missing()],
  ["one end misses it, and the other runs etcd", true, missing(), {}],
  ["one end has it", false, missing(), { report: { missing: [], atMs: 19_000 } }],
  ["one end is down", false, missing(), { sinceMs: 0 }],
  ["one end has just started", false, missing(), { sinceMs: 18_001 }],
  ["one end has had a second to connect", true, missing(), { sinceMs: 18_000 }],
  ["the only report is old", false, missing(9999), {}],
])("if %s, a link counts as cut: %s", (_, expected, ofA, ofB) => {
  const first = { id: a, sinceMs: 1, report: undefined, ...ofA };
  const second = { id: b, sinceMs: 1, report: undefined, ...ofB };
  expect([isCut(first, second, 20_000), isCut(second, first, 20_000)]).toEqual([expected, expected]);
});
