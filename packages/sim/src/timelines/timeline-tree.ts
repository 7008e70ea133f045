import type { LogEnd } from "@quorate/api";
import type { LogIndex, Term } from "@quorate/base";

export const isBehind = (a: LogEnd, b: LogEnd): boolean => a.term < b.term || (a.term === b.term && a.index < b.index);

/** The start of timelines: the flags of a new cluster, or a backup with the flags of its restore. */
export class Origin {
  readonly name: string;
  readonly root: TimelineNode;
  /** The highest entry that any member has applied. */
  applied: TimelineNode;
  /** Why committed entries of this origin may be lost. Undefined: all must be kept. */
  lossReason: string | undefined;
  /** A member has begun a start with `--force-new-cluster`. */
  wasForced = false;

  /** @param start the last entry of a restored log. */
  constructor(name: string, start: LogEnd = { term: 0, index: 0 }) {
    this.name = name;
    this.root = new TimelineNode(this, undefined, start, 0);
    this.applied = this.root;
  }
}

/**
 * An entry together with everything before it. The steps of an origin form a tree, and each log is a path in it. So
 * two entries with the same index and term are different steps if they belong to different timelines.
 *
 * ```
 *   root ─ 1 ─ 2 ─ 3 ─ 4 ─ 5 ─ 6       m1, which was down
 *                    └ 4 ─ 5           m2 and m3, after both were wiped
 * ```
 */
export class TimelineNode implements LogEnd {
  readonly origin: Origin;
  readonly parent: TimelineNode | undefined;
  readonly term: Term;
  readonly index: LogIndex;
  readonly hash: number;
  /** The first child that a member has applied. */
  appliedChild: TimelineNode | undefined;
  /** Whether any member has applied it. */
  isApplied: boolean;
  /** The revision of the store after it, once a member has shown it. */
  revision: number | undefined;
  readonly #children: TimelineNode[] = [];

  constructor(origin: Origin, parent: TimelineNode | undefined, { term, index }: LogEnd, hash: number) {
    this.origin = origin;
    this.parent = parent;
    this.term = term;
    this.index = index;
    this.hash = hash;
    this.isApplied = parent === undefined;
  }

  /** Returns the step for the next entry. */
  next(term: Term, hash: number): TimelineNode {
    for (const child of this.#children) if (child.term === term && child.hash === hash) return child;
    const child = new TimelineNode(this.origin, this, { term, index: this.index + 1 }, hash);
    this.#children.push(child);
    return child;
  }

  /** Returns the last step of this path that is not above `index`, or else the root. */
  at(index: LogIndex): TimelineNode {
    return ancestorAt(this, index);
  }

  /** Whether `other` is on the path to this step. */
  contains(other: TimelineNode): boolean {
    return this.at(other.index) === other;
  }
}

function ancestorAt(from: TimelineNode, index: LogIndex): TimelineNode {
  let step = from;
  while (step.index > index && step.parent !== undefined) step = step.parent;
  return step;
}

/** Whether one path continues the other. An empty log fits every timeline. */
export const areOneTimeline = (a: TimelineNode | undefined, b: TimelineNode | undefined): boolean =>
  a === undefined || b === undefined || a.contains(b) || b.contains(a);

/**
 * Whether two paths of one origin cannot come from two bootstraps with the same flags: one continues the other, or they
 * share a backup, or an entry of a leader after its empty first one.
 */
export function haveCommonPast(a: TimelineNode | undefined, b: TimelineNode | undefined): boolean {
  if (a === undefined || b === undefined || areOneTimeline(a, b) || a.origin.root.index > 0) return true;
  let shared: TimelineNode | undefined = a;
  while (shared !== undefined && !b.contains(shared)) shared = shared.parent;
  for (; shared !== undefined; shared = shared.parent)
    if (shared.term > 1 && shared.parent?.term === shared.term) return true;
  return false;
}
