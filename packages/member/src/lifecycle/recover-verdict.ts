/** Decides from the reports of all machines what `quorate recover` does. `remedyFor` chooses the way. */
import { ranked, remedyFor, withoutMissing } from "@quorate/api";
import { compareIds, type MemberId, noMember } from "@quorate/base";
import { relationOf } from "../asking/lineage.ts";
import type { RemoteMember } from "../options.ts";
import { type CardHolder, cardHolder } from "../asking/card-holders.ts";
import { type At, type MemberReport, ofKind, type WaitingReport } from "../asking/reports.ts";

export type Survivor = At<MemberReport>;

export interface RecoveryPlan {
  /** `trust-copy` lets copies vote, and removes nobody. `force` removes the members in `missing`. */
  readonly kind: "trust-copy" | "force";
  /** The member with the newest log. */
  readonly from: Survivor;
  /** The members that stay, including `from`. */
  readonly survivors: readonly Survivor[];
  /** The copies that vote from now on. */
  readonly trusted: readonly Survivor[];
  /** Writes that only they have are lost. */
  readonly missing: readonly RemoteMember[];
  /** They join afterwards, unless an operator has removed them. */
  readonly waiting: readonly At<WaitingReport>[];
}

export type RecoverVerdict =
  | RecoveryPlan
  | { readonly kind: "has-quorum"; readonly witness: Survivor }
  /** Enough voters run. */
  | { readonly kind: "electing" | "no-data" }
  | { readonly kind: "foreign"; readonly urls: readonly string[] }
  /** `hidden`: a survivor has a connection to this silent member. `running`: an earlier recovery continues from it. */
  | { readonly kind: "hidden" | "running"; readonly member: Pick<RemoteMember, "id" | "name"> }
  | { readonly kind: "choose"; readonly histories: readonly (readonly Survivor[])[] };

type Held = CardHolder & { readonly report: Survivor };

function holdersIn(members: readonly Survivor[]): Held[] {
  const histories: Survivor[][] = [];
  const fits = ({ card }: Survivor, other: Survivor): boolean =>
    card.clusterId === other.card.clusterId && relationOf(card, other.card).kind !== "forked";
  // A log from before a fork fits both sides, and joins the newer one. The ID breaks ties alike for each caller.
  const newestFirst = members.toSorted(
    ({ card: a }, { card: b }) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex || compareIds(a.id, b.id),
  );
  return newestFirst.map((report) => {
    const { card } = report;
    const found = histories.findIndex((others) => others.every((other) => fits(report, other)));
    const history = found < 0 ? histories.push([]) - 1 : found;
    histories[history]?.push(report);
    const holder = cardHolder(card, history);
    // The founder of a cluster that has never had a leader can continue it.
    const isFounder = holder.condition === "empty" && card.fence === undefined && card.voters.includes(card.id);
    const learners = [...report.members.flatMap(({ id, isLearner }) => (isLearner ? id : [])), ...report.callers];
    return { ...holder, report, learners, ...(isFounder && { condition: "intact" }) };
  });
}

function planOf(kind: RecoveryPlan["kind"], from: Held, trust: readonly Held[], all: readonly Held[]) {
  const { members, card } = from.report;
  const isMember = (id: MemberId): boolean => members.some((one) => one.id === id) || card.laterVoters.includes(id);
  const stays = (one: Held): boolean =>
    one.history === from.history && isMember(one.card.id) && (one.condition === "copy" || one.card.fence === undefined);
  const survivors = all.filter((one) => one === from || stays(one)).map(({ report }) => report);
  const missing = members.filter(({ id }) => !survivors.some((one) => one.card.id === id));
  return { kind, from: from.report, survivors, trusted: trust.map(({ report }) => report), missing };
}

export function decideRecovery(reports: readonly At[]): RecoverVerdict {
  const members = ofKind(reports, "member");
  const witness = members.find(({ isConfirmed }) => isConfirmed);
  if (witness !== undefined) return { kind: "has-quorum", witness };
  const urls = ofKind(reports, "foreign").map(({ url }) => url);
  if (urls.length > 0) return { kind: "foreign", urls };
  const isSilent = (id: MemberId): boolean => id !== noMember && !members.some(({ card }) => card.id === id);
  const named = (id: MemberId) =>
    members.flatMap((one) => one.members).find((one) => one.id === id) ?? { id, name: "" };
  const source = members.map(({ recoversFrom }) => recoversFrom).find(isSilent);
  if (source !== undefined) return { kind: "running", member: named(source) };
  const hidden = members.flatMap(({ connected }) => connected).find(isSilent);
  if (hidden !== undefined) return { kind: "hidden", member: named(hidden) };

  const holders = holdersIn(members);
  const remedy = withoutMissing(remedyFor(holders));
  const waiting = ofKind(reports, "waiting");
  switch (remedy.kind) {
    case "start":
      return { kind: "electing" };
    case "choose":
      return { kind: "choose", histories: remedy.histories.map((one) => one.holders.map(({ report }) => report)) };
    case "restore-backup":
    case "rebuild":
      return { kind: "no-data" };
    case "force":
      return { ...planOf("force", remedy.from, [], holders), waiting };
    case "trust-copy": {
      const sure = remedy.start.filter(
        ({ condition, card }) => condition === "intact" && card.voters.includes(card.id),
      );
      const [from] = ranked([...remedy.trust, ...sure]);
      return { ...planOf("trust-copy", from as Held, remedy.trust, holders), waiting };
    }
  }
}
