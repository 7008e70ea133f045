import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { exploreCommand } from "./command.ts";

function run(...args) {
  const lines = [];
  return [exploreCommand(args, (line) => lines.push(line)), lines.join("\n")];
}

test.each([
  [["grwo"], 'there is no scope "grwo"; the scopes are grow, shrink'],
  [["--al"], "Unknown option '--al'"],
  [["grow", "--all"], "--all does not go with the name of a scope"],
  [["--sample", "many"], "--sample needs a whole number"],
  [["grow", "--without-fencing"], "--without-fencing has no effect in the scope grow"],
  [["--replay", "story.txt"], "--replay needs the name of one scope"],
  [["grow", "--replay", "missing.txt"], "missing.txt"],
])("npm run explore refuses the arguments %j", (args, text) => {
  expect(run(...args)).toEqual([2, expect.stringContaining(text)]);
});

test("npm run explore replays a story that an editor has saved with a BOM and CRLF", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quorate-explore-"));
  const file = join(folder.path, "story.txt");
  const story = ["m1 takes a put", "m2 answers the append of m1", "m2 is wiped", "m3 campaigns"];
  const replay = (steps, ...flags) => {
    writeFileSync(file, `\uFEFF${steps.join("\r\n")}\r\n`);
    return run("wiped", "--replay", file, ...flags);
  };
  const vote = "m2 answers the request for a vote of m3";
  expect(replay(story)).toEqual([0, "wiped: the story has no fault"]);
  expect(replay([...story, vote])).toEqual([2, expect.stringContaining(`the step "${vote}" is not possible`)]);
  expect(replay([...story, vote], "--without-fencing")).toEqual([1, expect.stringContaining("entry is lost")]);
  expect(replay(["# only a comment"])).toEqual([2, expect.stringContaining("has no step")]);
});

test("the search refuses to run where it cannot read private fields", () => {
  expect(() => run("wiped")).toThrow("start it with npm run explore");
});
