/** Draws stories that are too long to list them all. */
import { RandomStream } from "../time/random-stream.ts";
import { damageSteps, type Inventory, inventoryAfter, inventoryOf, nextSteps } from "./next-steps.ts";
import { beginnings, type Line, type Story, type StoryStep } from "./story.ts";

const stepsMin = 4;
const stepsMax = 8;
/** A cluster of this size does not grow any more. */
const membersMax = 5;
const damagePermille = 100;
/** `quorate start` has the most kinds of steps, so it gets half of the stories. */
const lines: readonly Line[] = ["", "--rejoin", "start", "start"];

/** Draws the kind first. Otherwise most steps would be restarts, which have a variant for each order of the machines. */
function drawStep(random: RandomStream, steps: readonly StoryStep[]): StoryStep {
  const kind = random.pick([...new Set(steps.map((step) => step.kind))]);
  const ofKind = steps.filter((step) => step.kind === kind);
  const isAnyAway = random.pick([...new Set(ofKind.map(({ away }) => away !== undefined))]);
  return random.pick(ofKind.filter(({ away }) => (away !== undefined) === isAnyAway));
}

const boundedSteps = (inventory: Inventory): StoryStep[] =>
  nextSteps(inventory).filter(({ kind }) => kind !== "grow" || inventory.members.length < membersMax);

/** Returns a story of four to eight steps. The same seed gives the same story. */
export function randomStory(seed: number): Story {
  const random = new RandomStream(seed, "story");
  const line = random.pick(lines);
  const beginning = random.pick(beginnings.filter((one) => one !== "standby" || line === "start"));
  const steps: StoryStep[] = [];
  let inventory = inventoryOf(beginning, line === "start");
  for (let left = random.between(stepsMin, stepsMax); left > 0; left--) {
    const endsWithDamage = left === 1 && random.chance(damagePermille);
    const step = drawStep(random, endsWithDamage ? damageSteps(inventory) : boundedSteps(inventory));
    steps.push(step);
    inventory = inventoryAfter(step, inventory);
  }
  return { beginning, line, steps };
}
