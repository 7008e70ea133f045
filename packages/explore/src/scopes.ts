/** The named scopes. `docs/internals/exhaustive-search.md` has their numbers of states. */
import type { Scope } from "./model/scope.ts";

export interface NamedScope extends Scope {
  readonly name: string;
  /** CI runs the small scopes, and a soak runs all. */
  readonly size: "small" | "large";
}

const three = { members: 3, voters: 3, terms: 1, puts: 0, crashes: 1 } as const;

const grow = { ...three, voters: 1, plans: [["add m2", "add m3"]] } as const;
const shrink = {
  ...three,
  plans: [
    ["remove m3", "remove m2"],
    ["remove m1", "remove m2"],
  ],
} as const;
const replace = { ...three, members: 4, learners: 1, plans: [["jointly add m4, remove m3", "exit"]] } as const;
const addAgain = { ...three, plans: [["remove m3", "remove m2", "add m2"], ["remove m3, add m3"]] } as const;
const lateMessage = { ...three, terms: 2, candidates: [2, 3], crashes: 0, hasLateMessage: true } as const;
const snapshot = { ...three, plans: [["remove m2"]], hasSnapshot: true } as const;
const rolledBack = { ...three, puts: 1, crashes: 0, loss: "rolled back" } as const;

export const scopes: readonly NamedScope[] = [
  { name: "grow", size: "small", ...grow, preVote: true },
  { name: "shrink", size: "small", ...shrink },
  { name: "replace", size: "small", ...replace, candidates: [2], proposers: [1] },
  { name: "add-again", size: "small", ...addAgain },
  { name: "elections", size: "small", ...three, terms: 3, puts: 1, crashes: 0, candidates: [1, 3], proposers: [1] },
  { name: "late-message", size: "small", ...lateMessage },
  { name: "snapshot", size: "small", ...snapshot },
  { name: "wiped", size: "small", ...three, puts: 1, crashes: 0, loss: "wiped" },
  { name: "rolled-back", size: "small", ...rolledBack },
  {
    name: "outdated-report",
    size: "small",
    ...rolledBack,
    crashes: 1,
    crasher: 1,
    preVote: true,
    loser: 2,
    candidates: [1, 3],
    proposers: [1],
  },

  { name: "grow-large", size: "large", ...grow, terms: 2, puts: 1 },
  { name: "shrink-large", size: "large", ...shrink, puts: 1 },
  { name: "replace-large", size: "large", ...replace },
  { name: "replace-with-put", size: "large", ...replace, puts: 1, candidates: [2], proposers: [1] },
  { name: "add-again-large", size: "large", ...three, plans: [["remove m3", "add m3"]], puts: 1 },
  { name: "late-message-large", size: "large", ...lateMessage, plans: [["remove m3"]], proposers: [1] },
  { name: "snapshot-large", size: "large", ...snapshot, puts: 1 },
  { name: "rolled-back-large", size: "large", ...rolledBack, crashes: 1 },
  {
    name: "rolled-back-among-four",
    size: "large",
    ...rolledBack,
    members: 4,
    voters: 4,
    plans: [["remove m4"]],
    loser: 2,
    asksOnce: true,
    candidates: [3],
    proposers: [1],
  },
];

/** @throws RangeError for an unknown name. */
export function scopeNamed(name: string): NamedScope {
  const scope = scopes.find((one) => one.name === name);
  if (scope !== undefined) return scope;
  throw new RangeError(`there is no scope "${name}"; the scopes are ${scopes.map((one) => one.name).join(", ")}`);
}
