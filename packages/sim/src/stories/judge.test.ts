/** Each pair of tests has a story that the judge must accept, and a fault next to it that the judge must still find. */
import { expect, onTestFinished, test } from "vitest";
import { shownWrites } from "./ledger.ts";
import { runStory } from "./run-story.ts";
import { actions } from "./steps.ts";
import { parseStory } from "./story.ts";

/** Runs a story, and gives its ending or the broken rule. @param fault follows each step of `kind`, unknown to the judge. */
async function endingOf(text, kind, fault) {
  if (kind !== undefined) {
    const step = actions[kind];
    onTestFinished(() => void Object.assign(actions, { [kind]: step }));
    const faulty = async (context) => {
      const isTaken = await step(context);
      fault(context);
      return isTaken;
    };
    Object.assign(actions, { [kind]: faulty });
  }
  const ending = await runStory(parseStory(text));
  return ending.rule ?? ending.kind;
}

function cutAllLinks({ site }) {
  for (const machine of site.machines) site.setCutOff(machine, true);
}

test.each([
  "grown start; rename m1 m2 m3; reimage m2 m3; misaddress m2; grow without m3; replace m1 without m2",
  "one start; grow; wipe m1; replace m1",
])("new machines that never join do not make up for the lost disks of '%s'", async (text) => {
  expect(await endingOf(text)).toBe("advised");
});

test("a cluster that stalls with one lost disk of three is stuck, even next to a new machine", async () => {
  expect(await endingOf("three start; wipe m1 without m2; grow without m2; wait", "wait", cutAllLinks)).toBe("stuck");
});

test("a copy from before a restore counts as a lost disk", async () => {
  expect(await endingOf("three --rejoin; overwrite m3 copy-1 without m2; restore m1 m2; move m2")).toBe("advised");
});

test("a restored cluster that stalls with a copy of its own timeline is stuck", async () => {
  expect(
    await endingOf(
      "three --rejoin; restore m1 m2 m3; restart m1 m2 m3; put-back m3 copy-3 without m2; wait",
      "wait",
      cutAllLinks,
    ),
  ).toBe("stuck");
});

test.each([
  "grown --rejoin; force m1; roll-back m1 copy-0; boot m2",
  "one --rejoin; grow; restore m1; force m1; put-back m1 copy-1; boot m2",
])("an old member may stop a copy from before the forced start in '%s'", async (text) => {
  expect(await endingOf(text)).toMatch(/served|advised/);
});

test.each([
  "three --rejoin; wait without m1; force m1; put-back m1 copy-3; boot m2",
  "three --rejoin; restore-alone m1; wait; put-back m1 copy-3; boot m2",
])("an old member must not stop the copy of a chosen timeline in '%s'", async (text) => {
  expect(await endingOf(text, "boot", ({ site }) => site.machine("m1").turnOff())).toBe("stray");
});

test("the operator examines damaged files before a choice, as their machines advise", async () => {
  expect(await endingOf("standby start; split-removed m3; damage-database m1 m2 without m4")).toBe("advised");
});

test("a choice that evicts the damaged disks with the newest write leaves that write behind", async () => {
  expect(await endingOf("standby start; split-removed m3; damage-database m1 m2 without m4; keep m4")).toBe(
    "left-behind",
  );
});

test("an operator also agrees to the writes that a plan only counts", async () => {
  const text = `three start; ${"wait; ".repeat(11)}init-from m2 m3; keep m2`;
  expect(await endingOf(text)).toBe("served");
});

test.each([
  [{ count: 3, keys: ["w1"], hasMoreKeys: true }, ["w1", "w2", "w3"]],
  [{ count: 2, keys: ["w1"], hasMoreKeys: true }, ["w1", "w2"]],
  [{ count: 3, keys: ["w1"], hasMoreKeys: false }, ["w1"]],
])("of three writes, the plan %j shows only %j", (plan, expected) => {
  expect(shownWrites(plan, ["w1", "w2", "w3"])).toEqual(expected);
});

test.each(["standby start; split-removed m1; wipe m2", "standby start; grow; wipe m1 without m2; wipe m2"])(
  "standbys and spares do not make up for the lost voters of '%s'",
  async (text) => {
    expect(await endingOf(text)).toBe("advised");
  },
);

test.each([
  ["standby start; wipe m1", "stray"],
  ["standby start; wipe m1 without m4", "stuck"],
])("a stall after the loss of one voter of three in '%s' breaks the rule %s", async (text, rule) => {
  expect(await endingOf(text, "wipe", cutAllLinks)).toBe(rule);
});

test("a copy that continues an earlier timeline next to a later one has forked the cluster", async () => {
  expect(await endingOf("one; wipe m1; grow; put-back m1 copy-1 without m2")).toBe("advised");
});

test("a cluster that stalls is stuck if no directory has its earlier timeline any more", async () => {
  expect(await endingOf("one; wipe m1; grow; wait without m2", "wait", cutAllLinks)).toBe("stuck");
});

test("old members cannot know of a recovered one that has no address", async () => {
  expect(await endingOf("three start; recover m1 cut-2; address-late m1")).toMatch(/served|advised/);
});

test("old members lose a write if they serve although a recovered one has its address", async () => {
  const dropMessages = ({ site }) => {
    for (const link of site.linksOf(site.machine("m1"))) link.setCut(true);
  };
  expect(await endingOf("three start; recover m1; wait", "wait", dropMessages)).toBe("loss");
});

test("an old member may stop a cluster that a wiped machine has bootstrapped after a restore", async () => {
  expect(await endingOf("grown; restore-alone m1; wipe m1; boot m3")).toBe("advised");
});

test("two old members may stop a single restored one, even if they start one after the other", async () => {
  expect(await endingOf("three --rejoin; restore-alone m1; boot m2; restart m1; boot m3")).toBe("served");
});

test("the second of two old members must not stop a restored cluster unless they serve", async () => {
  const stopAfterSecond = ({ site, machine }) => machine.name === "m3" && site.machines.map((one) => one.turnOff());
  expect(await endingOf("three --rejoin; restore-alone m1; boot m2; boot m3", "boot", stopAfterSecond)).toBe("stray");
});

test("the copy of a wiped machine that has bootstrapped again is no empty directory", async () => {
  expect(await endingOf("one; wipe m1; grow; lengthen; put-back m1 copy-2 without m2")).toMatch(/served|advised/);
});

test.each([
  ["files with writes that the kept branch lacks", "three start; drill m2; split m1; mount-late m2 m3"],
  ["a spare whose only voter has a new address", "one start; grow; readdress m1; restart m2 m1"],
])("the operator must help %s", async (_, text) => {
  expect(await endingOf(text)).toBe("advised");
});

test("a spare must return without help if its only voter has kept its address", async () => {
  const dropMessages = ({ site }) => {
    for (const link of site.linksOf(site.machine("m2"))) link.setCut(true);
    site.machine("m2").turnOff();
  };
  expect(await endingOf("one start; grow; wait", "wait", dropMessages)).toBe("healing");
});

test("two copies of three voters wait if only a standby has an entry that both may have acknowledged", async () => {
  expect(await endingOf("standby start; put-back m2 copy-1 without m1; put-back m3 copy-1")).toBe("advised");
});

test("one copy of three voters must not stall a cluster with a standby", async () => {
  expect(await endingOf("standby start; put-back m2 copy-1 without m1; wait", "wait", cutAllLinks)).toBe("stuck");
});
