import { readFileSync } from "node:fs";
import { join } from "node:path";
import { replayStory, scopeNamed } from "@quorate/explore";
import { expect, test } from "vitest";
import { repositoryRoot } from "../support/index.ts";
import { explore, scopesOfThisScale, timeout } from "./run-explorer.ts";

const page = readFileSync(join(repositoryRoot, "docs/internals/exhaustive-search.md"), "utf8");

// A change of the core can change the number. Then search all scopes, and write their numbers into the page.
test.each(scopesOfThisScale)("the scope $name is safe in all states that its page counts", { timeout }, ({ name }) => {
  const [, states] = new RegExp(`^\\| \`${name}\` .* ([\\d,]+) \\|$`, "m").exec(page) ?? [];
  const output = expect.stringContaining(`${name}: all ${states} states are safe, and each quorum goes on`);
  expect(explore(name)).toEqual({ status: 0, output });
});

test.each(["wiped", "rolled-back"])(
  "without fencing, the search finds a lost put in the scope %s, and the unchanged code repeats its story",
  (name) => {
    const { status, output } = explore(name, "--without-fencing");
    expect([status, output]).toEqual([1, expect.stringMatching(/entry is lost: .* without entry 3 \(put, term 2\)/)]);
    const { fault } = replayStory({ ...scopeNamed(name), lacksFencing: true }, output);
    expect(output).toContain(`# ${name}: ${fault}\n`);
    expect(replayStory(scopeNamed(name), output).kind).toBe("impossible");
  },
);
