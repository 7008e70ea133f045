/** The rules for which step may follow in a story. */
import { type Beginning, damageKinds, type StoryStep, type StepKind } from "./story.ts";

/** What an operator knows about the machines without looking at them. */
export interface Inventory {
  /** Whether the machines run `quorate start`. */
  readonly hasPeers: boolean;
  readonly members: readonly string[];
  readonly abandoned: readonly string[];
  /** The numbers of the copies of each machine that was ever used. */
  readonly copies: ReadonlyMap<string, readonly number[]>;
  readonly nextCopy: number;
  /** Machines that have done the same so far. */
  readonly equal: readonly string[];
  /** Whether each command line lists all members. */
  readonly hasFullLists: boolean;
  /** Whether the last step may have left a split brain. */
  readonly hasSides: boolean;
}

export function inventoryOf(beginning: Beginning, hasPeers = false): Inventory {
  const members = beginning === "one" ? ["m1"] : ["m1", "m2", "m3", ...(beginning === "standby" ? ["m4"] : [])];
  const isGrown = beginning === "grown";
  return {
    hasPeers,
    members,
    abandoned: [],
    copies: new Map(members.map((name) => [name, isGrown && name === "m1" ? [0, 1] : [1]])),
    nextCopy: 2,
    equal: isGrown ? members.slice(1) : members.slice(0, 3),
    hasFullLists: !isGrown,
    hasSides: false,
  };
}

const without = (names: readonly string[], ...left: readonly (string | undefined)[]): string[] =>
  names.filter((name) => !left.includes(name));

const ordersOf = (names: readonly string[]): string[][] =>
  names.length === 0 ? [[]] : names.flatMap((name) => ordersOf(without(names, name)).map((rest) => [name, ...rest]));

/**
 * A member does the same with each copy that it has noticed. So each copy returns in one way, and the newest one in the way
 * that is hardest to notice. Only the copy of a member that was alone returns in all ways.
 */
function waysOf(copy: number, isNewest: boolean): StepKind[] {
  if (copy === 0) return ["put-back", "roll-back", "roll-back-silently"];
  return [isNewest ? "overwrite" : "put-back"];
}

function stepsAt(machine: string, { copies }: Inventory): StoryStep[] {
  const machines = [machine];
  const own = copies.get(machine) ?? [];
  return [
    ...(["replace", "move", "wipe", "restore"] as const).map((kind) => ({ kind, machines })),
    ...own.flatMap((copy) => waysOf(copy, copy === own.at(-1)).map((kind) => ({ kind, machines, copy }))),
  ];
}

/** `init-from` and `recover` take the place of these steps. */
const flagKinds: readonly StepKind[] = ["restore", "restore-alone", "force", "lengthen"];

/** Each command also runs twice, and is interrupted just before and just after the request that decides. */
function commandSteps(members: readonly string[]): StoryStep[] {
  const inAllWays = (step: StoryStep, before: number): StoryStep[] => [
    step,
    { ...step, isDoubled: true },
    { ...step, cut: before },
    { ...step, cut: before + 1 },
  ];
  const singles = members.length > 1 ? members.map((name) => [name]) : [];
  const allButOne = members.length > 2 ? members.map((name) => without(members, name)) : [];
  return [
    ...(members.length > 1 ? [{ kind: "wipe", machines: members } as const] : []),
    ...inAllWays({ kind: "init", machines: members }, members.length),
    ...inAllWays({ kind: "init-from", machines: members }, 2 * members.length),
    ...allButOne.map((machines): StoryStep => ({ kind: "init-from", machines })),
    ...[...singles, ...allButOne].flatMap((machines) => inAllWays({ kind: "recover", machines }, machines.length)),
  ];
}

export const drillKinds = ["idle-drill", "drill", "split", "split-removed"] as const;

/** Faults of the network and of the surroundings, and the choice that may follow. */
function surroundingSteps({ members, abandoned, hasSides }: Inventory): StoryStep[] {
  const atEach = (kinds: readonly StepKind[], names: readonly string[]): StoryStep[] =>
    kinds.flatMap((kind) => names.map((name) => ({ kind, machines: [name] })));
  const choices = atEach(["keep"], hasSides ? [...members, ...abandoned] : []);
  const allButOne = members.length > 2 ? members.map((name) => without(members, name)) : [];
  return [
    ...atEach(["mount-late", "readdress", "address-late", "clone", "neighbour"], members),
    ...atEach(
      [...drillKinds, "isolate", "slow", "mount-over", "misaddress", "namesake"],
      members.length > 1 ? members : [],
    ),
    ...(members.length > 1 ? [members, ...allButOne] : []).map(
      (machines): StoryStep => ({ kind: "mount-late", machines }),
    ),
    ...(members.length > 1 ? [{ kind: "readdress", machines: members } as const] : []),
    { kind: "rename", machines: members },
    ...allButOne.map((machines): StoryStep => ({ kind: "reimage", machines })),
    ...(members.length === 3 ? [{ kind: "autoscale", machines: [] } as const] : []),
    ...choices.flatMap((step): StoryStep[] => [
      step,
      { ...step, isDoubled: true },
      ...[1, 2, 3, 4, 5, 6, 7].map((cut) => ({ ...step, cut })),
      ...without(members, ...step.machines).map((away) => ({ ...step, away })),
    ]),
  ];
}

/** Returns the steps that can be taken with the `present` machines. */
function stepsWith(present: readonly string[], inventory: Inventory): StoryStep[] {
  const { members, abandoned, hasFullLists } = inventory;
  const each = (kind: StepKind, groups: readonly (readonly string[])[]): StoryStep[] =>
    groups.map((machines) => ({ kind, machines }));
  const singles = (names: readonly string[]): string[][] => names.map((name) => [name]);
  const isAnyAway = present.length < members.length;
  const allButOne = isAnyAway ? [present] : members.map((name) => without(members, name));
  // These stop all members, so it does not matter whether one is away.
  const survivors = isAnyAway || members.length === 1 ? [] : singles(members);
  const steps = [
    ...each("wait", isAnyAway ? [[]] : []),
    ...each("grow", present.length > 0 ? [[]] : []),
    ...present.flatMap((machine) => stepsAt(machine, inventory)),
    ...each("wipe", members.length > 2 ? allButOne : []),
    ...each("boot", [...singles(abandoned), ...(abandoned.length > 1 ? [abandoned] : [])]),
    ...each("restore", present.length > 1 ? [present] : []),
    ...each("restore-alone", survivors),
    ...each("force", survivors),
    ...each("lengthen", members.length === 1 || !(hasFullLists || isAnyAway) ? [[]] : []),
    ...each("restart", present.length > 0 ? ordersOf(present) : []),
  ];
  if (!inventory.hasPeers) return steps;
  return [
    ...steps.filter(({ kind }) => !flagKinds.includes(kind)),
    ...(isAnyAway ? [] : [...commandSteps(members), ...surroundingSteps(inventory)]),
  ];
}

/** Returns the steps that may follow, except for damage. */
export function nextSteps(inventory: Inventory): StoryStep[] {
  const { members } = inventory;
  const withAway = members.flatMap((away) =>
    stepsWith(without(members, away), inventory).map((step) => ({ ...step, away })),
  );
  return [...stepsWith(members, inventory), ...withAway];
}

function membersAfter({ kind, machines }: StoryStep, { members, copies }: Inventory): readonly string[] {
  const next = `m${copies.size + 1}`;
  const afterNext = `m${copies.size + 2}`;
  if (kind === "autoscale") return [next, afterNext, `m${copies.size + 3}`];
  if (kind === "split-removed") return without(members, ...machines);
  if (["grow", "replace", "move", "neighbour"].includes(kind)) return [...without(members, ...machines), next];
  if (kind === "lengthen" && members.length === 1) return [...members, next, afterNext];
  return kind === "force" || kind === "restore-alone" ? machines : members;
}

export function inventoryAfter(step: StoryStep, before: Inventory): Inventory {
  const { kind, machines, away } = step;
  const members = membersAfter(step, before);
  const copies = new Map(before.copies);
  for (const name of without(members, away)) copies.set(name, [...(copies.get(name) ?? []), before.nextCopy]);
  const treatedAlike = kind === "restart" ? [] : before.equal.filter((name) => machines.includes(name));
  return {
    hasPeers: before.hasPeers,
    members,
    // The machine whose address a neighbour has taken never returns.
    abandoned:
      kind === "neighbour"
        ? before.abandoned
        : [...without(before.abandoned, ...machines), ...without(before.members, ...members)],
    hasSides:
      ["drill", "split", "split-removed"].includes(kind) || (kind === "init-from" && machines.length < members.length),
    copies,
    nextCopy: before.nextCopy + 1,
    equal: treatedAlike.length > 1 ? treatedAlike : without(before.equal, ...machines, away),
    hasFullLists: kind === "lengthen" || (before.hasFullLists && members === before.members),
  };
}

/** The only member, all members, or those that have the last write while one is away. */
export function damageSteps({ members }: Inventory): StoryStep[] {
  const away = members.at(-1) ?? "";
  return damageKinds.flatMap((kind) => [
    { kind, machines: members },
    ...(members.length > 1 ? [{ kind, machines: without(members, away), away }] : []),
  ]);
}
