/** What a machine says about itself on its peer port. `quorate start`, `init` and `recover` decide by these reports. */
import { type Deadlines, type MemberId, noMember, type TlsFault } from "@quorate/base";
import * as v from "valibot";
import {
  boolean,
  count,
  type JsonSchema,
  listOrEmpty,
  maybe,
  memberId,
  memberIdList,
  object,
  type RemoteMember,
  strings,
} from "@quorate/datadir";
import type { KeyTrust, RemoteCluster } from "../options.ts";
import { type Handshake, handshakeSchema } from "./handshake.ts";
import { type Reservation, reservationSchema } from "./init-plan.ts";
import {
  type JoinerInfo,
  joinerSchema,
  type JoinerStatus,
  joinerStatusSchema,
  membersSchema,
} from "./rejoin-messages.ts";
import { type DivergentWrites, divergentWritesSchema } from "./branch.ts";

/** Why a machine runs no member. `ended`: its member was removed, or its timeline was evicted. */
export const conditions = ["empty", "damaged", "ended"] as const;
export type VacancyCondition = (typeof conditions)[number];

export interface WaitingReport {
  readonly kind: "waiting";
  /** Identifies the machine's process. */
  readonly token: string;
  readonly name: string;
  readonly zone: string;
  readonly isStandby: boolean;
  readonly peerUrls: readonly string[];
  /** Its `--peers`, as peer URLs. */
  readonly peers: readonly string[];
  /** The URLs in `peers`, and those of the members that have called the machine. */
  readonly seedPeers: readonly string[];
  readonly condition: VacancyCondition;
  readonly reservation: Reservation | undefined;
}

/** A member of another branch, as it was last heard. */
export interface DivergedMember {
  readonly handshake: Handshake;
  readonly divergentWrites: DivergentWrites | undefined;
}

export const divergedMemberSchema: JsonSchema<DivergedMember> = object({
  handshake: handshakeSchema,
  divergentWrites: maybe(divergentWritesSchema),
});

export interface MemberReport {
  readonly kind: "member";
  readonly handshake: Handshake;
  readonly members: readonly RemoteMember[];
  /** Members that it has met, but that its log does not name yet. */
  readonly callers: readonly MemberId[];
  /** The members to which it has a connection. */
  readonly connected: readonly MemberId[];
  /** A quorum has just confirmed its state. False unless the request asks for that. */
  readonly isConfirmed: boolean;
  readonly isPendingVoter: boolean;
  /** The member from which a running `quorate recover` continues, or 0. */
  readonly recoversFrom: MemberId;
  /** What it knows about the joiner in the request. */
  readonly finding: JoinerStatus | undefined;
  /** Why the member accepts no admin calls from the caller. The report then names no keys. */
  readonly refusal?: string | undefined;
  /** Its writes that the member `against` in the request lacks, if they are of different timelines. */
  readonly divergentWrites: DivergentWrites | undefined;
  /** The members of other branches that the sender remembers. Empty in the answer to a member. */
  readonly divergedMembers: readonly DivergedMember[];
  readonly compactRevision: number;
  /** What the sender's cluster key trusts, if the request asks. Undefined without a key. */
  readonly trust?: KeyTrust | undefined;
}

export type Report =
  | WaitingReport
  | MemberReport
  /** A member of etcd, which tells only its members. */
  | ({ readonly kind: "etcd" } & RemoteCluster)
  /** `isUnknown`: a member may run there. Otherwise the port is closed, or belongs to another program. */
  | {
      readonly kind: "silent";
      readonly why: string;
      readonly isUnknown: boolean;
      readonly tlsFault?: TlsFault | undefined;
    };

/** A report, with the URL that was asked. The same process has answered at the `aliases`. */
export type ReportFromUrl<One extends Report = Report> = One & {
  readonly url: string;
  readonly aliases?: readonly string[];
};

export interface ReportRequest {
  readonly joiner?: JoinerInfo;
  /** The peer URLs of the asking member, so that the other one can ask back. */
  readonly from?: readonly string[];
  /** A member with a leader first lets a quorum confirm it. */
  readonly confirm?: boolean;
  /** Asks what its cluster key trusts. */
  readonly trust?: boolean;
  /** Asks for the receiver's writes that the member with this handshake lacks. */
  readonly against?: Handshake;
  /** Set by the member `against`: the members of another branch that it has just heard. */
  readonly met?: readonly Handshake[];
}

/** A machine remembers this many URLs in addition to its seed peers. */
export const callersMax = 16;
/** A member waits this long for its quorum. */
export const confirmMs = ({ firstMs }: Deadlines): number => firstMs / 2;

export const reportRequestSchema: JsonSchema<ReportRequest> = object({
  joiner: v.exactOptional(joinerSchema),
  from: v.exactOptional(strings),
  confirm: boolean,
  trust: boolean,
  against: v.exactOptional(handshakeSchema),
  met: v.exactOptional(v.array(handshakeSchema)),
});

const memberReportSchema: JsonSchema<MemberReport> = object({
  kind: v.literal("member"),
  handshake: handshakeSchema,
  members: membersSchema,
  callers: memberIdList,
  connected: memberIdList,
  isConfirmed: boolean,
  isPendingVoter: boolean,
  recoversFrom: memberId,
  finding: maybe(joinerStatusSchema),
  refusal: maybe(v.string()),
  divergentWrites: maybe(divergentWritesSchema),
  divergedMembers: listOrEmpty(divergedMemberSchema),
  compactRevision: count,
  trust: maybe(v.array(object({ fingerprint: v.string(), revocations: strings }))),
});

const waitingReportSchema: JsonSchema<WaitingReport> = v.pipe(
  object({
    kind: v.pipe(v.string(), v.notValue("member")),
    token: v.string(),
    name: v.string(),
    zone: v.string(),
    isStandby: boolean,
    peerUrls: strings,
    peers: strings,
    seedPeers: strings,
    condition: v.picklist(conditions),
    reservation: maybe(reservationSchema),
  }),
  v.transform((report) => ({ ...report, kind: "waiting" as const })),
);

export const reportSchema: JsonSchema<WaitingReport | MemberReport> = v.union([
  memberReportSchema,
  waitingReportSchema,
]);

export const ofKind = <Kind extends Report["kind"]>(
  reports: readonly ReportFromUrl[],
  kind: Kind,
): Extract<ReportFromUrl, { kind: Kind }>[] =>
  reports.filter((one): one is Extract<ReportFromUrl, { kind: Kind }> => one.kind === kind);

/** The members of one cluster that have answered. */
export interface SeenCluster {
  readonly clusterId: bigint;
  readonly urls: readonly string[];
}

export function clustersIn(reports: readonly ReportFromUrl[]): SeenCluster[] {
  const urls = new Map<bigint, string[]>();
  for (const one of [...ofKind(reports, "member"), ...ofKind(reports, "etcd")]) {
    const { clusterId } = one.kind === "member" ? one.handshake : one;
    urls.getOrInsert(clusterId, []).push(one.url);
  }
  return [...urls].map(([clusterId, some]) => ({ clusterId, urls: some }));
}

/** Tells whether a member leads, or is connected to its leader. Raft forgets a dead leader only later. */
export const isLed = ({ handshake, connected }: MemberReport): boolean =>
  handshake.lead !== noMember && (handshake.lead === handshake.id || connected.includes(handshake.lead));
