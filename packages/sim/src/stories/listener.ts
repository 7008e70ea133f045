import type { Member } from "@quorate/member";
import type { StoryMachine } from "./machine.ts";
import type { StoryStep } from "./story.ts";

/** Follows a story. It only looks, so the run is the same with and without it. */
export interface StoryListener {
  /** The next step of the story begins. An error thrown here fails the story. */
  onStep(step: StoryStep, machines: readonly StoryMachine[]): void;
  /** The steps are over. All members are turned on, and the operator follows their advice. */
  onEnd(): void;
  /** The operator has done or seen something. */
  onReport(text: string): void;
  /** A process has started, stopped or refused to start. The text begins with the name of its machine. */
  onProcess(text: string): void;
  /** A line of a log with the level `warn` or above. */
  onWarning(machine: StoryMachine, message: string, fields: Readonly<Record<string, unknown>>): void;
  onAcknowledged(key: string, leader: Member, cluster: readonly StoryMachine[]): void;
  /** The cluster that has just acknowledged a write lacks this earlier one, and the judge allows that. */
  onExcused(key: string, excuse: string): void;
  /** The client has sent a write to each leader, if there is any. `machines` includes those of other clusters. */
  onWritten(machines: readonly StoryMachine[]): void;
}
