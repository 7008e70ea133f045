import { actionOf, isAddition, isRunning, type Operation, stateOfOperation } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { Member } from "@quorate/member";
import { check } from "./violation.ts";

/** I23: one operation runs at a time, each has one start and one outcome, and this outcome is true. */
export class OperationOutcomes {
  readonly #starts: Map<string, number> = new Map();
  readonly #ends: Map<string, string> = new Map();

  /** Takes an operation that a member has stored, or has given to a client. */
  onSeen({ id, index, state }: Operation): void {
    const start = this.#starts.get(id) ?? index;
    this.#starts.set(id, start);
    check(start === index, "I23", () => `operation ${id} has started at ${start} and at ${index}`);
    if (isRunning({ state })) return;
    const end = this.#ends.get(id) ?? state;
    this.#ends.set(id, end);
    check(end === state, "I23", () => `operation ${id} has ${end}, and has ${state}`);
  }

  /** Checks a member whose rows or configuration have changed. */
  onMember({ operations, stateMachine, options }: Member): void {
    const { membership } = stateMachine;
    const { stored } = operations;
    for (const operation of stored) this.onSeen(operation);
    check(stored.filter(isRunning).length <= 1, "I23", () => `${options.name} runs two operations`);
    for (const id of membership.joint?.promoted ?? []) {
      check(membership.get(id)?.name !== "", "I23", () => `${hexId(id)} has got a vote before it has started`);
    }
    const last = stored.at(-1);
    if (last === undefined || (isRunning(last) && last.ending === "")) return;
    const fails = (what: string) => (): string =>
      `operation ${last.id} is ${last.ending || last.state}, but ${what} at ${options.name}`;
    check(membership.joint === undefined, "I23", fails("the configuration is joint"));
    if (isRunning(last)) return;
    for (const edit of last.plan?.edits ?? []) {
      const member = membership.get(edit.id);
      if (stateOfOperation(last) !== "succeeded") {
        check(!isAddition(edit) || member?.isLearner !== true, "I23", fails(`${edit.member} is a learner`));
      } else if (actionOf(edit) === "remove") check(member === undefined, "I23", fails(`${edit.member} is a member`));
      else if (actionOf(edit) === "add" || actionOf(edit) === "promote") {
        check(member?.isLearner === false || membership.isRemoved(edit.id), "I23", fails(`${edit.member} has no vote`));
      }
    }
  }
}
