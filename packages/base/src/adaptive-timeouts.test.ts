import { expect, test } from "vitest";
import { answered, AdaptiveTimeouts, noResponse, deadlinesFor, timedOut } from "./adaptive-timeouts.ts";

/** Returns the deadlines of questions in seconds. A number in `script` is the time that an answer needs. */
async function deadlinesOf(script, wait = {}, settings = {}) {
  let nowMs = 0;
  const timeouts = new AdaptiveTimeouts({ nowMs: () => nowMs }, deadlinesFor(settings));
  const seconds = [];
  const send = async (word, ms) => {
    seconds.push(ms / 1000);
    if (word === "closed") return { kind: "closed" };
    if (word === "reset") return noResponse("reset", true);
    const isInTime = 1000 * Number(word) < ms;
    nowMs += isInTime ? 1000 * Number(word) : ms;
    return isInTime ? answered(word) : timedOut(ms, word !== "off");
  };
  for (const word of script.split(" ")) {
    if (word === "later") nowMs += 600_000;
    else await timeouts.call(word === "other" ? "b" : "a", (ms) => send(word, ms), wait);
  }
  return seconds.join(" ");
}

test.each([
  ["paused paused paused paused paused", {}, {}, "1 2 4 8 8"],
  ["off off off off", {}, {}, "1 2 4 4"],
  ["paused paused other", {}, {}, "1 2 1"],
  ["paused reset closed 0", {}, {}, "1 2 2 1"],
  ["paused 0 0", {}, {}, "1 2 1"],
  ["2.5 2.5 2.5 0 2.5 later 0", {}, {}, "1 2 4 5 5 1"],
  ["paused paused", {}, { electionMs: 5000 }, "5 10"],
  ["20 20 20 20 20 20", {}, { limitMs: 60_000 }, "1 2 4 8 16 32"],
  ["paused paused paused", { leftMs: 1500 }, {}, "1 1.5 1.5"],
  ["0.9 1.5 0", { leftMs: 0 }, {}, "1 1.8 3"],
  ["9 paused 0", { workMs: 10_000 }, {}, "11 11 12"],
  ["paused paused", { onceMs: 3000 }, {}, "3 3"],
])("a machine that is '%s' gets, with %j and %j, the deadlines %s", async (script, wait, settings, expected) => {
  expect(await deadlinesOf(script, wait, settings)).toBe(expected);
});
