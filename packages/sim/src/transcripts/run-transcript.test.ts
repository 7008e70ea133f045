import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { actions } from "../stories/steps.ts";
import { parseTranscript } from "./file-format.ts";
import { knownFailures } from "./known-failures.ts";
import { runTranscript } from "./run-transcript.ts";

const record = async (text, path = "a.txt") => await runTranscript(parseTranscript(path, text));
const head = "# A reason.\nthree start\n----\n";

test("recording fills in each outcome, adds the end, and keeps the comments", async () => {
  const recorded = await record(`${head}an old line\nwait without m3\n----\n\n# Why.\nwipe m3\n----\n`);
  expect(recorded.split("\n")).toEqual([
    ...["# A reason.", "three start", "----", "m1, m2, m3 acknowledge w2 (voters: m1, m2, m3)"],
    ...["wait without m3", "----", "m1, m2 acknowledge w3", ""],
    ...["# Why.", "wipe m3", "----", "m3: serves with a new ID", "m1, m2, m3 acknowledge w4", ""],
    ...["end", "----", "a cluster serves without help", ""],
  ]);
  expect(await record(recorded)).toBe(recorded);
});

test.each([
  ["no reason", "three\n----\n", "a.txt:1: a transcript begins with its reason"],
  ["only a reason", "# A reason.\n", "a.txt:1: a comment needs a step below it"],
  ["an unknown beginning", "# A reason.\ntwo\n----\n", "a.txt:2: a story begins with one, three"],
  ["an unknown step", `${head}shrink m1\n----\n`, 'a.txt:4: "shrink m1" is no step; the steps are wait, grow'],
  ["words in the wrong order", `${head}put-back copy-1 m1\n----\n`, 'a.txt:4: "put-back copy-1 m1" is no step; write'],
  ["two steps in a line", `${head}wipe m1; wait\n----\n`, "a.txt:4: each step needs its own line"],
  ["a step without its divider", `${head}wipe m1\nwait\n----\n`, 'a.txt:4: "wipe m1" needs a line with ---- below it'],
  ["a mistyped step without its divider", `${head}\nwip m1\n`, 'a.txt:5: "wip m1" needs a line with ---- below it'],
  ["a divider without a step", `${head}\n----\n`, "a.txt:5: ---- needs a step just above it"],
  ["a step after the end", `${head}end\n----\nwait\n----\n`, 'a.txt:4: "end" is no step'],
  ["a step without its machine", `${head}wipe\n----\n`, 'a.txt:4: "wipe" is no step; wipe needs a machine'],
  [
    "a word that its step would ignore",
    `${head}wipe m1 twice\n----\n`,
    'a.txt:4: "wipe m1 twice" is no step; wipe cannot be',
  ],
  ["an unknown machine", `${head}wait\n----\nwipe m7\n----\n`, "a.txt:6: no machine is called m7"],
  ["an unknown copy", `${head}put-back m1 copy-5\n----\n`, "a.txt:4: m1 has no copy-5; its copies are 1"],
  [
    "a step after a refused one",
    `${head}remove m3 without m2\n----\nwait\n----\n`,
    "a.txt:6: the story ends before this step",
  ],
])("a transcript with %s is refused with its file and line", async (_, text, message) => {
  await expect(record(text)).rejects.toThrow(message);
});

test("a story that loses a write gives no text to record", async () => {
  const text = `${head}wait without m3\n----\nput-back m2 copy-1 without m1\n----\n`;
  expect(await record(text)).toContain("m2: is fenced, and waits for m1");
  // As after a bug, the member does not fence its copy.
  const { "put-back": putBack } = actions;
  onTestFinished(() => void Object.assign(actions, { "put-back": putBack }));
  const unfenced = (context) => {
    Object.assign(context.machine.overrides, { trustCopy: true });
    return putBack(context);
  };
  Object.assign(actions, { "put-back": unfenced });
  await expect(record(text)).rejects.toThrow(
    'a.txt:6: the judge rejects the story by its rule "loss": m2, m3 serve without the write w3',
  );
});

const knownIssue = "known-issues/second-restore-without-a-jump.txt";

test("the file of a known issue is rejected under another name", async () => {
  const text = readFileSync(join(import.meta.dirname, "../../testdata", knownIssue), "utf8");
  await expect(record(text)).rejects.toThrow('the judge rejects the story by its rule "stray"');
});

test("a known issue that has been fixed must leave the list", async () => {
  await expect(record(head, knownIssue)).rejects.toThrow('no longer breaks the rule "stray"');
});

test.each(Object.keys(knownFailures))("the page of known issues links to %s, which the judge rejects", (name) => {
  const page = readFileSync(join(import.meta.dirname, "../../../../docs/reference/known-issues.md"), "utf8");
  expect(page).toContain(`/testdata/${name})`);
});
