/** Explanations for changes that do not fit the present members. */
import { KvError, type KvErrorCode } from "@quorate/api";
import { hexId, type MemberId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { memberCommand, idsOf, label, labels, type ChangeRefusal, urlsText } from "../advice.ts";
import {
  isReachable,
  notRunning,
  notStarted,
  type ReconfigurationView,
  thenPromote,
  whyUnreached,
} from "./reconfiguration.ts";

export const toChangeError = ({ code, ...explained }: ChangeRefusal): KvError => new KvError(code, explained);

export function refuseChange(refusal: ChangeRefusal | undefined): void {
  if (refusal !== undefined) throw toChangeError(refusal);
}

/** Explains why the members refused a change of the member `id` when they applied it. */
export function appliedRefusal(
  view: ReconfigurationView,
  code: KvErrorCode,
  id: MemberId,
  peerUrls: readonly string[] = [],
): ChangeRefusal {
  const member = view.members.find((one) => one.id === id);
  const details = { member: hexId(id) };
  if (code === "memberNotFound") {
    const what = view.isRemoved(id) ? "was removed already" : "is not in this cluster";
    const explanation = `Member ${hexId(id)} ${what}. The members are ${labels(view.members)}. ${memberCommand(view, "list")} shows their URLs.`;
    return { code, explanation, details };
  }
  if (code === "memberNotLearner") {
    const explanation = `Member ${label(member ?? { id, name: "" })} is a voter already, so nothing is left to do. ${memberCommand(view, "status")} shows the roles.`;
    return { code, explanation, details };
  }
  if (code === "tooManyLearners") return noLearnerSlot(view);
  const holder = code === "memberExist" ? member : urlHolder(view.members, peerUrls, id);
  if (holder !== undefined && (code === "memberExist" || code === "peerUrlExist")) return urlTaken(view, code, holder);
  const explanation = `This change does not fit the present members. Check them with ${memberCommand(view, "list")}, and try again.`;
  return { code, reason: "CHANGE_IMPOSSIBLE", explanation, details };
}

/** Returns the member, other than `except`, that has one of `urls`. */
export const urlHolder = (
  members: readonly MemberRecord[],
  urls: readonly string[],
  except?: MemberId,
): MemberRecord | undefined =>
  members.find(({ id, peerUrls }) => id !== except && peerUrls.some((url) => urls.includes(url)));

function urlTaken(view: ReconfigurationView, code: KvErrorCode, holder: MemberRecord): ChangeRefusal {
  const remove = memberCommand(view, "remove", holder);
  const absence = whyUnreached(view, holder) ?? notStarted(view, holder);
  const advice = isReachable(view, holder.id)
    ? `It is running. Choose another URL; ${memberCommand(view, "list")} shows those in use.`
    : holder.name === ""
      ? `It was added, but ${absence} Or undo its addition with ${remove} and try again.`
      : `It is not reachable. Start it, or if its data is lost, run ${remove} and try again.`;
  return {
    code,
    explanation: `Member ${label(holder)} is at ${urlsText(holder.peerUrls)} already. ${advice}`,
    details: { member: hexId(holder.id) },
  };
}

/** Says who holds the learner slots, and how to free one. */
export function noLearnerSlot(view: ReconfigurationView): ChangeRefusal {
  const { learnersMax } = view;
  const learners = view.members.filter(({ isLearner }) => isLearner);
  const ordinary = learners.filter(({ id }) => view.spares?.includes(id) !== true);
  // Spares take slots only while a member runs etcd.
  const holders = ordinary.length >= learnersMax ? ordinary : learners;
  const details = { holders: idsOf(holders), learnersMax: `${learnersMax}` };
  const holder = holders.find(({ id }) => !isReachable(view, id)) ?? holders[0];
  const limit = `No learner slot is free (--max-learners=${learnersMax})`;
  if (holder === undefined) {
    const explanation = `${limit}. Start all members with a higher --max-learners, and try again.`;
    return { code: "tooManyLearners", explanation, details };
  }
  const remove = memberCommand(view, "remove", holder);
  const isPending = view.pending?.includes(holder.id) === true;
  const advice = !isReachable(view, holder.id)
    ? `It does not run at ${urlsText(holder.peerUrls)}. Start it${isPending ? "" : " and promote it"}, or run ${remove}.`
    : isPending
      ? `It frees the slot when it has caught up; ${memberCommand(view, "status")} shows its lag.`
      : `Run ${memberCommand(view, "promote", holder)}, or remove it.`;
  const explanation = `${limit}: member ${label(holder)} holds one. ${advice} Then try again.`;
  return { code: "tooManyLearners", explanation, details };
}

/** The refusal to promote a learner that lacks entries. @param progress known only at the leader. */
export function learnerBehind(
  view: ReconfigurationView,
  id: MemberId,
  progress?: { readonly match: number; readonly leaderMatch: number },
): ChangeRefusal {
  const learner = view.members.find((member) => member.id === id);
  if (learner !== undefined && !isReachable(view, id)) return notRunning(view, learner);
  const has =
    progress === undefined
      ? "lacks entries of the leader, or has no connection to it"
      : `has only ${progress.match} of ${progress.leaderMatch} entries`;
  const next = learner === undefined ? "Then try again." : thenPromote(view, learner);
  return {
    code: "learnerNotReady",
    explanation: `Member ${label(learner ?? { id, name: "" })} ${has}. Wait until ${memberCommand(view, "status")} shows no lag for it. ${next}`,
    details: {
      member: hexId(id),
      ...(progress && { match: `${progress.match}`, leaderMatch: `${progress.leaderMatch}` }),
    },
  };
}

/** The refusal to promote a learner that the new quorum would need. @param why the end of a sentence about the learner. */
export function neededLearner(view: ReconfigurationView, learner: MemberRecord, why: string): ChangeRefusal {
  return {
    code: "learnerNotReady",
    explanation:
      `Member ${label(learner)} ${why}. After its promotion the quorum would need it, so all writes would wait for it. ` +
      `Wait until ${memberCommand(view, "status")} shows it as healthy. ${thenPromote(view, learner)}`,
    details: { member: hexId(learner.id) },
  };
}

export function tooManyChanges(view: ReconfigurationView, limit: number): ChangeRefusal {
  return {
    code: "tooManyRequests",
    reason: "TOO_MANY_CHANGES",
    explanation: `${limit} changes of members wait at this member already. ${memberCommand(view, "status")} shows whether the cluster has a quorum for them. Try again later.`,
    details: { limit: `${limit}` },
  };
}

export function badUrls(urls: readonly string[]): ChangeRefusal {
  return {
    code: "memberBadUrls",
    explanation: `[${urlsText(urls)}]: use http or https URLs with host and port but no path, as in --peer-urls=http://10.0.0.4:2380, or unix or unixs URLs; at most 100 URLs with 16 KiB together.`,
  };
}
