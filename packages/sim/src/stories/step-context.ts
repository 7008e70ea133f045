import type { Judge } from "./judge.ts";
import type { StoryMachine } from "./machine.ts";
import type { Site } from "./site.ts";
import type { StoryStep } from "./story.ts";

/** The backup from the beginning of a story. */
export interface Backup {
  readonly bytes: Buffer;
  readonly writes: readonly string[];
}

export interface StepContext {
  readonly site: Site;
  readonly judge: Judge;
  readonly backup: Backup;
  readonly step: StoryStep;
  readonly machines: readonly StoryMachine[];
  /** The first of `machines`. */
  readonly machine: StoryMachine;
}

/** Returns false if the cluster has refused the step. The story then ends. */
export type StepRunner = (context: StepContext) => Promise<boolean>;

/** Starts the members, also the one that was away. So that one learns nothing from those that the step has stopped. */
export function startMembers({ site, step }: StepContext): true {
  for (const machine of site.members) if (machine.name !== step.away) machine.turnOn();
  return true;
}

/** Members with a leader ask their seed peers every 10 s. A question that was cut off takes up to 4 s more. */
export const meetingMs = 15_000;
