import { expect, test } from "vitest";
import { runStory } from "./run-story.ts";
import { parseStory } from "./story.ts";

test("recover --keep asks again if only some members have taken a write during its prompt", async () => {
  const lines = [];
  const story = parseStory("standby start; drill m4; keep m4 slowly without m1");
  expect(await runStory(story, (line) => lines.push(line))).toEqual({ kind: "served" });
  const prompts = lines.filter((line) => line.includes("the other branch has"));
  expect(prompts.map((line) => line.includes("w6"))).toEqual([false, true]);
});
