import { actionOf, isByPolicy, type Operation, stateOfOperation, survivesLess, toleranceOf } from "@quorate/api";
import type { MemberOptions } from "@quorate/member";
import { check } from "./violation.ts";

/** The command line of the machine with this name. */
export type LineOf = (name: string) => Pick<MemberOptions, "zone" | "reserve">;

/** I24: no action of the policy lowers the tolerance or the number of voters, removes a member, or promotes a standby. */
export function checkPolicyAction(operation: Operation, lineOf: LineOf): void {
  const { id, reason, plan } = operation;
  if (!isByPolicy(operation) || plan === undefined) return;
  const demand = (holds: boolean, fault: string): void => check(holds, "I24", () => `${id} (${reason}) ${fault}`);
  const named = (action: string): string[] =>
    plan.edits.flatMap((edit) => (actionOf(edit) === action ? edit.member : []));
  const before = plan.before?.voters ?? [];
  const after = [...before.filter((name) => !named("demote").includes(name)), ...named("promote")];
  const zonesOf = (names: readonly string[]): number =>
    toleranceOf([names.map((name) => ({ zone: lineOf(name).zone ?? "", isHealthy: true }))]).zones;
  demand(reason !== "", "has no reason");
  demand(named("remove").length === 0, "removes a member");
  demand(after.length >= before.length, "lowers the number of voters");
  demand(after.length === before.length || after.length % 2 === 1, "grows to an even number of voters");
  demand(
    named("promote").every((name) => lineOf(name).reserve === "spare"),
    "gives a vote to a standby",
  );
  // A spare of another zone is still better than a silent voter.
  const zonesBefore = id.startsWith("hand-over") ? (plan.before?.canLose?.zones ?? 0) : zonesOf(before);
  demand(id.startsWith("replace") || zonesOf(after) >= zonesBefore, "survives fewer zones");
  if (stateOfOperation(operation) === "running")
    demand(!plan.steps.some((step) => survivesLess(step, plan.before)), "has a step that lowers the tolerance");
}
