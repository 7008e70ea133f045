/** What a member tells its operator about a disk that is lost or older. No advice destroys the last copy of a write. */
import { type OperatorAction, lastResortText, recoverCommand, remedyFor, shellWord } from "@quorate/api";
import { hexId, type MemberId } from "@quorate/base";
import { adviseSelf } from "@quorate/datadir";
import { handshakeHolder } from "../../peer-rpc/handshake-holders.ts";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import type { MemberOptions } from "../../options.ts";
import type { CoreContext } from "../../core-context.ts";
import type { PeerState } from "../handshake/peer-state.ts";

export const nameWithId = (id: MemberId, name: string): string => (name === "" ? hexId(id) : `${name} (${hexId(id)})`);

export const labelsOf = ({ membership }: CoreContext, ids: readonly MemberId[]): string =>
  ids.map((id) => nameWithId(id, membership.get(id)?.name ?? "")).join(", ");

export const ownRecover = ({ options: { advertisePeerUrls, accessFlags = [] } }: CoreContext): string | undefined =>
  recoverCommand({ peerUrls: advertisePeerUrls, accessFlags });

/**
 * Returns the steps that bring a machine back into its cluster. `--rejoin` discards an unwritten directory
 * automatically.
 */
export const wayBack = ({ seedPeers }: MemberOptions, holdsNothing: boolean): OperatorAction[] =>
  holdsNothing && seedPeers === undefined ? ["rejoin"] : ["move-away", "rejoin"];

export const lostDataText = (advise: typeof adviseSelf, options: MemberOptions, holdsNothing: boolean): string =>
  `If the old data still exists, ${advise(options, "start-old")}. Otherwise ${advise(options, ...wayBack(options, holdsNothing))}.`;

/** What this member knows about itself and the others. */
export interface PeerView {
  readonly own: Handshake;
  readonly peers: readonly Pick<PeerState, "handshake" | "conflict" | "isReachable" | "runsEtcd">[];
}

/** Says what to do if the members that do not answer are lost. */
function lastResortIn(context: CoreContext, { own, peers }: PeerView): string {
  const others = peers.flatMap(({ handshake, conflict, isReachable }) =>
    handshake === undefined || !isReachable ? [] : handshakeHolder(handshake, Number(conflict?.forkedAt !== undefined)),
  );
  const remedy = remedyFor([handshakeHolder(own, 0), ...others]);
  // The handshakes do not show for which learners a single voter waits.
  if (remedy.kind === "start" && own.fenceKind === "copy") return adviseSelf(context.options, "trust-copy");
  const recover = peers.some(({ runsEtcd }) => runsEtcd) ? undefined : ownRecover(context);
  const isStart = context.options.seedPeers !== undefined;
  return lastResortText(remedy, ({ handshake }) => nameWithId(handshake.id, handshake.name), { recover, isStart });
}

/** Says who a cluster without a quorum waits for. */
export function noQuorumText(context: CoreContext, missing: readonly MemberId[], view: PeerView): string {
  const last = lastResortIn(context, view);
  if (missing.length === 0) return `There is no quorum of intact members. If their data is lost for good, ${last}.`;
  return `There is no quorum; waiting for ${labelsOf(context, missing)}. If they are lost for good, ${last}.`;
}

/** Says what ends the wait of a copy. */
export const copyWaitText = (context: CoreContext, view: PeerView): string =>
  "start these members, because they may hold writes that this copy lacks; if you know that the copy is complete, " +
  `${adviseSelf(context.options, "trust-copy")}; if they are lost for good, ${lastResortIn(context, view)}`;

/** Says what to do about a member that votes for nobody, because no voter has the log that it needs. */
export const belowFloorText = (context: CoreContext, view: PeerView): string =>
  `start the missing voters; if they are lost for good, ${lastResortIn(context, view)}; ` +
  `if you accept the loss of these entries, ${adviseSelf(context.options, "trust-copy")}`;

export function movedText({ name }: Handshake, witness: Handshake): string {
  return (
    `This member has moved to ${witness.receiver?.peerUrls.join(",")}: ${witness.name} has met a copy of this data directory there. ` +
    "This directory may lack later writes, so it has no vote. Keep this machine off. To move the member back, stop the other " +
    `machine, run \`quoratectl member update ${shellWord(name)} --peer-urls=URL\` with the URL of this one, and start again.`
  );
}

export function replacedText(context: CoreContext, witness: Handshake): string {
  return (
    `This data directory is an older copy: its cluster has grown since, and ${witness.name} knows that this member was removed. ` +
    `Start the current directory of this machine instead. If there is none, ${adviseSelf(context.options, "move-away", "join")}.`
  );
}
