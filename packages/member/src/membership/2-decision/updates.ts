/**
 * Judges a change of peer URLs. Open connections survive a wrong URL, so the damage would show only at a later restart.
 * Therefore each voter is called over a new connection.
 */
import { quorumOf } from "@quorate/api";
import { crc32cUpdate, hexId, type MemberId, utf8Encode } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import { probe } from "../facts/address-probe.ts";
import { memberCommand, idsOf, label, type ChangeRefusal, urlsText } from "../advice.ts";
import { urlHolder } from "./change-refusals.ts";
import { viewOf, voters } from "./reconfiguration.ts";

export type UpdateDecision =
  /** The member answers at its new URLs. That never weakens the cluster, and may be the first step of a repair. */
  | { readonly kind: "answers" }
  /** The update is safe as long as the members have this checksum. */
  | { readonly kind: "tolerable"; readonly judgedFor: number; readonly warning?: string }
  | { readonly kind: "refused"; readonly judgedFor: number; readonly refusal: ChangeRefusal };

/** A member that does not answer at the URLs that it would have. */
interface Silent {
  readonly member: MemberRecord;
  readonly why: string;
}

const shownSilentMax = 3;

function checksumOf(members: readonly MemberRecord[]): number {
  const text = members.map(({ id, isLearner, peerUrls }) => `${id} ${isLearner} ${peerUrls.join()}`).join("\n");
  return crc32cUpdate(0, utf8Encode(text));
}

/**
 * Refuses a change if the members have changed since its check. Two updates that are each tolerable can together lose
 * the quorum, so the later one must be checked again.
 */
export function checkUnchanged(context: MemberContext, judgedFor: number | undefined): ChangeRefusal | undefined {
  if (judgedFor === undefined || judgedFor === checksumOf(context.membership.list())) return undefined;
  return {
    code: "unhealthy",
    reason: "MEMBERS_CHANGED",
    explanation: `The members kept changing while this request was checked. Look at ${memberCommand(viewOf(context), "list")}, and try again.`,
  };
}

/**
 * Returns the voters that are connected, but do not answer at their listed URLs. A machine may be unable to call itself, so
 * this member is called only if its listed URLs differ from its flags.
 */
export async function silentVoters(
  context: MemberContext,
  deadlineMs: number | undefined,
): Promise<{ ids: MemberId[]; judgedFor: number }> {
  const { link, localId, membership, options } = context;
  const members = membership.list();
  const asked = voters(members).filter(({ id, peerUrls }) =>
    id === localId ? peerUrls.join() !== options.advertisePeerUrls.join() : link.activeSince(id) > 0,
  );
  const answers = await Promise.all(
    asked.map(({ id, peerUrls }) => probe(context, id, peerUrls, context.rpc.whileClientWaits(deadlineMs))),
  );
  return {
    ids: asked.flatMap(({ id }, at) => (answers[at]?.answers === true ? [] : id)),
    judgedFor: checksumOf(members),
  };
}

/**
 * Tells whether the cluster keeps its quorum without a voter that does not answer. The only voter needs no peer URL for
 * its quorum, so it can always undo the update.
 */
export function keepsQuorum({ otherVoters, silent }: { otherVoters: number; silent: number }): boolean {
  return otherVoters === 0 || otherVoters - silent >= quorumOf(otherVoters + 1);
}

export async function judgeUpdate(
  context: MemberContext,
  id: MemberId,
  peerUrls: readonly string[],
  deadlineMs: number | undefined,
): Promise<UpdateDecision> {
  const members = context.membership.list();
  const judgedFor = checksumOf(members);
  const current = context.membership.get(id);
  // The members refuse an unknown ID and a taken URL when they apply the entry.
  if (current === undefined || urlHolder(members, peerUrls, id) !== undefined) return { kind: "tolerable", judgedFor };
  const silenceOf = async (member: MemberRecord): Promise<Silent[]> => {
    const answer = await probe(context, member.id, member.peerUrls, context.rpc.whileClientWaits(deadlineMs));
    if (!answer.answers) return [{ member, why: answer.why }];
    const isFenced = answer.handshake?.fence !== undefined || context.identity.peer(member.id).trust === "fenced";
    return isFenced && member.id !== id ? [{ member, why: "it is fenced" }] : [];
  };
  const others = current.isLearner ? [] : voters(members).filter((member) => member.id !== id);
  const asked = Promise.all(others.map(silenceOf));
  asked.catch((error: unknown) => context.fail(error));
  const [target] = await silenceOf({ ...current, peerUrls });
  if (target === undefined) return { kind: "answers" };
  const silent = (await asked).flat();
  if (!current.isLearner && !keepsQuorum({ otherVoters: others.length, silent: silent.length })) {
    return { kind: "refused", judgedFor, refusal: takesQuorum(context, target, silent, others.length + 1) };
  }
  const warning = `${silenceText(target)}; start it there before you add or restart another member, or run ${update(context, current)} to go back`;
  return { kind: "tolerable", judgedFor, warning };
}

const silenceText = ({ member, why }: Silent): string =>
  `${label(member)} does not answer at ${urlsText(member.peerUrls)} (${why})`;

const update = (context: MemberContext, member: MemberRecord): string =>
  memberCommand(viewOf(context), "update", member, `--peer-urls=${member.peerUrls.join(",").slice(0, 1000)}`);

/** Returns advice on how to make a silent voter reachable again. */
function repairOf(context: MemberContext, { member }: Silent): string {
  const { identity, link, localId, options } = context;
  const start = `First start ${label(member)} so that it listens at ${urlsText(member.peerUrls)}`;
  const running = link.activeSince(member.id) > 0 ? identity.peer(member.id).handshake?.peerUrls : undefined;
  const advertised = member.id === localId ? options.advertisePeerUrls : running;
  if (advertised === undefined || advertised.join() === member.peerUrls.join()) return `${start}.`;
  return `${start}, or list it where it runs: ${update(context, { ...member, peerUrls: advertised })}.`;
}

function takesQuorum(
  context: MemberContext,
  target: Silent,
  others: readonly Silent[],
  voterCount: number,
): ChangeRefusal {
  const { member } = target;
  const need = quorumOf(voterCount);
  const have = voterCount - 1 - others.length;
  const shown = [target, ...others.slice(0, shownSilentMax)];
  // With two voters, the cluster has no quorum without the member that moves.
  const repair = others[0] !== undefined && voterCount > 2 ? repairOf(context, others[0]) : "";
  const tls = member.peerUrls.some((url) => /^(https|unixs):/.test(url))
    ? " For TLS, every member needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file before."
    : "";
  const move = `restart ${label(member)} so that it listens at ${urlsText(member.peerUrls)} (--listen-peer-urls, --initial-advertise-peer-urls).`;
  return {
    code: "unhealthy",
    reason: "UPDATE_TAKES_QUORUM",
    explanation:
      `After this update, only ${have} of ${voterCount} voters would answer at their listed URLs, but a quorum needs ${need}: ` +
      `${shown.map(silenceText).join("; ")}. ${repair === "" ? "If the new URL is right, first" : `${repair} Or`} ${move}${tls} ` +
      `Then run ${update(context, member)}.`,
    details: {
      member: hexId(member.id),
      needed: `${need}`,
      available: `${have}`,
      missing: idsOf([target, ...others].map((silent) => silent.member)),
    },
  };
}
