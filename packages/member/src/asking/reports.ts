/** What a machine says about itself on its peer port. `quorate start`, `init` and `recover` decide by these reports. */
import { type Deadlines, type MemberId, noMember } from "@quorate/base";
import type { KeyTrust, RemoteCluster, RemoteMember } from "../options.ts";
import type { Fields } from "../records/json.ts";
import { type Handshake, readHandshake } from "./handshake.ts";
import { type Reservation, readReservation } from "./init-plan.ts";
import { type Applicant, type Finding, readFinding, readMembers } from "./rejoin-messages.ts";
import { readDivergentWrites, type DivergentWrites } from "./branch.ts";

/** Why a machine runs no member. `ended`: its member was removed, or its history was given up. */
export const conditions = ["empty", "damaged", "ended"] as const;
export type Condition = (typeof conditions)[number];

export interface WaitingReport {
  readonly kind: "waiting";
  /** Names its process. */
  readonly token: string;
  readonly name: string;
  readonly zone: string;
  readonly isStandby: boolean;
  readonly peerUrls: readonly string[];
  /** Its `--peers`, as peer URLs. */
  readonly peers: readonly string[];
  /** The same, and the members that have called it. */
  readonly seedPeers: readonly string[];
  readonly condition: Condition;
  readonly reservation: Reservation | undefined;
}

/** A member of another side, as it was last heard. */
export interface DivergedMember {
  readonly handshake: Handshake;
  readonly divergentWrites: DivergentWrites | undefined;
}

export const readDivergedMember = (f: Fields): DivergedMember => ({
  handshake: f.object("card", readHandshake),
  divergentWrites: f.optional("stake", readDivergentWrites),
});

export interface MemberReport {
  readonly kind: "member";
  readonly handshake: Handshake;
  readonly members: readonly RemoteMember[];
  /** Members that it has met, but that its log does not name yet. */
  readonly callers: readonly MemberId[];
  /** The members to which it has a connection. */
  readonly connected: readonly MemberId[];
  /** A quorum has just confirmed its state. False unless the question asks for that. */
  readonly isConfirmed: boolean;
  readonly isPendingVoter: boolean;
  /** The member from which a running `quorate recover` continues, or 0. */
  readonly recoversFrom: MemberId;
  /** What it knows about the applicant in the question. */
  readonly finding: Finding | undefined;
  /** Why it takes no orders from the caller. It then names no keys. */
  readonly refusal?: string | undefined;
  /** Its writes that the member `against` in the question lacks, if they are of different histories. */
  readonly divergentWrites: DivergentWrites | undefined;
  /** Empty in the answer to a member. */
  readonly opposites: readonly DivergedMember[];
  readonly compactRevision: number;
  /** Undefined unless the question asks for it, without a cluster key, and for releases up to 0.3.0. */
  readonly trust?: KeyTrust | undefined;
}

export type Report =
  | WaitingReport
  | MemberReport
  /** A member of etcd or of an earlier release, which tells only its members. */
  | ({ readonly kind: "foreign" } & RemoteCluster)
  /** `isUnknown`: a member may run there. Otherwise the port is closed, or belongs to another program. */
  | { readonly kind: "silent"; readonly why: string; readonly isUnknown: boolean };

/** A report, with the URL that was asked. The same process has answered at the `aliases`. */
export type At<One extends Report = Report> = One & { readonly url: string; readonly aliases?: readonly string[] };

export interface Question {
  readonly applicant?: Applicant;
  /** The peer URLs of the asking member, so that the other one can ask back. */
  readonly from?: readonly string[];
  /** A member with a leader first lets a quorum confirm it. */
  readonly confirm?: boolean;
  /** Asks what its cluster key trusts. */
  readonly trust?: boolean;
  /** Asks for the stake. */
  readonly against?: Handshake;
  /** Set by the member `against`: the members of another side that it has just heard. */
  readonly met?: readonly Handshake[];
}

/** A machine remembers this many URLs in addition to its contacts. */
export const callersMax = 16;
/** A member waits this long for its quorum. */
export const confirmMs = ({ firstMs }: Deadlines): number => firstMs / 2;

export function readReport(f: Fields): WaitingReport | MemberReport {
  if (f.text("kind") === "member") {
    return {
      kind: "member",
      handshake: f.object("card", readHandshake),
      members: readMembers(f),
      callers: f.ids("callers"),
      connected: f.ids("connected"),
      isConfirmed: f.flag("isConfirmed"),
      isPendingVoter: f.flag("isPendingVoter"),
      recoversFrom: f.id("recoversFrom"),
      finding: f.optional("finding", readFinding),
      refusal: f.has("refusal") ? f.text("refusal") : undefined,
      divergentWrites: f.optional("stake", readDivergentWrites),
      opposites: f.has("opposites") ? f.objects("opposites", readDivergedMember) : [],
      compactRevision: f.has("compactRevision") ? f.count("compactRevision") : 0,
      trust: f.has("trust")
        ? f.objects("trust", (one) => ({ fingerprint: one.text("fingerprint"), revocations: one.texts("revocations") }))
        : undefined,
    };
  }
  return {
    kind: "waiting",
    token: f.text("token"),
    name: f.text("name"),
    zone: f.text("zone"),
    isStandby: f.flag("isStandby"),
    peerUrls: f.texts("peerUrls"),
    peers: f.texts(f.has("peers") ? "peers" : "contacts"),
    seedPeers: f.texts("contacts"),
    condition: f.choice("condition", conditions),
    reservation: f.optional("pledge", readReservation),
  };
}

export const ofKind = <Kind extends Report["kind"]>(
  reports: readonly At[],
  kind: Kind,
): Extract<At, { kind: Kind }>[] => reports.filter((one): one is Extract<At, { kind: Kind }> => one.kind === kind);

/** The members of one cluster that have answered. */
export interface SeenCluster {
  readonly clusterId: bigint;
  readonly urls: readonly string[];
}

export function clustersIn(reports: readonly At[]): SeenCluster[] {
  const urls = new Map<bigint, string[]>();
  for (const one of [...ofKind(reports, "member"), ...ofKind(reports, "foreign")]) {
    const { clusterId } = one.kind === "member" ? one.handshake : one;
    urls.set(clusterId, [...(urls.get(clusterId) ?? []), one.url]);
  }
  return [...urls].map(([clusterId, some]) => ({ clusterId, urls: some }));
}

/** A learner never forgets its leader, so the connection counts too. */
export const isLed = ({ handshake, connected }: MemberReport): boolean =>
  handshake.lead !== noMember && (handshake.lead === handshake.id || connected.includes(handshake.lead));
