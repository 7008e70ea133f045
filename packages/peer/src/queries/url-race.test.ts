import { answered, timedOut } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { raceUrls } from "./url-race.ts";

const delaysMs = { closed: 1, other: 1, right: 10, slow: 600, silent: Number.POSITIVE_INFINITY };

// Each request names what the URLs a and b do. Its outcome has the result, its time, and the URLs that were asked.
test.each([
  ["right right, right right", "right 10 ab, right 10 a"],
  ["silent right, silent right", "right 10 ab, right 10 b"],
  ["right right, silent right, silent right", "right 10 ab, right 260 ab, right 10 b"],
  ["right right, other right, other right", "right 10 ab, right 11 ab, right 10 b"],
  ["right right, closed right", "right 10 ab, right 11 ab"],
  ["right right, silent silent", "right 10 ab, unknown 4000 ab"],
  ["other slow, other slow", "slow 600 ab, slow 600 ba"],
  ["silent other", "other 1001 ab"],
  ["closed silent", "unknown 4000 ab"],
  ["closed closed", "closed 1 ab"],
])("requests to two URLs that are %s end with %s", async (requests, expected) => {
  const clock = new VirtualClock();
  const last = {};
  const outcomes = [];
  for (const [a, b] of requests.split(", ").map((one) => one.split(" "))) {
    const startedMs = clock.nowMs();
    let asked = "";
    const send = async (url, timeoutMs) => {
      const kind = { a, b }[url];
      asked += url;
      await clock.sleep(Math.min(timeoutMs, delaysMs[kind]));
      return { closed: { kind }, silent: timedOut(timeoutMs, false) }[kind] ?? answered(kind);
    };
    const outcome = raceUrls(
      ["a", "b"],
      { timeoutMs: 4000, send, isDoubtful: (answer) => answer === "other", last },
      clock,
    ).then(({ kind, value = kind }) => `${value} ${clock.nowMs() - startedMs}`);
    await clock.advance(5000);
    outcomes.push(`${await outcome} ${asked}`);
  }
  expect(outcomes.join(", ")).toBe(expected);
});
