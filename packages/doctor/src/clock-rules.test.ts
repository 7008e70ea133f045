import { expect, test } from "vitest";
import { clockAhead } from "./http-probe.ts";
import { dayMs, examined } from "./testing/cluster-facts.ts";
import { expectFindings } from "./testing/findings.ts";

const ahead = (clockAheadMs: number) => ({ view: { clockAheadMs } });
const off = (name: string, text: string) => [{ name: `warning clock-differs ${name}`, evidence: [`it is ${text}`] }];

test.each([
  ["30 seconds are fine", { m2: ahead(30_000) }, []],
  ["31 seconds are too many", { m2: ahead(-31_000) }, off("m2", "31 seconds behind this machine")],
  [
    "one member differs",
    { all: ahead(0), m2: ahead(2 * dayMs - 900) },
    off("m2", "2 days ahead of this machine, m1, m3"),
  ],
  [
    "all members agree against this machine",
    { all: ahead(7_200_000) },
    off("this machine", "2 hours behind m1, m2, m3"),
  ],
])("clocks: %s", async (_, facts, findings) => {
  expectFindings((await examined(facts)).report.findings, findings);
});

test("a slow answer does not count as a wrong clock", () => {
  const told = [new Date(50_000), new Date(100_000), new Date(160_000), new Date(200_000)].map((date) =>
    date.toUTCString(),
  );
  expect([...told, undefined].map((date) => clockAhead(date, 100_900, 160_000))).toEqual([
    -49_900,
    0,
    0,
    40_000,
    undefined,
  ]);
});
