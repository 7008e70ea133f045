import type { LogEnd } from "@quorate/api";
import { type MemberId, noMember, type Term } from "@quorate/base";

/** What a member has told others. A crash must not undo it. */
export interface Guarantees {
  /** The member has acknowledged its log up to here. */
  readonly log: LogEnd;
  /** The member has sent a message of this term. */
  readonly term: Term;
  /** The member that got the vote in `term`, or none. */
  readonly vote: MemberId;
}

export const noGuarantees: Guarantees = { log: { term: 0, index: 0 }, term: 0, vote: noMember };

/** Guarantees after a number of disk operations. */
interface TimedGuarantees {
  readonly at: number;
  readonly guarantees: Guarantees;
}

/** Records the guarantees of a member, each with the number of disk operations before it. */
export class GuaranteeLog {
  readonly #history: TimedGuarantees[] = [];
  #current: Guarantees = noGuarantees;

  constructor(start: Guarantees = noGuarantees) {
    this.#current = start;
    this.#history.push({ at: 0, guarantees: start });
  }

  add(at: number, more: Partial<Guarantees>): void {
    const old = this.#current;
    const log = more.log !== undefined && isLogBehind(old.log, more.log) ? more.log : old.log;
    const term = Math.max(old.term, more.term ?? 0);
    const vote = more.vote ?? (term > old.term ? noMember : old.vote);
    this.#current = { log, term, vote };
    this.#history.push({ at, guarantees: this.#current });
  }

  /** Returns the guarantees after `at` disk operations. */
  at(at: number): Guarantees {
    return (this.#history.findLast((timed) => timed.at <= at) ?? { guarantees: noGuarantees }).guarantees;
  }

  get now(): Guarantees {
    return this.#current;
  }
}

/** Whether a log that ends at `a` is behind one that ends at `b`, in the order that Raft defines for votes. */
export function isLogBehind(a: LogEnd, b: LogEnd): boolean {
  return a.term < b.term || (a.term === b.term && a.index < b.index);
}
