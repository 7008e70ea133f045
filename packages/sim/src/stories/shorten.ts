/** Shortens a story that fails. Machines and copies are numbered in their order, so the remaining steps get new numbers. */
import { shrinkFaults } from "../shrink.ts";
import { damageSteps, type Inventory, inventoryAfter, inventoryOf, nextSteps } from "./next-steps.ts";
import { type Story, type StoryStep, stepText, storyText } from "./story.ts";

/** The copy after the first step. */
const firstCopy = 2;

/** Each copy may return in each way, although the rules choose only one. */
const shapeOf = (step: StoryStep): string => stepText(step.copy === undefined ? step : { ...step, kind: "put-back" });

const mayFollow = (step: StoryStep, inventory: Inventory): boolean =>
  [...nextSteps(inventory), ...damageSteps(inventory)].some((one) => shapeOf(one) === shapeOf(step));

const addedMachines = (before: Inventory, after: Inventory): string[] =>
  after.members.filter((name) => !before.copies.has(name));

/** Returns the story with only the steps at these positions, or undefined if one of them is then impossible. */
export function withSteps(story: Story, kept: readonly number[]): Story | undefined {
  let whole = inventoryOf(story.beginning, story.line === "start");
  let short = whole;
  const names = new Map(whole.members.map((name): [string, string | undefined] => [name, name]));
  const steps: StoryStep[] = [];
  for (const [at, original] of story.steps.entries()) {
    const before = whole;
    whole = inventoryAfter(original, whole);
    const added = addedMachines(before, whole);
    if (!kept.includes(at)) {
      // The machine that the step would have replaced takes the part of its successor.
      const gone = before.members.filter((name) => !whole.members.includes(name));
      for (const [index, name] of added.entries()) names.set(name, names.get(gone[index] ?? ""));
      continue;
    }
    const { copy, away: formerAway, ...rest } = original;
    const away = names.get(formerAway ?? "");
    const machines = original.machines.flatMap((name) => names.get(name) ?? []);
    const isUnordered = machines.length > 1 && original.kind !== "restart";
    const step: StoryStep = {
      ...rest,
      machines: isUnordered ? machines.sort((a, b) => a.localeCompare(b, "en", { numeric: true })) : machines,
      ...(away !== undefined && { away }),
      ...(copy !== undefined && { copy: Math.min(copy, 1) + kept.filter((one) => one + firstCopy <= copy).length }),
    };
    if (!mayFollow(step, short)) return undefined;
    const next = inventoryAfter(step, short);
    for (const [index, name] of added.entries()) names.set(name, addedMachines(short, next)[index]);
    short = next;
    steps.push(step);
  }
  return { ...story, steps };
}

/** Returns the story in which only the steps at these positions are interrupted, doubled, or taken with a member away. */
function withTwists(story: Story, kept: readonly number[]): Story {
  const plain = ({ kind, machines, copy }: StoryStep): StoryStep => ({
    kind,
    machines,
    ...(copy !== undefined && { copy }),
  });
  return { ...story, steps: story.steps.map((step, at) => (kept.includes(at) ? step : plain(step))) };
}

const positionsOf = ({ steps }: Story): number[] => steps.map((_, at) => at);

/**
 * Drops steps until the failure needs each remaining one, and then makes those as plain as possible.
 *
 * @param fails returns whether a story breaks the same rule as `story`.
 */
export async function shortenStory(story: Story, fails: (story: Story) => Promise<boolean>): Promise<Story> {
  const results = new Map([[storyText(story), true]]);
  const stillFails = async (candidate: Story | undefined): Promise<boolean> => {
    if (candidate === undefined) return false;
    const text = storyText(candidate);
    const result = results.get(text) ?? (await fails(candidate));
    results.set(text, result);
    return result;
  };
  const steps = await shrinkFaults(positionsOf(story), (kept) => stillFails(withSteps(story, kept)));
  const short = withSteps(story, steps) ?? story;
  return withTwists(short, await shrinkFaults(positionsOf(short), (kept) => stillFails(withTwists(short, kept))));
}
