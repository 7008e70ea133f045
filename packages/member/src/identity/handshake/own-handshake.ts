import { type Fence, quorumOf } from "@quorate/api";
import { hexId, type LogIndex, type MemberId, parseHexId } from "@quorate/base";
import { quorateVersion } from "@quorate/base/release";
import { ConfChangeType, decodeConfChangeV2, type Entry, EntryType } from "@quorate/raft";
import { Lineage, type StateMachine } from "@quorate/state";
import {
  ancestorOf,
  dropsOf,
  evictedPeersOf,
  forcedKey,
  forcedPrefix,
  holdsClientWrite,
  type Incarnation,
  isWriteEntry,
  ownFeatures,
  parseConfChange,
  publishedDisk,
  recoveryOf,
  replacedKey,
  supersedes,
} from "@quorate/datadir";
import type { Handshake, ViewOfReceiver } from "../../peer-rpc/handshake.ts";
import type { Branch } from "../../peer-rpc/branch.ts";
import type { CoreContext } from "../../core-context.ts";
import { endsBefore } from "./divergence.ts";

/** See `Handshake.bootstrapIndex`. */
function bootstrapIndex({ extension }: StateMachine): LogIndex {
  const [first] = extension.lineage.spans;
  const forced = extension.rows().filter(({ key }) => key.startsWith(forcedPrefix));
  return Math.max(Number(first?.term === 1 && first.mark !== 0), ...forced.map(({ value }) => Number(value)));
}

/** Tells whether a member has published. The first members of a cluster have their names from the start. */
export const hasPublished = (stateMachine: StateMachine, id: MemberId): boolean =>
  (stateMachine.membership.get(id)?.clientUrls.length ?? 0) > 0 || publishedDisk(stateMachine, id) !== undefined;

/** What this process remembers about the receiver of a handshake. */
export interface HandshakeReceiver {
  readonly id: MemberId;
  readonly runId: string;
  readonly acknowledged: LogIndex;
  readonly handshake: Pick<Handshake, "name" | "peerUrls"> | undefined;
}

/** Returns the disk of a member: the published one, unless this member has met a later one. */
export function knownDisk({ storage }: CoreContext, id: MemberId): Incarnation | undefined {
  const met = storage.identity.record.peers[hexId(id)];
  const published = publishedDisk(storage.stateMachine, id);
  if (met === undefined || published === undefined) return met ?? published;
  return met.generation > published.generation || supersedes(met, published) ? met : published;
}

/** Returns the members that this directory has met, but that its log does not name. They have joined after a copy was made. */
export function laterMembers({ membership, storage }: CoreContext): MemberId[] {
  const met = Object.keys(storage.identity.record.peers).map((hex) => parseHexId(hex) as MemberId);
  return met.filter((id) => membership.get(id) === undefined && !membership.isRemoved(id));
}

/** Returns the stored disks of the peers, plus the disk in this handshake, without those of removed members. */
export function peersWith(context: CoreContext, { id, disk }: Handshake): Record<string, Incarnation> {
  const kept = Object.entries(context.storage.identity.record.peers).filter(
    ([hex]) => !context.membership.isRemoved(parseHexId(hex) as MemberId),
  );
  return { ...Object.fromEntries(kept), [hexId(id)]: disk };
}

/** See `Handshake.laterVoters`. */
export function votersAfter(voters: readonly MemberId[], entries: readonly Entry[]): MemberId[] {
  const later = new Set(voters);
  for (const { type, data } of entries) {
    if (type === EntryType.confChangeV2) {
      const { changes } = decodeConfChangeV2(data);
      for (const change of changes) if (change.type === ConfChangeType.addNode) later.add(change.nodeId);
    }
    if (type !== EntryType.confChange || data.length === 0) continue;
    const change = parseConfChange(data);
    if (change.type === ConfChangeType.addNode) later.add(change.nodeId);
    else if (change.type === ConfChangeType.removeNode) later.delete(change.nodeId);
  }
  return [...later];
}

/** Writes the handshakes of this member. */
export class OwnHandshake {
  readonly runId: string;
  /** See `Branch`. */
  seedPeers: readonly string[] | undefined;
  readonly #removedMembers: Set<MemberId> = new Set();
  readonly #context: CoreContext;
  readonly #fence: () => Fence | undefined;
  #serial = 0;

  constructor(context: CoreContext, nonce: bigint, fence: () => Fence | undefined) {
    this.#context = context;
    this.#fence = fence;
    this.runId = `${hexId(context.localId)}.${hexId(nonce)}`;
  }

  for(receiver?: HandshakeReceiver): Handshake {
    const { clusterId, localId, node, options, storage } = this.#context;
    const { stateMachine } = storage;
    const { disk, floor } = storage.identity.record;
    const applied = stateMachine.appliedState.index;
    const lineage = new Lineage(stateMachine.extension.lineage.spans);
    const base = node.firstIndex - 1;
    // A snapshot may wait for its installation.
    lineage.skipTo(base, node.termAt(base) ?? 0);
    const entries = node.entriesAfter(Math.max(applied, base));
    for (const entry of entries) lineage.add(entry, 0);
    const last = { index: node.lastIndex, term: node.termAt(node.lastIndex) ?? 0 };
    const voters = stateMachine.membership.list().flatMap(({ id, isLearner }) => (isLearner ? [] : id));
    const fence = this.#fence();
    this.#serial += 1;
    return {
      runId: this.runId,
      release: quorateVersion,
      serial: this.#serial,
      clusterId,
      id: localId,
      name: options.name,
      zone: options.zone ?? "",
      peerUrls: options.advertisePeerUrls,
      disk,
      isPublished: hasPublished(stateMachine, localId),
      isConfirmed: publishedDisk(stateMachine, localId)?.name === disk.name,
      term: node.term,
      lead: node.lead,
      commit: node.commit,
      commitTerm: node.termAt(node.commit) ?? 0,
      applied,
      lastIndex: last.index,
      lastTerm: last.term,
      revision: stateMachine.store.revision,
      hasWrites: holdsClientWrite(stateMachine, []),
      bootstrapIndex: bootstrapIndex(stateMachine),
      reach: floor !== undefined && endsBefore(last, floor.log) ? floor.log : last,
      spans: lineage.spans,
      voters,
      laterVoters: votersAfter(voters, entries),
      isJoint:
        stateMachine.membership.joint !== undefined || entries.some(({ type }) => type === EntryType.confChangeV2),
      features: ownFeatures,
      fence: fence?.reason,
      fenceKind: fence?.kind,
      branch: this.#branch(entries),
      receiver: receiver === undefined ? undefined : this.knowledgeOf(receiver),
    };
  }

  /** Call this with the handshake of another member, before this member's handshake is compared with it. */
  onMet({ clusterId, id, branch: { recovery } }: Handshake): void {
    const { membership, storage } = this.#context;
    if (recovery === undefined || clusterId !== this.#context.clusterId) return;
    const isByOperator = (one: MemberId): boolean =>
      [forcedKey(one), replacedKey(one)].every((key) => storage.stateMachine.extension.get(key) === undefined);
    for (const one of [id, recovery.by])
      if (membership.isRemoved(one) && isByOperator(one)) this.#removedMembers.add(one);
  }

  #branch(unapplied: readonly Entry[]): Branch {
    const { cloneGuard, membership, node, storage } = this.#context;
    const { extension, appliedState } = storage.stateMachine;
    // A snapshot that waits for its installation may have any writes.
    const applied = node.firstIndex - 1 > appliedState.index ? node.firstIndex - 1 : extension.writtenAt;
    return {
      writtenAt: unapplied.findLast(isWriteEntry)?.index ?? applied,
      members: membership.list().map(({ id, name, peerUrls }) => ({ id, name, peerUrls })),
      recovery: recoveryOf(extension),
      ancestor: ancestorOf(extension),
      evictedPeers: evictedPeersOf(extension),
      drops: dropsOf(extension),
      removedMembers: [...this.#removedMembers],
      seedPeers: this.seedPeers,
      leftUrls: cloneGuard.urls,
      isStopped: storage.identity.record.isStopped === true,
      isQuorumDisconnected: this.#isQuorumDisconnected(),
    };
  }

  #isQuorumDisconnected(): boolean {
    const { link, localId, membership, node } = this.#context;
    const runs = (id: MemberId): boolean => id === localId || link.activeSince(id) > 0;
    if (node.lead !== localId) return !runs(node.lead);
    const { voters, votersOutgoing } = membership.confState();
    return [voters, votersOutgoing].some((half) => half.length > 0 && half.filter(runs).length < quorumOf(half.length));
  }

  #claimOn({ id, handshake }: HandshakeReceiver): ViewOfReceiver["claim"] {
    const { membership, storage } = this.#context;
    // Name and URL must both match: a URL alone may be a typo, and many clusters use the same names.
    const member =
      membership.get(id) ??
      membership
        .list()
        .find(
          ({ name, peerUrls }) => name === handshake?.name && peerUrls.some((url) => handshake.peerUrls.includes(url)),
        );
    if (member === undefined) return "none";
    if (hasPublished(storage.stateMachine, member.id)) return "started";
    return member.name === "" ? "none" : "awaited";
  }

  knowledgeOf(receiver: HandshakeReceiver): ViewOfReceiver {
    const { id, runId, acknowledged } = receiver;
    const { membership, storage } = this.#context;
    return {
      id,
      membership: membership.isRemoved(id) ? "removed" : membership.get(id) === undefined ? "unknown" : "member",
      claim: this.#claimOn(receiver),
      peerUrls: membership.get(id)?.peerUrls ?? [],
      runId,
      disk: membership.isRemoved(id) ? undefined : knownDisk(this.#context, id),
      isPublished: hasPublished(storage.stateMachine, id),
      isAwaitedInitialMember: (membership.get(id)?.name ?? "") !== "" && !hasPublished(storage.stateMachine, id),
      forcedAt: Number(storage.stateMachine.extension.get(forcedKey(id)) ?? 0),
      acknowledged,
    };
  }
}
