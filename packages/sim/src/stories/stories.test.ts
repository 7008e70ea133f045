import { expect, test } from "vitest";
import { allStories } from "./enumeration.ts";
import { runStory } from "./run-story.ts";
import { parseStory, storyText } from "./story.ts";

test.each([
  ["counts the writes of the other branch", "standby start; drill m4; keep m1", /m4: split brain.*had 2 writes/],
  [
    "names a member by its URL if both branches have its name",
    "three start; move m1; boot m1 without m2; restart m3 m2 without m4; isolate m4; idle-drill m4",
    /m2: split brain.*--keep m2` or `quorate recover --keep http:..m4:2380`/,
  ],
])("the advice for a split brain %s", async (_, text, advice) => {
  const lines = [];
  await runStory(parseStory(text), { print: (line) => lines.push(line) });
  expect(lines.join("\n")).toMatch(advice);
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
  expect([...texts].map(parseStory)).toEqual(stories);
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
