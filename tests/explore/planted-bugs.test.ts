import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { replayStory, scopeNamed, scopes } from "@quorate/explore";
import { expect, test } from "vitest";
import mutants from "../mutants/mutants.json" with { type: "json" };
import { explore, scopesOfThisScale, timeout } from "./run-explorer.ts";

const lost = "a committed entry is lost";
const twoLeaders = "a term has two leaders";

const bugs = [
  ["grow", "quorum-too-small", lost],
  ["shrink", "two-changes-in-flight", lost],
  ["shrink", "campaign-with-unapplied-change", twoLeaders],
  ["replace", "outgoing-half-ignored", lost],
  ["add-again", "commit-not-inferred", lost],
  ["add-again", "inherited-joint-stays", "a quorum cannot go on"],
  ["add-again", "readded-member-keeps-match", "before its removal"],
  ["elections", "commit-of-an-older-term", lost],
  ["late-message", "old-vote-counts", twoLeaders],
  ["snapshot", "snapshot-keeps-members", "but has applied the voters"],
  ["wiped", "new-disk-not-noticed", lost],
  ["rolled-back", "copy-needs-one-report", lost],
  ["outdated-report", "copy-trusts-outdated-report", lost],
  ["grow-large", "ack-before-it-is-durable", lost],
  ["shrink-large", "commit-not-inferred", lost],
  ["replace-large", "joint-vote-by-one-half", twoLeaders],
  ["replace-with-put", "outgoing-half-ignored", lost],
  ["add-again-large", "vote-for-a-shorter-log", lost],
  ["late-message-large", "old-vote-counts", twoLeaders],
  ["snapshot-large", "snapshot-keeps-members", "but has applied the voters"],
  ["rolled-back-large", "copy-trusts-outdated-report", lost],
  ["rolled-back-among-four", "copy-ignores-running-leader", lost],
];

test("each scope has a planted bug, and the small scopes have one for each of the rules 2 to 6 and 8", () => {
  expect(new Set(bugs.map(([name]) => name))).toEqual(new Set(scopes.map(({ name }) => name)));
  const small = bugs.filter(([name]) => scopeNamed(name).size === "small");
  const rules = small.map(([, bug]) => mutants.find(({ id }) => id === bug).rule);
  expect(rules).toEqual(expect.arrayContaining([2, 3, 4, 5, 6, 8]));
});

test.each(bugs.filter(([name]) => scopesOfThisScale.includes(scopeNamed(name))))(
  "the scope %s finds the planted bug %s, with a story that fails only with that bug",
  { timeout },
  (name, bug, fault) => {
    const { status, output } = explore(name, "--plant", bug);
    const [title] = /^# .*/m.exec(output) ?? [output];
    expect([status, title]).toEqual([1, expect.stringContaining(fault)]);

    using folder = mkdtempDisposableSync(join(tmpdir(), "quorate-explore-"));
    const file = join(folder.path, "story.txt");
    writeFileSync(file, output);
    expect(explore(name, "--plant", bug, "--replay", file)).toEqual({ status: 1, output: `${title.slice(2)}\n` });
    expect(replayStory(scopeNamed(name), output).kind).not.toBe("fault");
  },
);
