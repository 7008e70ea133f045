/** Each story that has ever failed belongs into this file, or into `judge.test.ts` if the judge was wrong. */
import { expect, test } from "vitest";
import { allStories } from "./enumeration.ts";
import { runStory } from "./run-story.ts";
import { parseStory, storyText } from "./story.ts";

test.each([
  ["one; lengthen", /m2 does not start: .*quorate join/],
  ["one --rejoin; lengthen; restart m2 m3 m1", /does not answer now/],
  ["one; lengthen without m1", /no answer yet from m1.*m2 does not start: .*data of another cluster/s],
  ["grown; roll-back m1 copy-0", /m1, m2, m3 acknowledge w4/],
  ["grown; roll-back-silently m1 copy-0", /m1 stops serving/],
  ["grown --rejoin; wipe m1; put-back m1 copy-0", /knows that this member was removed/],
  ["grown; replace m1; lengthen; wipe m2", /m2 does not start: .*has already been bootstrapped/],
  ["grown; wipe m2", /m2 does not start: .*its data is lost/],
  ["three; move m1; wait without m2; boot m1 without m3", /m1 stops serving: This member has moved/],
  ["three; wait without m1; overwrite m2 copy-2 without m3", /m2: this member is fenced, and waits/],
  ["three; put-back m1 copy-1; put-back m1 copy-1", /m1, m2, m3 acknowledge w4/],
  ["grown; force m1; lengthen without m1; overwrite m1 copy-2", /no answer yet from m1.*m4 does not start: /s],
  ["three; wipe m1; replace m2", /unhealthy cluster/],
  ["one start; grow; overwrite m1 copy-2", /m1: this member is fenced/],
  ["three start; recover m1 slowly", /the command has failed: m2 .* a missing member is back/],
  ["three start; damage-log m1", /m1: quarantined the old files of this member/],
  ["three start; recover m1 twice", /m3: quarantined the old files of this member/],
  ["three start; put-back m1 copy-1 without m2; recover m1 m3", /recover: trust-copy from m3/],
  ["three start; replace m1; boot m1", /was removed, and stays out/],
  ["grown start; move m1; boot m1 without m2", /m1 stops serving: This member has moved to/],
  ["grown start; move m1; boot m1 without m3", /m1 stops serving: This member has moved to/],
  ["grown start; put-back m1 copy-0 without m2; recover m2", /m1: quarantined the old files of this member/],
  ["grown start; move m2 without m3; move m3 without m4", /m1, m4, m5 acknowledge/],
])("the story '%s' ends with one cluster that serves, and needs no advice", async (text, line) => {
  const lines = [];
  expect(await runStory(parseStory(text), (one) => lines.push(one))).toEqual({ kind: "served" });
  expect(lines.join("\n")).toMatch(line);
});

test.each([
  "one; lengthen without m1; restore m1 without m2; wipe m2 without m3",
  "three; wipe m1 m2 without m3",
  "grown; wipe m1 m2; lengthen; wipe m3",
  "grown; move m1; wipe m2 m4; put-back m3 copy-1 without m4",
  "grown --rejoin; roll-back m1 copy-0 without m2; wait without m3; put-back m3 copy-1",
  "grown; wipe m1 m2 without m3; replace m2 without m3; put-back m1 copy-1 without m3",
  "one start; grow; overwrite m1 copy-2 without m2",
  "three start; wipe m1 m2",
  "grown start; init-from m1 m2 m3 twice; roll-back m1 copy-0 without m2",
  "three start; wipe m1 m2 m3",
  "grown start; put-back m1 copy-0 without m2; wipe m2 m3 without m1",
  "grown --rejoin; restore m1 m2 m3; put-back m2 copy-1; roll-back m1 copy-0",
  "grown start; neighbour m2; roll-back-silently m1 copy-0 without m4; replace m4",
  "three start; move m1; slow m2; lose-log m2 m3",
  "one start; grow; drill m2; cut-log m1",
  "one start; move m1; boot m1; init-from m2",
  "grown start; grow; split-removed m3; cut-log m1 m2 without m4",
  "standby start; split-removed m2; grow; damage-log m1 m3 m4 without m5",
  "grown start; autoscale; wipe m6; autoscale; split m9; init-from m8 m9; slow m9; misaddress m8",
  "grown start; wipe m1; roll-back m1 copy-0; wipe m3",
  "three start; reimage m2 m3; move m2; put-back m3 copy-1",
  "one start; grow; wipe m2 without m1; move m1; readdress m2",
  "standby start; idle-drill m1; neighbour m1; drill m5; lose-database m2 m3 m4",
])("the story '%s' is stuck, and the advice ends that", async (text) => {
  expect(await runStory(parseStory(text))).toEqual({ kind: "advised" });
});

test.each([
  "grown --rejoin; roll-back m1 copy-0",
  "three --rejoin; move m1; wait without m2; boot m1 without m3",
  "three --rejoin; wait without m1; overwrite m2 copy-2 without m3",
  "three --rejoin; wipe m1 m2; restart m1 m2 m3",
  "grown start; recover m1 cut-2; mount-late m1",
  "three start; split m1; wipe m2 m3",
  "three start; split-removed m1; keep m1 cut-4",
  "three start; move m1 without m2; split-removed m4",
  "grown start; split m2; put-back m1 copy-0 without m2",
  "grown start; init-from m1 m2 m3 cut-6; neighbour m2",
  "grown start; split-removed m2; roll-back m1 copy-0 without m3",
  "grown start; reimage m1 m2; put-back m2 copy-1",
  "grown start; split-removed m2; keep m2 cut-7",
  "three start; isolate m1; replace m2",
  "grown start; reimage m1 m2; neighbour m1",
  "grown start; recover m2; neighbour m1",
  "three start; mount-over m2; mount-over m2; split-removed m1; lose-log m2",
  "standby start; split-removed m2; neighbour m1; split-removed m5; idle-drill m4",
  "grown start; recover m1 twice; address-late m1",
  "three start; move m2; replace m4; overwrite m3 copy-3 without m1",
  "grown start; roll-back-silently m1 copy-0; move m3; boot m3",
  "one start; grow; move m1 without m2; boot m1",
  "standby start; move m4; drill m2; keep m4",
  "one start; move m1; boot m1 without m2; readdress m2; neighbour m2",
  "three start; init-from m1 m2; split-removed m3; cut-log m1 without m2",
])("the story '%s' loses no write", async (text) => {
  expect(await runStory(parseStory(text))).toEqual({ kind: expect.stringMatching(/served|advised/) });
});

async function timelineOf(text, kind) {
  const lines = [];
  expect(await runStory(parseStory(text), (one) => lines.push(one))).toEqual({ kind });
  return lines.join("\n");
}

test.each([
  ["standby start; idle-drill m4", /m1: quarantined the old files/],
  [
    "standby start; drill m4; keep m1",
    /m4: this member stops serving.*had 2 writes.*a jump, .*m4: quarantined the old files/s,
  ],
  ["standby start; drill m4; keep m4", /a jump, and the other branch has w3,w4,w5.*m1: quarantined the old files/s],
  ["standby start; split m4; keep m4", /m1: this member stops serving.*no jump, and the other branch has w3,w4,w3/s],
  ["standby start; split m4; keep m4 without m1", /all members are on.*m1: quarantined the old files/s],
  ["three start; split-removed m3; keep m1", /m3: this member stops serving.*m3: .*stays out/s],
  ["three start; init-from m2 m3; keep m2", /the other branch has w2\n.*m1: quarantined the old files/s],
  ["three start; init-from m2 m3; keep m1", /the other branch has w3,w3\n.*m2: quarantined the old files/s],
  ["standby start; split m4; keep m1 slowly", /other branch has w5,w6\n.*other branch has w5,w6,w7\n/s],
  ["three start; clone m1", /x1: this directory has started at another address/],
  ["three start; namesake m1", /x1: .*has been silent for replace-after/],
  ["three start; neighbour m1; recover m2", /recover: force from m2/],
  ["three start; mount-over m1", /replacing a member.*m1 chooses its settings again.*m1: quarantined the old files/s],
  ["three start; readdress m1", /the address of this machine is now m1n/],
  ["three start; readdress m1 m2 m3", /the address of this machine is now m3n/],
  ["three start; address-late m1", /does not have the stored address.*m2, m3 acknowledge.*is now m1\n/s],
  ["three start; autoscale", /m4, m5, m6 acknowledge/],
  ["three start; mount-late m1 m2 m3", /chooses its settings again: .* as after a mount/],
])("the story '%s' with quorate start drops no write unasked", async (text, line) => {
  const timeline = await timelineOf(text, "served");
  expect(timeline).toMatch(line);
  expect(timeline).not.toContain("the command has failed");
});

test.each([
  ["standby start; split m4; wait; keep m1 without m4", /other branch has w5,w6\n.*m4: this member stops.*keep m\d/s],
  ["three start; reimage m2 m3", /the command has failed: no answer from http:..m1/],
  ["three start; init-from m2 m3; grow", /m1: this member stops serving.*m2, m3, m4 acknowledge/s],
  ["three start; split m1; restart m2 m3 m1", /step: restart(?!.*m2, m3 acknowledge.*end: all)/s],
  ["standby start; drill m4; keep m1 cut-3; misaddress m4", /step: misaddress.*m1, m2, m3 acknowledge.*end: all/s],
  ["three start; move m1 without m2; boot m1", /stops serving: This member also runs at/],
  ["grown start; init-from m2 m3; readdress m1", /--keep m\d is no member that answers.*keep m\d: /s],
  ["grown start; readdress m1 m2 m3; recover m2 twice", /--keep m\d is no member that answers.*keep m\d: /s],
  ["three start; split m1; damage-database m2", /m2: .*had stopped serving in a split brain.*the advice of m2/s],
  ["three start; split m3; cut-log m1 m2", /m1: .*had stopped serving in a split brain.*the advice of m1/s],
  ["three start; split m3; lose-log m1 m2", /m1: .*had stopped serving in a split brain.*the advice of m1/s],
  [
    "three start; move m1; boot m1 without m2; restart m3 m2 without m4; idle-drill m4",
    /m2: split brain.*--keep m2` or `quorate recover --keep http:..m4:2380`/,
  ],
  ["grown start; recover m2; recover m3 cut-2", /m1, m2, m3 acknowledge w[6-9]/],
])("the story '%s' waits for an operator", async (text, line) => {
  expect(await timelineOf(text, "advised")).toMatch(line);
});

test.each([
  ["three start; wait without m3; recover m3; init-from-latest m3; keep m3", /the other branch has w3/],
  ["three start; split m3; keep m1 m3", /the command has failed/],
  ["three start; split m3; keep m3 m1", /the command has failed/],
  [
    "three start; wait without m1; recover m3 copy-1; keep m3 without m2",
    /other branch has w2\n.*m2: this member stops/s,
  ],
  ["three start; fence m3", /m1: this member stops serving/],
  ["three start; wait without m3; init-from-latest m1; keep m3 without m2", /the other branch has w3/],
  ["one start; init-elsewhere; keep m2; init-elsewhere", /m4: this member stops serving/],
  ["three start; init-elsewhere m3", /m5: this member stops serving/],
  ["three start; init-elsewhere; keep m4", /m1, m2, m3, m4, m5 acknowledge/],
  ["three start; init-elsewhere; keep m1", /m1, m2, m3, m4, m5 acknowledge/],
])("the story '%s' ends with one branch, and tells its operators the truth", async (text, line) => {
  const lines = [];
  const ending = await runStory(parseStory(text), (one) => lines.push(one));
  expect(ending, lines.join("\n")).toEqual({ kind: expect.stringMatching(/served|advised/) });
  expect(lines.join("\n")).toMatch(line);
});

const cuts = (step, count) => Array.from({ length: count }, (_, at) => `${step} cut-${at + 1}`);

test.each([
  ...cuts("wipe m1 m2 m3; init m1 m2 m3", 6),
  ...cuts("init-from m1 m2 m3", 9),
  ...cuts("grow; grow; recover m1 m2", 5),
])("'%s' and a restart give no second cluster", async (steps) => {
  expect((await runStory(parseStory(`three start; ${steps}; restart m3 m2 m1`))).kind).toMatch(/served|advised/);
});

test("the enumeration has each story once, and only one of those that differ in the names of equal machines", () => {
  const stories = [...allStories(2)];
  const texts = new Set(stories.map(storyText));
  expect(texts.size).toBe(stories.length);
  expect([...texts].slice(0, 500).map(parseStory)).toEqual(stories.slice(0, 500));
  const has = (...wanted) => wanted.map((text) => texts.has(text));
  expect(has("three; wipe m1; wipe m1", "three; wipe m1; wipe m2", "grown; wipe m2; grow")).toEqual([true, true, true]);
  expect(has("three; wipe m2; wipe m2", "three; wipe m1; wipe m3", "grown; wipe m3; grow")).toEqual([
    false,
    false,
    false,
  ]);
});

test.each(["two; grow", "one; shrink m1", "one; wipe first"])("the text '%s' is no story", (text) => {
  expect(() => parseStory(text)).toThrow(SyntaxError);
});
