import type { KvErrorCode } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";

/**
 * The strict checks before a change of members is proposed. They use etcd's formulas and the view of the contacted
 * member. One check differs: a removal needs only a quorum of the voters that would remain.
 */

/** A peer counts as healthy after this time with a connection. */
export const healthyAfterMs = 5000;

/** What the contacted member knows about the cluster. */
export interface ReconfigurationView {
  readonly local: MemberId;
  readonly members: readonly MemberRecord[];
  readonly nowMs: number;
  /** Returns the time since which a peer is reachable, or 0 if it is not. */
  activeSince(id: MemberId): number;
}

/** Why a change is refused: etcd's error, and an explanation with the missing members and the next step. */
export interface Refusal {
  readonly code: KvErrorCode;
  readonly explanation: string;
}

const quorumOf = (count: number): number => Math.floor(count / 2) + 1;
const voters = (members: readonly MemberRecord[]): MemberRecord[] => members.filter((member) => !member.isLearner);
const started = (members: readonly MemberRecord[]): MemberRecord[] => members.filter((member) => member.name !== "");

function isConnected(view: ReconfigurationView, id: MemberId): boolean {
  if (id === view.local) return true;
  const since = view.activeSince(id);
  return since > 0 && view.nowMs - since >= healthyAfterMs;
}

const label = (member: MemberRecord): string =>
  `${member.id.toString(16)}${member.name === "" ? "" : ` (${member.name})`}`;
const list = (members: readonly MemberRecord[]): string => members.map(label).join(", ");

function notEnoughStarted(action: string, have: number, need: number, missing: readonly MemberRecord[]): Refusal {
  const names = missing.length === 0 ? "" : ` Not started: ${list(missing)}. Start or remove these members first.`;
  return {
    code: "notEnoughStarted",
    explanation: `after ${action}, the cluster would need ${need} started voters but have only ${have}.${names}`,
  };
}

function unhealthy(view: ReconfigurationView, action: string, checked: readonly MemberRecord[], need: number): Refusal {
  const missing = checked.filter((member) => !isConnected(view, member.id));
  return {
    code: "unhealthy",
    explanation:
      `${action} needs ${need} voters that have been connected to this member for ${healthyAfterMs / 1000} s, but only ` +
      `${checked.length - missing.length} have. Missing: ${list(missing)}. Repair these members, or wait if they have just started.`,
  };
}

/** Checks the addition of a voter or learner. The new member counts as a voter that is not started. */
export function checkAdd(view: ReconfigurationView, learner: boolean): Refusal | undefined {
  const now = voters(view.members);
  const startedNow = started(now);
  const sizeAfter = now.length + 1;
  if (!learner) {
    const need = quorumOf(sizeAfter);
    const firstGrowth = startedNow.length === 1 && sizeAfter === 2;
    if (!firstGrowth && startedNow.length < need) {
      return notEnoughStarted(
        "adding a voter",
        startedNow.length,
        need,
        now.filter((member) => member.name === ""),
      );
    }
  }
  if (now.length === 1) return undefined;
  const connected = now.filter((member) => isConnected(view, member.id));
  const need = quorumOf(sizeAfter);
  return connected.length >= need ? undefined : unhealthy(view, "adding a member", now, need);
}

/** The only check without `strictReconfigCheck`: without a voter, the cluster could never change again. */
export function checkLastVoter(view: ReconfigurationView, id: MemberId): Refusal | undefined {
  const now = voters(view.members);
  return now.length === 1 && now[0]?.id === id ? notEnoughStarted("this removal", 0, 1, []) : undefined;
}

/** Checks a removal: a quorum of the remaining voters must be healthy. Learners can always be removed. */
export function checkRemove(view: ReconfigurationView, id: MemberId): Refusal | undefined {
  const target = view.members.find((member) => member.id === id);
  if (target?.isLearner === true) return undefined;
  const remaining = voters(view.members).filter((member) => member.id !== id);
  const startedRemaining = started(remaining);
  const need = quorumOf(remaining.length);
  if (startedRemaining.length < need) {
    const missing = remaining.filter((member) => member.name === "");
    return notEnoughStarted("this removal", startedRemaining.length, need, missing);
  }
  // An unreachable member adds nothing to the quorum, so its removal cannot make the cluster worse.
  if (id !== view.local && view.activeSince(id) === 0) return undefined;
  const connected = remaining.filter((member) => isConnected(view, member.id));
  return connected.length >= need ? undefined : unhealthy(view, "this removal", remaining, need);
}

/**
 * Checks a promotion. The learner counts as a started voter, and must be connected. After the promotion of a dead one, two
 * voters could not even remove it.
 */
export function checkPromote(view: ReconfigurationView, id: MemberId): Refusal | undefined {
  const now = voters(view.members);
  const startedAfter = started(now).length + 1;
  const need = quorumOf(now.length + 1);
  if (startedAfter < need) {
    return notEnoughStarted(
      "this promotion",
      startedAfter,
      need,
      now.filter((member) => member.name === ""),
    );
  }
  const isLearner = view.members.some((member) => member.id === id && member.isLearner);
  if (!isLearner || view.activeSince(id) > 0) return undefined;
  return { code: "learnerNotReady", explanation: `member ${id.toString(16)} is not connected; start it first.` };
}

/** A learner can be promoted if it has this share of the leader's log. */
export const learnerReadyShare = 0.9;
