/** Decides from the reports of all machines what `quorate recover` does. `remedyFor` chooses the way. */
import { connectionFaultOf, quorumOf, ranked, remedyFor, withoutMissing } from "@quorate/api";
import { compareIds, type MemberId, noMember } from "@quorate/base";
import {
  type ReportFromUrl,
  branchOutcomeOf,
  byNewestLog,
  handshakeHolder,
  type HandshakeHolder,
  haveDiverged,
  isRecoverySplit,
  type MemberReport,
  ofKind,
  type WaitingReport,
} from "@quorate/member";
import { type DroppedLog, relationOf, type RemoteMember } from "@quorate/datadir";

export type Survivor = ReportFromUrl<MemberReport>;

export interface RecoveryPlan {
  /** `trust-copy` lets copies vote, and removes nobody. `force` removes the members in `missing`. */
  readonly kind: "trust-copy" | "force";
  /** The member with the newest log. */
  readonly from: Survivor;
  /** The members that stay, including `from`. */
  readonly survivors: readonly Survivor[];
  /** The copies that vote from now on. */
  readonly trusted: readonly Survivor[];
  /** The members that do not survive. Writes that only they have are lost. */
  readonly missing: readonly RemoteMember[];
  /** The processes of all members that have answered. */
  readonly runIds: readonly string[];
  /** The logs that `--keep` drops. Empty without that flag. */
  readonly dropped: readonly DroppedLog[];
  /** The machines that run no member. They join afterwards, unless an operator has removed them. */
  readonly waiting: readonly ReportFromUrl<WaitingReport>[];
}

export type RecoverDecision =
  | RecoveryPlan
  | { readonly kind: "has-quorum"; readonly witness: Survivor }
  /** `electing`: enough voters run for a quorum. `no-data`: no answering member can continue the cluster. */
  | { readonly kind: "electing" | "no-data" }
  /** `other-key`: something runs at the URLs of a quorum, and does not share the certificates of this command. */
  | { readonly kind: "etcd" | "other-key"; readonly urls: readonly string[] }
  /** `hidden`: a survivor has a connection to this silent member. `running`: an earlier recovery continues from it. */
  | { readonly kind: "hidden" | "running"; readonly member: Pick<RemoteMember, "id" | "name"> }
  | { readonly kind: "choose"; readonly timelines: readonly (readonly Survivor[])[] };

type Held = HandshakeHolder & { readonly report: Survivor };

function holdersIn(members: readonly Survivor[]): Held[] {
  const timelines: Survivor[][] = [];
  const fits = ({ handshake }: Survivor, other: Survivor): boolean =>
    handshake.clusterId === other.handshake.clusterId && relationOf(handshake, other.handshake).kind !== "forked";
  // A log from before a fork fits both branches, and joins the newer one. The ID breaks ties alike for each caller.
  const newestFirst = members.toSorted(
    ({ handshake: a }, { handshake: b }) => byNewestLog(a, b) || compareIds(a.id, b.id),
  );
  return newestFirst.map((report) => {
    const { handshake } = report;
    const found = timelines.findIndex((others) => others.every((other) => fits(report, other)));
    const timeline = found < 0 ? timelines.push([]) - 1 : found;
    timelines[timeline]?.push(report);
    const holder = handshakeHolder(handshake, timeline);
    // An initial member of a cluster that has never had a leader can continue it.
    const isInitialMember =
      holder.condition === "empty" && handshake.fence === undefined && handshake.voters.includes(handshake.id);
    const learners = [...report.members.flatMap(({ id, isLearner }) => (isLearner ? id : [])), ...report.callers];
    return { ...holder, report, learners, ...(isInitialMember && { condition: "intact" }) };
  });
}

function planOf(kind: RecoveryPlan["kind"], from: Held, trust: readonly Held[], all: readonly Held[]) {
  const { members, handshake } = from.report;
  const isMember = (id: MemberId): boolean =>
    members.some((one) => one.id === id) || handshake.laterVoters.includes(id);
  const stays = (one: Held): boolean =>
    one.timeline === from.timeline &&
    isMember(one.handshake.id) &&
    (one.condition === "copy" || one.handshake.fence === undefined);
  const survivors = all.filter((one) => one === from || stays(one)).map(({ report }) => report);
  const missing = members.filter(({ id }) => !survivors.some((one) => one.handshake.id === id));
  return { kind, from: from.report, survivors, trusted: trust.map(({ report }) => report), missing, dropped: [] };
}

/** Returns a member that does not answer, although one of `members` hears it. */
export function hiddenMember(members: readonly Survivor[], answering: readonly Survivor[]): RemoteMember | undefined {
  const heard = members.flatMap((one) => one.members.filter(({ id }) => one.connected.includes(id)));
  return heard.find(({ id }) => !answering.some(({ handshake }) => handshake.id === id));
}

/**
 * Returns the URLs of the voters with certificate errors, if they are a quorum. The survivor may only have missed a key
 * rotation. After a recovery, its branch could then never meet theirs.
 */
function quorumWithOtherKey({ handshake, members }: Survivor, reports: readonly ReportFromUrl[]): string[] | undefined {
  const refusing = ofKind(reports, "silent").filter(({ why }) => connectionFaultOf(why) === "certificate");
  const urls = members
    .filter(
      ({ id }) => handshake.voters.includes(id) && !ofKind(reports, "member").some((one) => one.handshake.id === id),
    )
    .flatMap(({ peerUrls }) => refusing.find(({ url }) => peerUrls.includes(url))?.url ?? []);
  return urls.length >= quorumOf(handshake.voters.length) ? urls : undefined;
}

/** Returns the members by their timelines, if a choice between them waits. */
function waitingChoice(members: readonly Survivor[]): Survivor[][] | undefined {
  const waits = ({ handshake }: Survivor): boolean =>
    handshake.branch.isStopped || members.some((other) => isRecoverySplit(handshake, other.handshake));
  const first = members.find(waits);
  if (first === undefined) return undefined;
  const others = members.filter(({ handshake }) => haveDiverged(handshake, first.handshake));
  return [members.filter((one) => !others.includes(one)), others].filter((branch) => branch.length > 0);
}

export function decideRecovery(reports: readonly ReportFromUrl[]): RecoverDecision {
  const all = ofKind(reports, "member");
  // Leave out the members that will join another branch as soon as that branch has a quorum.
  const members = all.filter(
    ({ handshake }) => !all.some((other) => branchOutcomeOf(handshake, other.handshake) === "joins"),
  );
  const timelines = waitingChoice(members);
  if (timelines !== undefined) return { kind: "choose", timelines };
  const witness = all.find(({ isConfirmed }) => isConfirmed);
  if (witness !== undefined) return { kind: "has-quorum", witness };
  const urls = ofKind(reports, "etcd").map(({ url }) => url);
  if (urls.length > 0) return { kind: "etcd", urls };
  const isSilent = (id: MemberId): boolean => id !== noMember && !members.some(({ handshake }) => handshake.id === id);
  const named = (id: MemberId) =>
    members.flatMap((one) => one.members).find((one) => one.id === id) ?? { id, name: "" };
  const source = members.map(({ recoversFrom }) => recoversFrom).find(isSilent);
  if (source !== undefined) return { kind: "running", member: named(source) };
  const hidden = hiddenMember(members, all);
  if (hidden !== undefined) return { kind: "hidden", member: hidden };
  const refusing = members.map((one) => quorumWithOtherKey(one, reports)).find(Boolean);
  if (refusing !== undefined) return { kind: "other-key", urls: refusing };

  const holders = holdersIn(members);
  const remedy = withoutMissing(remedyFor(holders));
  const waiting = ofKind(reports, "waiting");
  const runIds = all.map(({ handshake }) => handshake.runId);
  switch (remedy.kind) {
    case "start":
      return { kind: "electing" };
    case "choose":
      return { kind: "choose", timelines: remedy.timelines.map((one) => one.holders.map(({ report }) => report)) };
    case "restore-backup":
    case "rebuild":
      return { kind: "no-data" };
    case "force":
      return { ...planOf("force", remedy.from, [], holders), waiting, runIds };
    case "trust-copy": {
      const sure = remedy.start.filter(
        ({ condition, handshake }) => condition === "intact" && handshake.voters.includes(handshake.id),
      );
      const [from] = ranked([...remedy.trust, ...sure]);
      return { ...planOf("trust-copy", from as Held, remedy.trust, holders), waiting, runIds };
    }
  }
}
