/** Decides whether a new voter starts as a pending voter, or votes at once as in etcd. */
import { quorumOf } from "@quorate/api";
import { type MemberId, noMember } from "@quorate/base";
import type { MemberContext } from "../context.ts";
import { memberIdFor } from "../requests/ids.ts";
import { command, idsOf, labels, type Refusal } from "./advice.ts";
import { noLearnerPlace } from "./change-refusals.ts";
import { removedMembersMax } from "./membership-entries.ts";
import { supports } from "./profiles.ts";
import { adviceForMissing, isReachable, type ReconfigurationView, viewOf, voters } from "./reconfiguration.ts";

/** Returns why no pending voter can be added. @param leaving a member that will be removed before. */
export function checkPending(context: MemberContext, leaving: MemberId = noMember): Refusal | undefined {
  const all = viewOf(context);
  const view = { ...all, members: all.members.filter(({ id }) => id !== leaving) };
  const { learnersMax } = context.options;
  if (view.members.filter(({ isLearner }) => isLearner).length >= learnersMax) return noLearnerPlace(view, learnersMax);
  const lacking = voters(view.members).filter(({ id }) => !supports(context, id, "pending-voters"));
  if (lacking.length === 0) return undefined;
  return {
    code: "notCapable",
    reason: "PENDING_VOTERS_UNSUPPORTED",
    explanation: `These voters have not shown that they support pending voters: ${labels(lacking)}. Start them with this release of Quorate; ${command(view, "status")} shows the members.`,
    details: { members: idsOf(lacking) },
  };
}

/** Returns how many more voters may fail after the addition of a voter that does not run. Negative without a quorum. */
export function marginAfterAddition(view: ReconfigurationView): number {
  const now = voters(view.members);
  return now.filter(({ id }) => isReachable(view, id)).length - quorumOf(now.length + 1);
}

/** Checks an immediate addition. @param obstacle why the new member cannot be a pending voter. */
export function checkKeepsQuorum(view: ReconfigurationView, obstacle: Refusal): Refusal | undefined {
  const margin = marginAfterAddition(view);
  if (margin >= 0) return undefined;
  const now = voters(view.members);
  const need = quorumOf(now.length + 1);
  const down = now.filter(({ id }) => !isReachable(view, id));
  const missing = down.length === 0 ? "" : ` Not reachable: ${labels(down)}. ${adviceForMissing(view, down)}`;
  return {
    code: "notEnoughStarted",
    reason: "ADDITION_TAKES_QUORUM",
    explanation:
      `The new member would have to vote at once, and the cluster would stop until it runs: ${need} voters would be ` +
      `needed, with ${need + margin} running. ${obstacle.explanation}${missing}`,
    details: { ...obstacle.details, needed: `${need}`, available: `${need + margin}` },
  };
}

/**
 * The ID depends on the current second. The ID of a removed member can never be used again.
 *
 * @param leaving members that will be removed before the addition.
 */
export function newMemberId(
  { clock, membership }: MemberContext,
  peerUrls: readonly string[],
  leaving: readonly MemberId[] = [],
): MemberId {
  for (let second = Math.floor(clock.wallMs() / 1000); ; second++) {
    const id = memberIdFor(peerUrls, "", second);
    if (!membership.isRemoved(id) && !leaving.includes(id)) return id;
  }
}

/** Each added member may be removed later, and the cluster keeps its ID for ever. */
export function checkRemovedCount(count: number): Refusal | undefined {
  if (count < removedMembersMax) return undefined;
  return {
    code: "tooManyRequests",
    reason: "TOO_MANY_REMOVED_MEMBERS",
    explanation: `This cluster has removed ${count} members, and its snapshots have no room for more. Save a backup with \`quoratectl snapshot save backup.db\`, and restore it into a new cluster.`,
    details: { removed: `${count}` },
  };
}
