/**
 * A story is what an operator does to a cluster. Its text has the beginning, and then the steps:
 *
 * ```
 *   three --rejoin; wipe m2 m3; restart m2 m3 m1
 *   three; wait without m3; overwrite m2 copy-1 without m1
 * ```
 *
 * A client writes before the first step, and after each one.
 */

/** `grown`: one member that two others have joined. */
export const beginnings = ["one", "three", "grown"] as const;
export type Beginning = (typeof beginnings)[number];

export const damageKinds = ["damage-log", "cut-log", "lose-log", "damage-database", "lose-database"] as const;
export type DamageKind = (typeof damageKinds)[number];

/** `steps.ts` says what each of them does. */
const ordinaryKinds = [
  "wait",
  "grow",
  "replace",
  "move",
  "wipe",
  "put-back",
  "overwrite",
  "roll-back",
  "roll-back-silently",
  "boot",
  "restore",
  "restore-alone",
  "force",
  "lengthen",
  "restart",
] as const;
export type StepKind = (typeof ordinaryKinds)[number] | DamageKind;
const stepKinds: readonly StepKind[] = [...ordinaryKinds, ...damageKinds];

export interface Step {
  readonly kind: StepKind;
  readonly machines: readonly string[];
  /** Copy 0 is made while the first member is alone, copy 1 before the first write, and one more after each step. */
  readonly copy?: number;
  /** This machine is killed before the step, and boots again during the next one. */
  readonly away?: string;
}

export interface Story {
  readonly beginning: Beginning;
  /** Whether each start line has `--rejoin`. */
  readonly rejoin: boolean;
  readonly steps: readonly Step[];
}

export function stepText({ kind, machines, copy, away }: Step): string {
  const copyWords = copy === undefined ? [] : [`copy-${copy}`];
  return [kind, ...machines, ...copyWords, ...(away === undefined ? [] : ["without", away])].join(" ");
}

export const storyText = ({ beginning, rejoin, steps }: Story): string =>
  [rejoin ? `${beginning} --rejoin` : beginning, ...steps.map(stepText)].join("; ");

function parseStep(text: string): Step {
  const [, name, names = "", copy, away] = /^(\S+)((?: m\d+)*)(?: copy-(\d+))?(?: without (m\d+))?$/.exec(text) ?? [];
  const kind = stepKinds.find((one) => one === name);
  if (kind === undefined) throw new SyntaxError(`"${text}" is no step; the steps are ${stepKinds.join(", ")}`);
  const machines = names.split(" ").slice(1);
  return { kind, machines, ...(copy !== undefined && { copy: Number(copy) }), ...(away !== undefined && { away }) };
}

/** @throws SyntaxError */
export function parseStory(text: string): Story {
  const [first = "", ...steps] = text.split(";").map((part) => part.trim());
  const beginning = beginnings.find((one) => first === one || first === `${one} --rejoin`);
  if (beginning === undefined) throw new SyntaxError(`a story begins with ${beginnings.join(", ")}, not "${first}"`);
  return { beginning, rejoin: first !== beginning, steps: steps.map(parseStep) };
}
