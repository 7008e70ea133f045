/**
 * How `quorate init` founds one cluster, also if it is interrupted or runs twice (ADR 14). It is a two-phase commit:
 *
 * ```
 *   empty ── pledge ─▶ pledged ── found, or it sees that cluster ─▶ decided ── the directory is written ─▶ member
 *                       ▲  │
 *                       └──┘ the pledge of another init, which has seen this one
 * ```
 *
 * The first founder by name decides first, and a later init replaces its pledge first. So an init that replaces a pledge
 * has made sure that the old one is never decided. Machines that get no vote pledge too, but then join as spares.
 */
import { hexId } from "@quorate/base";
import { newCluster, type NewCluster } from "../data-dir/first-log.ts";
import type { Fields } from "../records/json.ts";

export interface InitialMember {
  readonly name: string;
  readonly zone: string;
  readonly peerUrls: readonly string[];
  /** Names its process, so that the others can check that they reach it. */
  readonly token: string;
}

export interface InitPlan {
  /** Random. All IDs derive from it. */
  readonly id: bigint;
  /** Sorted by name. */
  readonly initialMembers: readonly InitialMember[];
  readonly spares: readonly InitialMember[];
  /** The silent contacts that the operator has named in `--without`. */
  readonly evictedPeers?: readonly string[];
  /** The size of the backup, and the number by which its revision rises. */
  readonly backup: { readonly bytes: number; readonly bump: number } | undefined;
}

export interface Reservation extends InitPlan {
  readonly isDecided: boolean;
}

export const clusterOf = ({ id, initialMembers }: InitPlan): NewCluster =>
  newCluster(new Map(initialMembers.map(({ name, peerUrls }) => [name, peerUrls])), `init-${hexId(id)}`);

const readInitialMember = (f: Fields): InitialMember => ({
  name: f.text("name"),
  zone: f.text("zone"),
  peerUrls: f.texts("peerUrls"),
  token: f.text("token"),
});

export const readReservation = (f: Fields): Reservation => ({
  id: f.id("id"),
  initialMembers: f.objects("founders", readInitialMember),
  spares: f.objects("spares", readInitialMember),
  ...(f.has("givenUp") && { evictedPeers: f.texts("givenUp") }),
  backup: f.optional("backup", (one) => ({ bytes: one.count("bytes"), bump: one.count("bump") })),
  isDecided: f.flag("isDecided"),
});

/**
 * A backup travels in pieces, each in one post to this path:
 *
 * ```
 *   ID of the founding (8 bytes) │ position in the file (8 bytes) │ bytes
 * ```
 */
export const backupPath = "/quorate/backup";
export const pieceHeadBytes = 16;
export const pieceBytesMax: number = 1024 * 1024;
