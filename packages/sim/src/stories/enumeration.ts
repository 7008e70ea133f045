/** Lists all stories of a length. Of stories that differ only in the names of equal machines, it lists one. */
import { damageSteps, drillKinds, type Inventory, inventoryAfter, inventoryOf, nextSteps } from "./next-steps.ts";
import { beginnings, damageKinds, type StoryStep, type StepKind, type Story } from "./story.ts";

/** Tells whether a step names equal machines in their order. Each other order tells the same story. */
function isFirstOfItsKind({ machines, away }: StoryStep, { equal }: Inventory): boolean {
  return [...machines, away]
    .filter((name) => name !== undefined && equal.includes(name))
    .every((name, at) => name === equal[at]);
}

const stepsOf = (inventory: Inventory): StoryStep[] =>
  nextSteps(inventory).filter((step) => isFirstOfItsKind(step, inventory));

/** Damage ends a story. It follows only the steps that change how a log begins, or which members it has. */
function* damageSequences(inventory: Inventory, length: number): Generator<StoryStep[]> {
  if (length === 1) {
    const ofOne =
      inventory.members.length > 1
        ? damageKinds.map((kind) => ({ kind, machines: inventory.members.slice(0, 1) }))
        : [];
    for (const step of [...damageSteps(inventory), ...ofOne]) yield [step];
  }
  if (length !== 2) return;
  for (const step of stepsOf(inventory)) {
    if (
      step.away !== undefined ||
      !["grow", "replace", "restore", "force", "recover"].includes(step.kind) ||
      step.cut ||
      step.isDoubled
    )
      continue;
    for (const last of damageSteps(inventoryAfter(step, inventory))) yield [step, last];
  }
}

function* sequences(inventory: Inventory, length: number): Generator<StoryStep[]> {
  for (const step of stepsOf(inventory)) {
    const rests = length === 1 ? [[]] : sequences(inventoryAfter(step, inventory), length - 1);
    for (const rest of rests) yield [step, ...rest];
  }
}

/** `--rejoin` acts only on a directory without writes. These steps leave one that the cluster does not expect. */
const emptyingKinds: readonly StepKind[] = ["wipe", "lengthen"];

export function* allStories(length: number): Generator<Story> {
  // A standby differs from a spare only if the first step is about it.
  for (const steps of sequences(inventoryOf("standby", true), length)) {
    const [{ kind, machines, cut, isDoubled }] = steps as [StoryStep];
    if ([...drillKinds, "isolate", "recover"].includes(kind) && machines.join() === "m4" && !cut && !isDoubled)
      yield { beginning: "standby", line: "start", steps };
  }
  for (const beginning of beginnings.filter((one) => one !== "standby")) {
    for (const steps of damageSequences(inventoryOf(beginning), length)) yield { beginning, line: "--rejoin", steps };
    for (const steps of sequences(inventoryOf(beginning), length)) {
      yield { beginning, line: "--rejoin", steps };
      if (steps.some(({ kind }) => emptyingKinds.includes(kind))) yield { beginning, line: "", steps };
    }
    for (const list of [damageSequences, sequences])
      for (const steps of list(inventoryOf(beginning, true), length)) yield { beginning, line: "start", steps };
  }
}
