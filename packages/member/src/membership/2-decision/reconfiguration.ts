import { adviceSentences, connectionAdvice, quorumOf, type ReportedStartMode } from "@quorate/api";
import { hexId, type MemberId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { isPendingVoter, isSpare, ownMachine } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import {
  type AdviceEndpoint,
  memberCommand,
  idsOf,
  label,
  labels,
  type ChangeRefusal,
  removals,
  urlsText,
} from "../advice.ts";
import { healthyAfterMs } from "../facts/readiness.ts";

/**
 * The strict checks before a membership change is proposed. They use etcd's formulas and the view of the contacted
 * member. One check differs: a removal needs only a quorum of the voters that would remain.
 */

/** What the contacted member knows about the cluster. */
export interface ReconfigurationView extends AdviceEndpoint {
  readonly local: MemberId;
  readonly startMode?: ReportedStartMode;
  readonly members: readonly MemberRecord[];
  /** The learners that are pending voters. */
  readonly pending?: readonly MemberId[];
  /** The learners that are spares or standbys. */
  readonly spares?: readonly MemberId[];
  /** The members that run, but take no part in Raft. */
  readonly fenced?: readonly MemberId[];
  /** The members that are connected, but do not answer at their listed URLs. */
  readonly silent?: readonly MemberId[];
  readonly learnersMax: number;
  /** The current time. With infinity, a connection of any age counts as healthy. */
  readonly nowMs: number;
  /** Returns the time since which a peer is reachable, or 0 if it is not. */
  activeSince(id: MemberId): number;
  isRemoved(id: MemberId): boolean;
  dialError?(id: MemberId): string | undefined;
}

/** Returns what this member knows about the cluster now. */
export function viewOf(context: MemberContext, nowMs: number = context.clock.nowMs()): ReconfigurationView {
  const { identity, localId, link, membership, options, storage } = context;
  const members = membership.list();
  return {
    local: localId,
    startMode: ownMachine(options).startMode,
    members,
    pending: members.map(({ id }) => id).filter((id) => isPendingVoter(storage.stateMachine, id)),
    spares: members.map(({ id }) => id).filter((id) => isSpare(storage.stateMachine, id)),
    fenced: members.map(({ id }) => id).filter((id) => identity.peer(id).trust === "fenced"),
    endpoint: options.advertiseClientUrls[0],
    learnersMax: options.learnersMax,
    nowMs,
    activeSince: (id) => link.activeSince(id),
    isRemoved: (id) => membership.isRemoved(id),
    dialError: (id) => link.dialError?.(id),
  };
}

/** Returns the end of a sentence about a member that may be running but partitioned, with advice. */
export function whyUnreached(view: ReconfigurationView, { id }: MemberRecord): string | undefined {
  const error = view.dialError?.(id);
  return error && `cannot be reached (${error}). ${connectionAdvice(error)}`;
}

export const voters = (members: readonly MemberRecord[]): MemberRecord[] =>
  members.filter((member) => !member.isLearner);
const started = (members: readonly MemberRecord[]): MemberRecord[] => members.filter((member) => member.name !== "");

export const isReachable = (view: ReconfigurationView, id: MemberId): boolean =>
  view.silent?.includes(id) !== true && (id === view.local || view.activeSince(id) > 0);

/** Tells whether a pending voter is reachable. Tools request their next change as soon as the new member answers. */
export const isPromotionNear = (view: ReconfigurationView): boolean =>
  view.pending?.some((id) => isReachable(view, id)) === true;

function isConnected(view: ReconfigurationView, id: MemberId): boolean {
  if (id === view.local) return true;
  const since = view.activeSince(id);
  return since > 0 && view.nowMs - since >= healthyAfterMs;
}

/** Returns what to do about voters that do not run. Without a quorum, they cannot be removed. */
export function adviceForMissing(view: ReconfigurationView, missing: readonly MemberRecord[]): string {
  const all = voters(view.members);
  const fenced = missing.filter(({ id }) => view.fenced?.includes(id) === true);
  const [them, are] = missing.length === 1 ? ["it", "it is"] : ["them", "they are"];
  const causes = missing.flatMap((member) => {
    const why = whyUnreached(view, member);
    return why === undefined ? [] : `Member ${label(member)} ${why} `;
  });
  const start =
    causes.join("") +
    (fenced.length === 0 ? `Start ${them}` : `Fenced: ${labels(fenced)}; the log there says why. Repair ${them}`);
  if (all.filter(({ id }) => isReachable(view, id)).length < quorumOf(all.length)) {
    return `${start}: without a quorum, the members cannot change. ${memberCommand(view, "status")} shows who is missing.`;
  }
  return `${start}, or if ${are} gone for good, run ${removals(view, missing)}. Then try again.`;
}

function notEnoughStarted(
  view: ReconfigurationView,
  action: string,
  have: number,
  need: number,
  checked: readonly MemberRecord[],
): ChangeRefusal {
  const missing = checked.filter((member) => member.name === "");
  return {
    code: "notEnoughStarted",
    explanation:
      `After ${action}, the cluster would need ${need} started voters but have only ${have}. ` +
      `Not started: ${labels(missing)}. ${adviceForMissing(view, missing)}`,
    details: { needed: `${need}`, available: `${have}`, missing: idsOf(missing) },
  };
}

function unhealthy(
  view: ReconfigurationView,
  action: string,
  checked: readonly MemberRecord[],
  need: number,
): ChangeRefusal {
  const missing = checked.filter((member) => !isConnected(view, member.id));
  const down = missing.filter(({ id }) => !isReachable(view, id));
  const have = checked.length - missing.length;
  const details = { needed: `${need}`, available: `${have}`, missing: idsOf(missing) };
  const facts = `${action} needs ${need} voters that have been connected to this member for ${healthyAfterMs / 1000} s, but only ${have} have.`;
  if (checked.length - down.length < need) {
    const explanation = `${facts} Not reachable: ${labels(down)}. ${adviceForMissing(view, down)}`;
    return { code: "unhealthy", explanation, details };
  }
  const young = missing.filter(({ id }) => isReachable(view, id));
  const newestMs = Math.max(...young.map(({ id }) => view.activeSince(id)));
  const seconds = Math.ceil((newestMs + healthyAfterMs - view.nowMs) / 1000);
  return {
    code: "unhealthy",
    reason: "MEMBERS_JUST_CONNECTED",
    explanation: `${facts} Just connected: ${labels(young)}. Try again in ${seconds} s. If this repeats, ${memberCommand(view, "status")} shows who keeps restarting.`,
    details: { ...details, retryAfterSeconds: `${seconds}` },
  };
}

/** Checks the addition of a voter or learner. The new member counts as a voter that is not started. */
export function checkAdd(view: ReconfigurationView, learner: boolean): ChangeRefusal | undefined {
  const now = voters(view.members);
  if (now.length === 1) return undefined;
  const need = quorumOf(now.length + 1);
  const have = started(now).length;
  if (!learner && have < need) return notEnoughStarted(view, "adding a voter", have, need, now);
  const connected = now.filter((member) => isConnected(view, member.id));
  return connected.length >= need ? undefined : unhealthy(view, "Adding a member", now, need);
}

/** Refuses to remove the last voter, even without `strictReconfigCheck`. The cluster could never change again. */
export function checkLastVoter(view: ReconfigurationView, id: MemberId): ChangeRefusal | undefined {
  const [only, second] = voters(view.members);
  if (only?.id !== id || second !== undefined) return undefined;
  const learners = view.members.filter(({ isLearner }) => isLearner);
  const successor = learners.find((learner) => isReachable(view, learner.id)) ?? learners[0];
  const advice =
    successor === undefined
      ? "To move the cluster, add and start another member first. To end it, stop this process."
      : isReachable(view, successor.id)
        ? `Give member ${label(successor)} a vote first: ${memberCommand(view, "promote", successor)}.`
        : notRunning(view, successor).explanation;
  return {
    code: "notEnoughStarted",
    reason: "LAST_VOTER",
    explanation: `Member ${label(only)} is the only voter, so the cluster would end with its removal. ${advice}`,
    details: { member: hexId(id) },
  };
}

/** Checks a removal: a quorum of the remaining voters must be healthy. Learners can always be removed. */
export function checkRemove(view: ReconfigurationView, id: MemberId): ChangeRefusal | undefined {
  const target = view.members.find((member) => member.id === id);
  if (target?.isLearner === true) return undefined;
  const remaining = voters(view.members).filter((member) => member.id !== id);
  if (remaining.length === 0) return checkLastVoter(view, id);
  const have = started(remaining).length;
  const need = quorumOf(remaining.length);
  if (have < need) return notEnoughStarted(view, "this removal", have, need, remaining);
  // An unreachable member adds nothing to the quorum, so the age of the other connections does not matter. But without a
  // quorum, its removal would wait in the log, and take effect just when the member returns.
  const hasQuorum = remaining.filter((member) => isReachable(view, member.id)).length >= need;
  if (id !== view.local && view.activeSince(id) === 0 && hasQuorum) return undefined;
  const connected = remaining.filter((member) => isConnected(view, member.id));
  return connected.length >= need ? undefined : unhealthy(view, "This removal", remaining, need);
}

/**
 * Checks a promotion. The learner counts as a started voter, and must be connected. After the promotion of a dead one, two
 * voters could not even remove it.
 */
export function checkPromote(view: ReconfigurationView, id: MemberId): ChangeRefusal | undefined {
  const now = voters(view.members);
  const startedAfter = started(now).length + 1;
  const need = quorumOf(now.length + 1);
  if (startedAfter < need) return notEnoughStarted(view, "this promotion", startedAfter, need, now);
  const learner = view.members.find((member) => member.id === id && member.isLearner);
  if (learner === undefined || view.activeSince(id) > 0) return undefined;
  return notRunning(view, learner);
}

/** Returns the last step of the advice for a learner that is not ready. */
export const thenPromote = (view: ReconfigurationView, learner: MemberRecord): string =>
  view.pending?.includes(learner.id) === true
    ? "It gets its vote by itself when it has caught up."
    : `Then run ${memberCommand(view, "promote", learner)}.`;

export const notStarted = ({ startMode = "flags" }: ReconfigurationView, { name, peerUrls }: MemberRecord): string =>
  `has not started. ${adviceSentences({ name, startMode, peerUrls: [urlsText(peerUrls)] }, [{ actions: ["first-start"] }]).join()}`;

/** The refusal to promote a learner that is not connected. */
export function notRunning(view: ReconfigurationView, learner: MemberRecord): ChangeRefusal {
  const stopped = `is not connected. Start it at ${urlsText(learner.peerUrls)}.`;
  const start = whyUnreached(view, learner) ?? (learner.name === "" ? notStarted(view, learner) : stopped);
  return {
    code: "learnerNotReady",
    reason: "LEARNER_NOT_RUNNING",
    explanation: `Member ${label(learner)} ${start} ${thenPromote(view, learner)}`,
    details: { member: hexId(learner.id) },
  };
}
