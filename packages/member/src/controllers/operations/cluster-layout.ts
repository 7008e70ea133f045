/** What the leader knows about the members, in the form of the planner. */
import { isAddition, type KnownEdit, knownEditsOf, type Layout, type LayoutMember, type Operation } from "@quorate/api";
import { recordedMembers } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import { lacks } from "../../membership/facts/support.ts";
import type { Readiness } from "../../membership/facts/readiness.ts";

/** Returns the members that cannot apply joint entries, and so force single steps. */
export function lackingSupport(context: MemberContext, edits: readonly KnownEdit[]): LayoutMember[] {
  return recordedMembers(context.storage.stateMachine).filter(({ id, name }) => {
    const isLeaving = edits.some((edit) => edit.action === "remove" && edit.id === id);
    return lacks(context, { id, name }, "operations") && !(isLeaving && context.link.activeSince(id) === 0);
  });
}

export function layoutOf(
  context: MemberContext,
  readiness: Pick<Readiness, "isHealthy" | "links">,
  edits: readonly KnownEdit[],
): Layout {
  const members = recordedMembers(context.storage.stateMachine);
  return {
    members: members.map((member) => ({
      ...member,
      isHealthy: readiness.isHealthy(member.id),
      cutFrom: readiness.links.cutFrom(member.id),
    })),
    leader: context.localId,
    isSingleSteps: lackingSupport(context, edits).length > 0,
  };
}

/** Returns the members that an operation has added, and that have no vote yet. */
export function ownLearners({ membership }: MemberContext, operation: Operation): KnownEdit[] {
  return knownEditsOf(operation).filter((edit) => isAddition(edit) && membership.get(edit.id)?.isLearner === true);
}
