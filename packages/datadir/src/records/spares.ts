/**
 * The rows that tell the policy which members it may move (ADR 15):
 *
 * ```
 * spare/<id>     the member has joined as a spare, or has lost its vote. Other learners stay learners
 * pinned/<id>    "voter" or "learner": the role that an operator has chosen
 * pinned-term    the term of a leader that an operator has chosen
 * stopping/<id>  the run ID of a process that shuts down gracefully, and the end of the log when it said so
 * ```
 */
import { actionOf, type MemberEdit } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import { memberKey, type ExtensionRow, spareKind, type StateMachine } from "@quorate/state";
import { isPendingVoter } from "./pending-voters.ts";
import { profileOf, type Reserve } from "./profiles.ts";
import { settingsOf } from "./settings.ts";

type State = Pick<StateMachine, "membership" | "extension">;

export const pinnedTermKey = "pinned-term";
const pinnedKey = (id: MemberId): string => memberKey("pinned", id);

/** @param role empty gives the member back to the policy. */
export const pinRow = (id: MemberId, role: "voter" | "learner" | ""): ExtensionRow => ({
  key: pinnedKey(id),
  value: role,
});

const stoppingKey = (id: MemberId): string => memberKey("stopping", id);

export const stoppingRow = (id: MemberId, runId: string, index: number): ExtensionRow => ({
  key: stoppingKey(id),
  value: `${runId} ${index}`,
});

/**
 * Returns the index at which the process `runId` has announced its shutdown. The member's next process has another run
 * ID, so the row need not be deleted.
 */
export function stopIndexOf({ extension }: State, id: MemberId, runId: string | undefined): number | undefined {
  const [stored, index] = extension.get(stoppingKey(id))?.split(" ") ?? [];
  return stored !== undefined && stored === runId ? Number(index) : undefined;
}

export function isPinned({ membership, extension }: State, id: MemberId): boolean {
  return extension.get(pinnedKey(id)) === (membership.get(id)?.isLearner === true ? "learner" : "voter");
}

/** Tells whether a member with this start mode is a spare or a standby, and so serves clients without a vote. */
export function isSpareWith(stateMachine: State, id: MemberId, reserve: Reserve | undefined): boolean {
  if (reserve === undefined || stateMachine.membership.get(id)?.isLearner !== true || isPendingVoter(stateMachine, id))
    return false;
  return reserve === "standby" || stateMachine.extension.get(memberKey(spareKind, id)) !== undefined;
}

/**
 * Like `isSpareWith`, with the start mode that the member has published. Before it has published, a member is a spare
 * if it has joined as one.
 */
export function isSpare(stateMachine: State, id: MemberId): boolean {
  const member = stateMachine.membership.get(id);
  if (member?.isLearner !== true) return false;
  return isSpareWith(stateMachine, id, member.name === "" ? "spare" : profileOf(stateMachine, id)?.reserve);
}

export const isStandby = (stateMachine: State, id: MemberId): boolean =>
  profileOf(stateMachine, id)?.reserve === "standby";

/**
 * Returns the rows that keep the policy from undoing an operator's edits.
 *
 * @param votersBefore the number of voters before the edits. If the edits lower it, but not below the setting `voters`,
 * the demoted members become ordinary spares.
 */
export function pinsAfter(stateMachine: State, edits: readonly MemberEdit[], votersBefore: number): ExtensionRow[] {
  const votersAfter = stateMachine.membership.confState().voters.length;
  const followsSetting = votersAfter < votersBefore && votersAfter >= settingsOf(stateMachine.extension).voters;
  return edits.flatMap((edit) => {
    const action = actionOf(edit);
    if (action === "demote") return pinRow(edit.id, followsSetting ? "" : "learner");
    return action === "add" || action === "promote" ? pinRow(edit.id, "voter") : [];
  });
}
