import type { LogEnd } from "@quorate/api";
import { hexId, type LogIndex, type MemberId, type Term, utf8Encode } from "@quorate/base";
import type { Member } from "@quorate/member";
import { ConfChangeType, decodeConfChange, type Entry, EntryType, type Message, MessageType } from "@quorate/raft";
import { entryHash } from "../invariants/global-log.ts";
import { check } from "../invariants/violation.ts";
import type { SimNode } from "../machine/node.ts";
import type { Network } from "../network/network.ts";
import { Reachability } from "./reachability.ts";
import { type Owner, ownerKey } from "./data-facts.ts";
import { checkFence, checkStart } from "./stops.ts";
import { areOneTimeline, Origin, type TimelineNode } from "./timeline-tree.ts";
import { type LossWorld, UnknowableLosses } from "./unknowable-losses.ts";

/** What a running member has received. */
interface Received {
  /** By ID and term of a leader: the name of its machine as long as all its messages were of another timeline. */
  readonly leaders: Map<string, string | undefined>;
  /** By index and term. */
  readonly snapshots: Map<string, TimelineNode>;
}

const emptyHash = entryHash(0, new Uint8Array(0));
const isOfLeader = ({ type }: Message): boolean =>
  type === MessageType.app || type === MessageType.heartbeat || type === MessageType.snap;

/** Returns the members that a forced start has removed. Its entries have no request, and so no ID. */
function forcedRemovals({ storage }: Member): MemberId[] {
  return storage.initial.entries
    .filter(({ type, data }) => type === EntryType.confChange && data.length > 0)
    .map(({ data }) => decodeConfChange(data))
    .filter(({ id, type }) => id === 0n && type === ConfChangeType.removeNode)
    .map(({ nodeId }) => nodeId);
}

/**
 * Follows the timeline of each data directory, and checks what holds however many timelines there are.
 *
 * - I20: two timelines never serve as one cluster.
 * - I21: a timeline forks only after a loss that is intended or unknowable.
 */
export class Timelines implements LossWorld {
  readonly nodes: readonly SimNode[];
  readonly reachability: Reachability;
  /** In the order of their creation. */
  readonly origins: Map<string, Origin> = new Map();
  /** Why there may be more than one timeline. Then the checks that assume a single log have ended. */
  splitReason: string | undefined;
  readonly #network: Network;
  readonly #note: (text: string) => void;
  readonly #losses: UnknowableLosses = new UnknowableLosses(this);
  readonly #received: Map<SimNode, Received> = new Map();
  /** The member of each directory that has run, with the origin of a restored one. */
  readonly #owners: { readonly id: MemberId; readonly key: string; readonly origin: Origin | undefined }[] = [];
  /** Entries with data by their hash. No two leaders create the same one. */
  readonly #written: Map<number, TimelineNode> = new Map();
  /** Steps that a start has found or written. Two forced starts can write the same entry after different ones. */
  readonly #atStart: Set<TimelineNode> = new Set();
  /** The hashes of a cluster's first entries, and what `#hashAtStart` makes of them. */
  readonly #initialHashes: Map<number, number> = new Map();

  constructor(network: Network, nodes: readonly SimNode[], turnUs: number, note: (text: string) => void) {
    this.nodes = nodes;
    this.reachability = new Reachability(network, nodes, turnUs);
    this.#network = network;
    this.#note = note;
  }

  nowUs(): number {
    return this.#network.scheduler.nowUs;
  }

  origin(name: string, start?: LogEnd): Origin {
    const origin = this.origins.get(name) ?? new Origin(name, start);
    this.origins.set(name, origin);
    return origin;
  }

  /** A directory without entries counts as one of the cluster that began with its ID. */
  originOf({ data }: SimNode): Origin {
    return data.last?.origin ?? this.origin(`flags of ${data.owner?.clusterId.toString(16)}`);
  }

  /** Another timeline may begin now. */
  split(reason: string): void {
    if (this.splitReason === undefined) this.#note(`there may be several timelines from now on: ${reason}`);
    this.splitReason ??= reason;
  }

  allowLoss(origin: Origin, reason: string): void {
    if (origin.lossReason === undefined) this.#note(`committed entries may be lost: ${reason}`);
    origin.lossReason ??= reason;
    this.splitReason ??= reason;
  }

  /** A start with `--force-new-cluster` begins or is complete. Before its first start, a directory may have no origin. */
  onForce(node: SimNode): void {
    const reason = `${node.name} starts with --force-new-cluster`;
    node.data.isBeingForced = true;
    if (node.data.owner !== undefined || node.data.last !== undefined) {
      const origin = this.originOf(node);
      origin.wasForced = true;
      this.allowLoss(origin, reason);
    } else this.split(reason);
  }

  onBoot(node: SimNode, member: Member): void {
    const { data } = node;
    data.owner ??= this.#newOwner(node, member);
    if (data.rollback === "silent") {
      // A disk that lies about its syncs can lose the entries of a forced start.
      const logged = forcedRemovals(member);
      data.forcedOut = data.forcedOut.filter(
        (id) => logged.includes(id) || member.stateMachine.membership.isRemoved(id),
      );
    }
    if (member.options.forceNewCluster === true) this.onForce(node);
    if (data.isBeingForced) data.forcedOut = [...data.forcedOut, ...forcedRemovals(member)];
    data.isBeingForced = false;
    const { snapshotIndex, entries } = member.storage.initial;
    let last = snapshotIndex > 0 ? data.last?.at(snapshotIndex) : undefined;
    for (const entry of entries) {
      last = (last ?? this.originOf(node).root).next(entry.term, this.#hashAtStart(entry));
      this.#atStart.add(last);
      if (!this.#written.has(last.hash)) this.#written.set(last.hash, last);
    }
    data.last = last;
    data.applied = undefined;
    this.#received.set(node, { leaders: new Map(), snapshots: new Map() });
    this.#losses.onBoot(node, member);
    checkStart(node, member);
    this.afterEvent(node);
  }

  /**
   * Each initial member writes the first entries from its own flags, and no quorum agrees on them. The IDs follow from the
   * URLs, so two lists may have different names for one member. Such entries count as the same.
   */
  #hashAtStart({ type, term, data }: Entry): number {
    const hash = entryHash(type, data);
    const change = term === 1 && type === EntryType.confChange && data.length > 0 ? decodeConfChange(data) : undefined;
    if (change?.type !== ConfChangeType.addNode) return hash;
    const withoutName = entryHash(type, utf8Encode(hexId(change.nodeId)));
    this.#initialHashes.set(hash, withoutName);
    return withoutName;
  }

  #newOwner({ data }: SimNode, { id, clusterId }: Member): Owner {
    const key = ownerKey(clusterId, id);
    const origin = data.last?.origin;
    const sameId = this.#owners.filter((other) => other.id === id);
    const earlier = sameId.filter((other) => other.key === key);
    // An empty directory may get the entries of any origin.
    const isLater = earlier.some((other) => origin === undefined || other.origin === origin);
    this.#owners.push({ id, key, origin });
    return { id, clusterId, key, disk: earlier.length + 1, isFirstOfId: sameId.length === 0, isLater };
  }

  onDown(node: SimNode): void {
    this.#received.delete(node);
  }

  /** A member writes an entry. What a start writes is read when the start is complete. */
  onEntry(node: SimNode, { index, term }: LogEnd, hash: number): void {
    if (!this.#received.has(node)) return;
    this.#losses.noticeLeader(node);
    const { data, name } = node;
    const step = (data.last ?? this.originOf(node).root)
      .at(index - 1)
      .next(term, this.#initialHashes.get(hash) ?? hash);
    this.#moveLog(node, step);
    if (hash === emptyHash || term === 1 || this.#atStart.has(step)) return;
    const first = this.#written.get(hash);
    if (first?.index !== index || first.term !== term) this.#written.set(hash, step);
    else check(first === step, "I20", () => `${name} appends entry ${index} of term ${term} to another timeline`);
  }

  /** A member writes that its log starts after a snapshot. */
  onSnapshot(node: SimNode, index: LogIndex, term: Term): void {
    const step = this.#received.get(node)?.snapshots.get(`${index} ${term}`);
    if (step !== undefined) this.#moveLog(node, step);
  }

  #moveLog({ data, name }: SimNode, last: TimelineNode): void {
    const { applied } = data;
    data.last = last;
    if (applied === undefined) return;
    check(last.contains(applied), "I20", () => `${name} replaces its committed entry ${applied.index}`);
  }

  onSend(node: SimNode, message: Message, receiver: SimNode | undefined): void {
    this.#losses.onSend(node, message, receiver);
    const { type, to, term, reject } = message;
    if (type !== MessageType.heartbeatResp && (type !== MessageType.appResp || reject)) return;
    const leader = this.#received.get(node)?.leaders.get(`${to} ${term}`);
    check(leader === undefined, "I20", () => `${node.name} follows ${leader}, which leads another timeline`);
  }

  /** Returns what to do when the message arrives. */
  onDeparture(node: SimNode, message: Message, receiver: SimNode): (() => void) | undefined {
    if (!isOfLeader(message)) return undefined;
    const { applied, last } = node.data;
    return () => {
      const received = this.#received.get(receiver);
      if (received === undefined) return;
      const key = `${message.from} ${message.term}`;
      if (areOneTimeline(applied, receiver.data.applied)) received.leaders.set(key, undefined);
      else if (!received.leaders.has(key)) received.leaders.set(key, node.name);
      const metadata = message.snapshot?.metadata;
      if (metadata === undefined || last === undefined) return;
      received.snapshots.set(`${metadata.index} ${metadata.term}`, last.at(metadata.index));
    };
  }

  afterEvent(node: SimNode): void {
    const { member, data, name } = node;
    if (member === undefined) return;
    // A handshake can tell of an election before the member writes an entry or calls itself the leader.
    this.#losses.noticeLeader(node);
    if (member.isLeader) this.#losses.onCommit(node, member);
    if (member.identity.fencedCount > 0) checkFence(node, member, this.nodes, this.#network);
    if (member.applied === (data.applied?.index ?? 0) || data.last === undefined) return;
    const applied = data.last.at(member.applied);
    data.applied = applied;
    const { origin } = applied;
    for (let step = applied; !step.isApplied && step.parent !== undefined; step = step.parent) {
      const { parent, index } = step;
      step.isApplied = true;
      parent.appliedChild ??= step;
      const isKept = parent.appliedChild === step || origin.lossReason !== undefined;
      check(isKept, "I21", () => `${name} applies entry ${index}, where another entry was committed`);
    }
    if (applied.index > origin.applied.index) origin.applied = applied;
    const { revision } = member.stateMachine.store;
    applied.revision ??= revision;
    check(
      applied.revision === revision,
      "I20",
      () => `${name} is at revision ${revision} after entry ${applied.index}, and its timeline at ${applied.revision}`,
    );
  }
}
