import { expect, test } from "vitest";
import { shortenStory, withSteps } from "./shorten.ts";
import { parseStory, storyText } from "./story.ts";

test.each([
  ["three; grow; grow; wipe m5", [1, 2], "three; grow; wipe m4"],
  ["three; move m2; wipe m3 m4", [1], "three; wipe m2 m3"],
  ["three start; grow; rename m1 m2 m3 m4", [1], "three start; rename m1 m2 m3"],
  ["three; grow; wipe m1 without m4", [1], "three; wipe m1"],
  ["three; wipe m2; grow; wipe m3; put-back m1 copy-3", [1, 2, 3], "three; grow; wipe m3; put-back m1 copy-2"],
  ["three; wipe m2; grow; put-back m1 copy-2", [1, 2], "three; grow; put-back m1 copy-1"],
  ["three; grow; wipe m4", [1], undefined],
  ["three; replace m1; boot m1", [1], undefined],
  ["three start; split m1; keep m1", [1], undefined],
])("of the story '%s', the steps %j give %j", (text, kept, expected) => {
  const story = withSteps(parseStory(text), kept);
  expect(story && storyText(story)).toBe(expected);
});

const shorten = async (text, pattern, tried = []) =>
  storyText(
    await shortenStory(parseStory(text), async (story) => {
      tried.push(storyText(story));
      return pattern.test(storyText(story));
    }),
  );

test("shortening keeps only the steps that a failure needs, and runs no story twice", async () => {
  const tried = [];
  const text = "three start; grow; wipe m2; move m1; slow m3; recover m5; restart m2 m3 m4 m5";
  expect(await shorten(text, /wipe.*recover/, tried)).toBe("three start; wipe m2; recover m1");
  expect(new Set(tried).size).toBe(tried.length);
});

test("shortening keeps an interruption or an absent member only if the failure needs it", async () => {
  const text = "three start; wipe m1 without m2; recover m3 cut-1; grow without m1";
  expect(await shorten(text, /wipe.*cut-1.*grow/)).toBe("three start; wipe m1; recover m3 cut-1; grow");
});

test("shortening leaves a story alone if the failure needs all of it", async () => {
  const text = "three; replace m1 without m2; boot m1";
  expect(await shorten(text, /without m2; boot/)).toBe(text);
});
