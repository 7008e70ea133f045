/** Makes a plan, and decides whether it may be executed. Pure functions for servers, clients and tools. */
import { hexId, type MemberId, plural } from "@quorate/base";
import { KvError } from "../errors.ts";
import type { ApplyRequest, MemberEdit, Plan, PlanStep } from "../gen/quorate.gen.ts";
import { resolveEdits } from "./edits.ts";
import {
  canLoseText,
  configurationOf,
  cutLinkAdvice,
  cutLinksIn,
  type Layout,
  nameOrId,
  layoutNamesOf,
  stateOf,
  survivesLess,
} from "./layout.ts";
import type { KnownEdit, KnownPlan } from "./states.ts";
import { type PlannedStep, stepsFor } from "./steps.ts";

/** How long an operation waits for a member that is not catching up, unless its request says otherwise. */
export const waitTimeoutMsDefault: number = 10 * 60_000;

/** Removes what only the executor of a step needs. */
const shown = ({ edits: _edits, keepsQuorum: _keepsQuorum, ...step }: PlannedStep): PlanStep => step;

/** Returns the plan for edits that `resolveEdits` has checked. Some of them may be done. */
export function planFor(layout: Layout, edits: readonly KnownEdit[]): KnownPlan {
  const steps = stepsFor(layout, edits).map(shown);
  const before = stateOf(layout.members);
  const last = steps.at(-1) ?? before;
  const after = { ...last, action: "", description: "", reversible: true };
  const weaker = steps.flatMap((step, at) => (survivesLess(step, before) && survivesLess(step, after) ? at + 1 : []));
  const why = layout.isSingleSteps ? "the voters change one at a time" : "a member must free its peer URL first";
  const when = `${plural(weaker.length, "step")} ${weaker.join(", ")}`;
  return {
    edits: [...edits],
    before,
    steps,
    after,
    configuration: configurationOf(layout.members),
    isSingleSteps: layout.isSingleSteps,
    missingGuarantees:
      weaker.length === 0 ? [] : [`After ${when}, the cluster survives less than at the start and the end: ${why}.`],
  };
}

/**
 * Returns the steps from the present members to the wanted ones.
 *
 * @throws KvError if an edit does not fit, or if a step would take the quorum away.
 */
export function makePlan(layout: Layout, given: readonly MemberEdit[]): KnownPlan {
  const edits = resolveEdits(layout.members, given);
  if (layout.isSingleSteps && edits.some(({ action }) => action === "demote")) {
    const explanation =
      "Members of etcd cannot turn a voter into a learner. Remove the member, and add it again with --add-learner.";
    throw new KvError("changeRefused", { reason: "DEMOTION_UNSUPPORTED", explanation });
  }
  const fatal = stepsFor(layout, edits).find(({ keepsQuorum }) => !keepsQuorum);
  if (fatal === undefined) return planFor(layout, edits);
  const down = layoutNamesOf(layout.members.filter(({ role, isHealthy }) => role === "voter" && !isHealthy)).join(", ");
  const cuts = cutLinksIn(layout.members).join("; ");
  const repairs = [
    ...(cuts === "" ? [] : [`${cuts}. ${cutLinkAdvice}`]),
    ...(down === "" ? [] : [`Not healthy: ${down}. Start these members, or remove them too.`]),
  ];
  const advice =
    fatal.voters.length === 0
      ? "Give the new member another peer URL, so that the old one can stay until it has caught up."
      : repairs.join(" ");
  const explanation = `The step "${fatal.description}" would leave no quorum. ${advice}`;
  throw new KvError("notEnoughStarted", { reason: "PLAN_TAKES_QUORUM", explanation });
}

/** @throws KvError if the members are not those for which the caller has planned. */
export function checkConfiguration({ members }: Layout, planned: string): void {
  if (planned === "" || planned === configurationOf(members)) return;
  const explanation = "The members have changed since the plan was made. Nothing was changed. Read the new plan first.";
  throw new KvError("changeRefused", { reason: "MEMBERS_CHANGED", explanation });
}

/** Returns a change of the members that is no part of a running plan. Undefined if there is none. */
export function foreignChange(
  { members }: Layout,
  { configuration, edits }: KnownPlan,
  isRemoved: (id: MemberId) => boolean,
): string | undefined {
  const roles = new Map(configuration.split(",").map((member) => member.split(":", 2) as [string, string]));
  const lost = edits.find((edit) => edit.action !== "remove" && isRemoved(edit.id));
  if (lost !== undefined) return `${lost.member} was removed`;
  for (const member of members) {
    const edit = edits.find(({ id }) => id === member.id);
    const role = edit?.action === "add-learner" ? "learner" : (edit?.action ?? roles.get(hexId(member.id)));
    roles.delete(hexId(member.id));
    if (role === undefined) return `${nameOrId(member)} was added`;
    if (role === "learner" && member.role === "voter") return `${nameOrId(member)} was promoted`;
  }
  const missing = [...roles.keys()].find((hex) => !edits.some(({ id }) => hexId(id) === hex));
  return missing === undefined ? undefined : `${missing} was removed`;
}

/** @throws KvError if the final configuration survives less than the present one, and the request does not allow it. */
export function checkTolerance({ before, after }: Plan, request: Pick<ApplyRequest, "allowLowerTolerance">): void {
  if (request.allowLowerTolerance || !survivesLess(after, before)) return;
  throw new KvError("changeRefused", {
    reason: "LOWERS_TOLERANCE",
    explanation: `The cluster can lose ${canLoseText(before)} now, but only ${canLoseText(after)} after this change. If you want that, add --allow-lower-tolerance.`,
    details: {
      membersBefore: `${before?.canLose?.members}`,
      zonesBefore: `${before?.canLose?.zones}`,
      membersAfter: `${after?.canLose?.members}`,
      zonesAfter: `${after?.canLose?.zones}`,
    },
  });
}
