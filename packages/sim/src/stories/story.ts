/**
 * A story is what an operator does to a cluster. Its text has the beginning, and then the steps:
 *
 * ```
 *   three --rejoin; wipe m2 m3; restart m2 m3 m1
 *   three; wait without m3; overwrite m2 copy-1 without m1
 *   three start; recover m1 cut-2; init-from m1 m2 m3 twice
 * ```
 *
 * A client writes before the first step, and after each one.
 */

/** `grown`: one member that two others have joined. `standby`: three voters, and m4 with `--standby`. */
export const beginnings = ["one", "three", "grown", "standby"] as const;
export type Beginning = (typeof beginnings)[number];

export const damageKinds = ["damage-log", "cut-log", "lose-log", "damage-database", "lose-database"] as const;
export type DamageKind = (typeof damageKinds)[number];

/** See `partition-steps.ts`. */
const partitionKinds = ["isolate", "slow", "idle-drill", "drill", "split", "split-removed", "fence", "keep"] as const;
export type PartitionKind = (typeof partitionKinds)[number];

/** See `machine-steps.ts`. */
const machineKinds = [
  "mount-late",
  "mount-over",
  "readdress",
  "address-late",
  "misaddress",
  "rename",
  "clone",
  "namesake",
  "neighbour",
  "autoscale",
] as const;
export type MachineKind = (typeof machineKinds)[number];

/** See `command-steps.ts`. */
const commandKinds = [
  "linger",
  "stop",
  "remove",
  "demote",
  "swap",
  "swap-in-place",
  "grow-unreachable",
  "trust-copy",
  "restore-database",
] as const;
export type CommandKind = (typeof commandKinds)[number];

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
  "init",
  "init-from",
  "init-from-latest",
  "init-elsewhere",
  "reimage",
  "recover",
] as const;
export type StepKind = (typeof ordinaryKinds)[number] | DamageKind | PartitionKind | MachineKind | CommandKind;
const stepKinds: readonly StepKind[] = [
  ...ordinaryKinds,
  ...damageKinds,
  ...partitionKinds,
  ...machineKinds,
  ...commandKinds,
];

const machinelessKinds: readonly StepKind[] = ["wait", "linger", "grow", "grow-unreachable", "lengthen", "autoscale"];
const copyKinds: readonly StepKind[] = ["put-back", "overwrite", "roll-back", "roll-back-silently"];
const interruptibleKinds: readonly StepKind[] = [
  "init",
  "init-from",
  "init-from-latest",
  "init-elsewhere",
  "recover",
  "keep",
];

export interface StoryStep {
  readonly kind: StepKind;
  readonly machines: readonly string[];
  /** Copy 0 is made while the first member is alone, copy 1 before the first write, and one more after each step. */
  readonly copy?: number;
  /** This machine is killed before the step, and boots again during the next one. */
  readonly away?: string;
  /** The command is interrupted after this number of requests. */
  readonly cut?: number;
  /** Two operators run the command at the same time. */
  readonly isDoubled?: true;
  /** While the operator reads the plan, the missing members return, or a client writes. */
  readonly isSlow?: true;
}

/** The start mode of all machines: etcd's flags without and with `--rejoin`, or `quorate start`. */
const lines = ["", "--rejoin", "start"] as const;
export type Line = (typeof lines)[number];

export interface Story {
  readonly beginning: Beginning;
  readonly line: Line;
  readonly steps: readonly StoryStep[];
}

export function stepText({ kind, machines, copy, cut, isDoubled, isSlow, away }: StoryStep): string {
  const more = [
    copy !== undefined && `copy-${copy}`,
    cut && `cut-${cut}`,
    isDoubled && "twice",
    isSlow && "slowly",
    away && `without ${away}`,
  ];
  return [kind, ...machines, ...more.filter(Boolean)].join(" ");
}

export const storyText = ({ beginning, line, steps }: Story): string =>
  [`${beginning} ${line}`.trim(), ...steps.map(stepText)].join("; ");

/** Returns why the action of a step would ignore a part of it, or lack one. */
function misuseOf({ kind, machines, copy, cut, isDoubled, isSlow }: StoryStep): string | undefined {
  if (machinelessKinds.includes(kind) && machines.length > 0) return "takes no machine";
  if (!machinelessKinds.includes(kind) && kind !== "init-elsewhere" && machines.length === 0) return "needs a machine";
  if (copyKinds.includes(kind) && copy === undefined) return "needs a copy, such as copy-1";
  if (!copyKinds.includes(kind) && kind !== "recover" && copy !== undefined) return "takes no copy";
  if (!interruptibleKinds.includes(kind) && (cut !== undefined || isDoubled)) return "cannot be cut or run twice";
  return isSlow && kind !== "recover" && kind !== "keep" ? "has no plan to read slowly" : undefined;
}

/** @throws SyntaxError */
export function parseStep(text: string): StoryStep {
  const [, name, names = "", copy, cut, twice, slowly, away] =
    /^(\S+)((?: m\d+)*)(?: copy-(\d+))?(?: cut-(\d+))?( twice)?( slowly)?(?: without (m\d+))?$/.exec(text) ?? [];
  if (name === undefined)
    throw new SyntaxError(`"${text}" is no step; write STEP [m1 m2 …] [copy-N] [cut-N] [twice] [slowly] [without m3]`);
  const kind = stepKinds.find((one) => one === name);
  if (kind === undefined) throw new SyntaxError(`"${text}" is no step; the steps are ${stepKinds.join(", ")}`);
  const machines = names.split(" ").slice(1);
  const step: StoryStep = {
    kind,
    machines,
    ...(copy !== undefined && { copy: Number(copy) }),
    ...(cut !== undefined && { cut: Number(cut) }),
    ...(twice !== undefined && { isDoubled: true }),
    ...(slowly !== undefined && { isSlow: true }),
    ...(away !== undefined && { away }),
  };
  const misuse = misuseOf(step);
  if (misuse !== undefined) throw new SyntaxError(`"${text}" is no step; ${kind} ${misuse}`);
  return step;
}

/** @throws SyntaxError */
export function parseStory(text: string): Story {
  const [first = "", ...steps] = text.split(";").map((part) => part.trim());
  const line = lines.find((one) => first.endsWith(` ${one}`)) ?? "";
  const beginning = beginnings.find((one) => first === `${one} ${line}`.trim());
  if (beginning === undefined) throw new SyntaxError(`a story begins with ${beginnings.join(", ")}, not "${first}"`);
  return { beginning, line, steps: steps.map(parseStep) };
}
