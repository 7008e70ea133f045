/**
 * How `quorate init` bootstraps one cluster, even if it is interrupted or runs twice (ADR 14). It is a two-phase commit:
 *
 * ```
 *   empty ── reservation ─▶ reserved ── bootstrap, or it sees that cluster ─▶ decided ── files are written ─▶ member
 *                            ▲  │
 *                            └──┘ the reservation of another init, which has seen this one
 * ```
 *
 * The first initial member by name decides first, and a later init replaces its reservation first. So an init that replaces a
 * reservation has made sure that the old one is never decided. Machines that get no vote are reserved too, but then join as
 * spares.
 */
import { hexId } from "@quorate/base";
import * as v from "valibot";
import {
  boolean,
  count,
  id64,
  type JsonSchema,
  maybe,
  newCluster,
  type NewCluster,
  object,
  strings,
} from "@quorate/datadir";

export interface InitialMember {
  readonly name: string;
  readonly zone: string;
  readonly peerUrls: readonly string[];
  /** Identifies the machine's process, so that the other machines can check that they reach it. */
  readonly token: string;
}

export interface InitPlan {
  /** A random number, from which the cluster ID and all member IDs derive. */
  readonly id: bigint;
  /** Sorted by name. */
  readonly initialMembers: readonly InitialMember[];
  readonly spares: readonly InitialMember[];
  /** The silent seed peers that the operator has named in `--without`. */
  readonly evictedPeers?: readonly string[];
  /** The size of the backup, and the number by which its revision rises. */
  readonly backup: { readonly bytes: number; readonly bump: number } | undefined;
}

export interface Reservation extends InitPlan {
  readonly isDecided: boolean;
}

export interface ReservationRequest extends InitPlan {
  /** The ID of the reservation that the command has seen on the machine, or 0. */
  readonly replaces: bigint;
}

export const clusterOf = ({ id, initialMembers }: InitPlan): NewCluster =>
  newCluster(new Map(initialMembers.map(({ name, peerUrls }) => [name, peerUrls])), `init-${hexId(id)}`);

const initialMemberSchema: JsonSchema<InitialMember> = object({
  name: v.string(),
  zone: v.string(),
  peerUrls: strings,
  token: v.string(),
});

const planFields = {
  id: id64,
  initialMembers: v.array(initialMemberSchema),
  spares: v.array(initialMemberSchema),
  evictedPeers: v.exactOptional(strings),
  backup: maybe(object({ bytes: count, bump: count })),
};

export const reservationSchema: JsonSchema<Reservation> = object({ ...planFields, isDecided: boolean });
export const reservationRequestSchema: JsonSchema<ReservationRequest> = object({ ...planFields, replaces: id64 });

/**
 * A backup travels in chunks, each in one post to this path:
 *
 * ```
 *   ID of the init plan (8 bytes) │ position in the file (8 bytes) │ bytes
 * ```
 */
export const backupPath = "/quorate/backup";
export const chunkHeadBytes = 16;
export const chunkBytesMax: number = 1024 * 1024;
