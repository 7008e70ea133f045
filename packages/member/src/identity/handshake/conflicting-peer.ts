/**
 * Tells how this member relates to a *conflicting peer*: a peer with which it exchanges no Raft messages, because of
 * another disk or timeline. The rules for fencing and for split brain both use these conditions.
 *
 * A conflict alone does not show which member is wrong. Suppose that m2 is wiped, and starts with only itself in
 * `--initial-cluster`. It elects itself, and serves an empty store at its old address. Then m1 and m3 call it, and m2
 * must stop. But a healthy single member gets similar calls from a cluster with a mistyped URL, and must keep serving.
 *
 * So a shared address is never enough. A peer *claims* this member only if it lists a member that has run with this ID,
 * or with both this name and this URL. Two timelines are versions of one cluster only if they share the cluster ID or a
 * member ID. Here m1 and m3 claim m2.
 *
 * The price is that a wiped machine with a new name and a new ID counts as a separate cluster, and keeps serving.
 */
import { type Handshake, isBlank, isEmpty, type ViewOfReceiver } from "../../peer-rpc/handshake.ts";
import type { Conflict } from "./conflict.ts";
import type { EmptyFields, HandshakeFields } from "./fields.ts";

/** A conflicting peer. `Part` has the fields of its handshake that a rule reads. */
export interface ConflictingPeer<Part = Handshake> {
  readonly handshake: Part;
  readonly conflict: Conflict;
  /** What this member knows about the peer. */
  readonly known: Pick<ViewOfReceiver, "membership" | "claim">;
  /** Whether the peer has fenced or stopped this directory before. */
  readonly hasWon: boolean;
}

/** Tells whether two timelines are versions of one cluster. Otherwise they have only used the same address. */
export const areOneCluster = (
  own: HandshakeFields<"voters">,
  { handshake, conflict }: ConflictingPeer<HandshakeFields<"receiver" | "voters">>,
): boolean =>
  !conflict.isOtherCluster ||
  handshake.receiver?.membership === "member" ||
  handshake.voters.some((id) => own.voters.includes(id));

/** Tells whether a conflicting peer claims this member, although this member's timeline has never contained the peer. */
export function isClaimedBy(
  own: HandshakeFields<"id" | "voters" | EmptyFields>,
  { handshake, conflict, known, hasWon }: ConflictingPeer<HandshakeFields<"receiver" | "hasWrites">>,
): boolean {
  const isPeerUnknown = known.membership === "unknown";
  // A conflict that is only about the peer's disk says nothing against this member.
  const isOwnDataInDoubt = conflict.isOwnDiskLost || conflict.forkedAt !== undefined;
  if (!isPeerUnknown || !isOwnDataInDoubt) return false;

  const listsStartedMember = handshake.receiver?.claim === "started";
  // The wiped m2 has its old ID again, and m1 lists that ID.
  const claimsById = listsStartedMember && handshake.receiver.membership === "member";
  // m2 has bootstrapped under a new ID, and m1 lists its name and URL. A joining m2 is exempt: a quorum admitted it.
  const claimsByName = listsStartedMember && own.voters.includes(own.id);
  // m1 has stopped m2 before, but may have been rolled back since and forgotten m2. A blank m2 is joining, and exempt.
  const hasClaimedBefore = hasWon && handshake.hasWrites && !own.hasWrites && !isBlank(own);
  return claimsById || claimsByName || hasClaimedBefore;
}

/** Tells whether an empty initial member would bootstrap a second cluster next to the data of a member in its list. */
export const isBootstrapBlockedBy = (
  own: HandshakeFields<EmptyFields>,
  { handshake, conflict, known }: ConflictingPeer<HandshakeFields<EmptyFields>>,
): boolean => isEmpty(own) && known.claim === "awaited" && !isEmpty(handshake) && conflict.forkedAt !== undefined;
