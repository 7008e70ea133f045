/**
 * Pending voters: members that etcd's `MemberAdd` has added as voters, but that are learners in Raft until they are ready.
 *
 * ```
 * MemberAdd ──► pending voter ──(ready: the leader promotes it)──► voter
 *                     └────────(MemberRemove)──► removed
 * ```
 *
 * The entry of the addition carries the mark, so a member is never added without it. To etcd, a
 * pending voter is an ordinary learner. Above `--max-learners`, the entry is a joint one (`capacity.ts`).
 */
import type { MemberId } from "@quorate/base";
import { type MemberRecord, memberKey, pendingKind, type StateMachine } from "@quorate/state";

type State = Pick<StateMachine, "membership" | "extension">;

export function isPendingVoter({ membership, extension }: State, id: MemberId): boolean {
  return membership.get(id)?.isLearner === true && extension.get(memberKey(pendingKind, id)) !== undefined;
}

/** Returns a member as etcd's API shows it: a pending voter is the voter that the caller asked for. */
export function asRequested(stateMachine: State, member: MemberRecord): MemberRecord {
  return isPendingVoter(stateMachine, member.id) ? { ...member, isLearner: false } : member;
}

/** Returns the members for the peer port. A new member of etcd does not start if it sees more than `--max-learners`. */
export function listedForPeers(stateMachine: State): MemberRecord[] {
  const members = stateMachine.membership.list();
  const fits = members.filter(({ isLearner }) => isLearner).length <= stateMachine.membership.learnersMax;
  return fits ? members : members.map((member) => asRequested(stateMachine, member));
}
