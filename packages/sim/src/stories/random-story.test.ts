import { expect, test } from "vitest";
import { allStories } from "./enumeration.ts";
import { randomStory } from "./random-story.ts";
import { withSteps } from "./shorten.ts";
import { parseStory, storyText } from "./story.ts";

const stories = Array.from({ length: 300 }, (_, at) => randomStory(at + 1));

test("the same seed gives the same story, and other seeds give other ones", () => {
  expect(randomStory(7)).toEqual(stories[6]);
  expect(new Set(stories.map(storyText)).size).toBe(stories.length);
});

test("a random story has four to eight steps, and its text repeats it", () => {
  expect(new Set(stories.map(({ steps }) => steps.length))).toEqual(new Set([4, 5, 6, 7, 8]));
  expect(stories.map(storyText).map(parseStory)).toEqual(stories);
});

test("each step of a random story may follow the steps before it", () => {
  for (const story of stories.slice(0, 50)) expect(withSteps(story, [...story.steps.keys()])).toEqual(story);
});

test("random stories have each beginning, start mode and kind of step that the enumeration has", () => {
  const partsOf = (list) =>
    new Set(list.flatMap(({ beginning, line, steps }) => [`${beginning} ${line}`, ...steps.map(({ kind }) => kind)]));
  expect(partsOf(stories)).toEqual(new Set([...partsOf([...allStories(1)]), "boot", "keep"]));
});
