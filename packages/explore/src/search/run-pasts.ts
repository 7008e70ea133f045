import type { Move } from "../model/inputs.ts";
import type { Scope } from "../model/scope.ts";
import { emptyRecord, type MemberView, recordAfterView, type RunRecord } from "./judge.ts";
import { Numbering } from "./numbering.ts";
import type { SetChange } from "./state-sets.ts";

/** The faults of which a run may have only a few. */
export type Allowance = "crashes" | "delays" | "losses";

/** A crash after a stall is part of the same fault. */
export function allowanceFor({ kind }: Move, isStalled: boolean): Allowance | undefined {
  if (kind === "stall" || (kind === "crash" && !isStalled)) return "crashes";
  if (kind === "delay" || kind === "delayAnswer") return "delays";
  return kind === "loseDisk" ? "losses" : undefined;
}

/** What a state knows of its run: the faults that are left, and the record of the judge or what it has found. */
interface RunPast extends Readonly<Record<Allowance, number>> {
  readonly record: RunRecord | string;
}

/** Numbers the pasts, which are the last level of a state, and gives the changes of that level. */
export class RunPasts {
  /** Whether the judge has found a fault. */
  hasFault = false;
  readonly first: number;
  readonly #level: number;
  readonly #pasts: Numbering<string, RunPast> = new Numbering();
  readonly #changes: Map<string, SetChange<undefined>> = new Map();

  /** @param views of the members at the start. */
  constructor(scope: Scope, views: readonly MemberView[]) {
    this.#level = scope.members;
    const record = views.reduce((before, view) => recordAfterView(before, view) as RunRecord, emptyRecord);
    this.first = this.#numberOf({ crashes: scope.crashes, delays: 1, losses: 1, record });
  }

  faultIn(number: number): string | undefined {
    const { record } = this.#pasts.at(number);
    return typeof record === "string" ? record : undefined;
  }

  /** Uses up one fault. It drops the runs that have none left. */
  spending(allowance: Allowance): SetChange<undefined> {
    return this.#change(allowance, (past) =>
      past[allowance] > 0 ? { ...past, [allowance]: past[allowance] - 1 } : undefined,
    );
  }

  seeing(view: MemberView): SetChange<undefined> {
    return this.#judging(JSON.stringify(view), (record) => recordAfterView(record, view));
  }

  failing(fault: string): SetChange<undefined> {
    return this.#judging(fault, () => fault);
  }

  #judging(name: string, judge: (record: RunRecord) => RunRecord | string): SetChange<undefined> {
    return this.#change(name, (past) =>
      typeof past.record === "string" ? past : { ...past, record: judge(past.record) },
    );
  }

  #change(name: string, after: (past: RunPast) => RunPast | undefined): SetChange<undefined> {
    return this.#changes.getOrInsertComputed(name, () => ({
      level: this.#level,
      apply: (number, end, emit) => {
        const past = after(this.#pasts.at(number));
        if (past !== undefined) emit(undefined, this.#numberOf(past), end);
      },
    }));
  }

  #numberOf(past: RunPast): number {
    this.hasFault ||= typeof past.record === "string";
    return this.#pasts.numberOf(JSON.stringify(past), past);
  }
}
