/**
 * Runs the production code for fencing at a member that has lost data.
 *
 * `conflictOf` decides whether the member may talk to a peer, and `OwnFence` decides when and how it may vote again. This
 * file replaces their surroundings: no time passes, the identity file is durable at once, no port refuses connections, and
 * no member runs etcd. Handshakes have no lineage, so they never show that two logs have diverged.
 */
import { type ClusterId, compareIds, type MemberId, noMember, silentLogger } from "@quorate/base";
import type { DiskRecord, Incarnation } from "@quorate/datadir";
import { conflictOf, type Handshake, OwnFence, votersAfter } from "@quorate/member";
import { EntryType, type Message } from "@quorate/raft";
import type { RaftHost } from "./raft-host.ts";
import type { DiskLoss } from "./scope.ts";

/** The disk that the cluster knows for each member. */
const knownDisk: Incarnation = { name: "first", generation: 0 };

const noBranch: Handshake["branch"] = {
  writtenAt: 0,
  members: [],
  recovery: undefined,
  ancestor: undefined,
  evictedPeers: [],
  drops: [],
  removedMembers: [],
  seedPeers: undefined,
  leftUrls: [],
  isStopped: false,
  isQuorumDisconnected: false,
};

/** Returns the handshake of a member for `receiver`. The fields that fencing does not read have fixed values. */
export function handshakeOf({ raw }: RaftHost, receiver: MemberId, disk: Incarnation = knownDisk): Handshake {
  const { id, term, commit, applied, lastIndex, config } = raw.status();
  const lastTerm = raw.termAt(lastIndex) ?? 0;
  const unapplied = raw.entriesAfter(applied);
  const voters = [...new Set([...config.voters, ...config.votersOutgoing])];
  const hasRun = lastTerm > 1;
  return {
    runId: "",
    release: "",
    serial: 0,
    clusterId: 1n as ClusterId,
    id,
    name: "",
    zone: "",
    peerUrls: [],
    disk,
    isPublished: hasRun,
    isConfirmed: hasRun,
    term,
    lead: raw.lead,
    commit,
    commitTerm: raw.termAt(commit) ?? 0,
    applied,
    lastIndex,
    lastTerm,
    revision: 0,
    hasWrites: hasRun,
    bootstrapIndex: 0,
    reach: { term: lastTerm, index: lastIndex },
    spans: [],
    voters,
    laterVoters: votersAfter(voters, unapplied),
    isJoint: config.votersOutgoing.length > 0 || unapplied.some(({ type }) => type === EntryType.confChangeV2),
    features: [],
    fence: undefined,
    fenceKind: undefined,
    branch: noBranch,
    receiver: {
      id: receiver,
      membership: "member",
      claim: "started",
      peerUrls: [],
      runId: "",
      disk: hasRun ? knownDisk : undefined,
      isPublished: hasRun,
      isAwaitedInitialMember: false,
      forcedAt: 0,
      acknowledged: 0,
    },
  };
}

/** Returns the identity file with which the member starts. A copy is one that the member notices, or has `--restored`. */
export const recordAfter = (loss: DiskLoss): DiskRecord =>
  loss === "wiped" ? { disk: { name: "new", generation: 0 }, peers: {} } : { disk: knownDisk, peers: {}, copy: loss };

const doNothing = (): undefined => undefined;
const zero = (): number => 0;
const fixedNonce = (): bigint => 1n;

/** Stands in for a promise that is already fulfilled, and calls back at once. */
interface Saved {
  then(onSaved: () => void): { catch(): void };
  catch(): void;
}

const saved: Saved = {
  // oxlint-disable-next-line unicorn/no-thenable
  then(onSaved) {
    onSaved();
    return { catch: doNothing };
  },
  catch: doNothing,
};

type FenceArguments = ConstructorParameters<typeof OwnFence>;

/** One process of a member that has lost data. It is also the identity file, the link and the handshakes of its fence. */
export class ReturnedDisk {
  record: DiskRecord;
  readonly isRunning = true;
  /** The peers whose handshake has shown no conflict. Only with them does the process exchange Raft messages. */
  readonly #peers: MemberId[] = [];
  readonly #host: RaftHost;
  readonly #fence: OwnFence;
  readonly #asksOnce: boolean;
  #sent: Message[] = [];
  /** The serial of the request whose answer the fence is taking, or 0. */
  #requestSerial = 0;

  /** @param asksOnce see `Scope`. */
  constructor(host: RaftHost, record: DiskRecord, asksOnce: boolean) {
    this.#asksOnce = asksOnce;
    this.record = record;
    this.#host = host;
    const context = {
      localId: host.raw.id,
      node: host.raw,
      options: { electionMs: 1000, heartbeatMs: 100 },
      clock: { nowMs: zero },
      logger: silentLogger,
      storage: { identity: this, stateMachine: { extension: { get: doNothing } } },
      schedule: doNothing,
    };
    const parts = {
      link: this,
      own: this,
      handshakes: this,
      random: { u64: fixedNonce },
    };
    this.#fence = new OwnFence(
      context as unknown as FenceArguments[0],
      parts as unknown as FenceArguments[1],
      doNothing,
    );
    this.#fence.start();
    host.fence = this.#fence;
  }

  get isFenced(): boolean {
    return this.#fence.isUp;
  }

  talksTo(id: MemberId): boolean {
    return this.#peers.includes(id);
  }

  /** Tells whether the process may call a peer. A copy that waits can ask any number of times. */
  calls(id: MemberId): boolean {
    return !this.talksTo(id) || (this.isFenced && !this.#asksOnce);
  }

  /** Takes the answer to a call. That call has just begun, unless all calls began at the start. */
  onHandshake(handshake: Handshake): void {
    if (!this.calls(handshake.id) || conflictOf(this.for(), handshake) !== undefined) return;
    const isFirst = !this.talksTo(handshake.id);
    this.#requestSerial = this.#asksOnce ? 0 : this.#serial + 1;
    if (isFirst) this.#peers.push(handshake.id);
    this.#peers.sort(compareIds);
    this.#fence.onReport(handshake, isFirst, false);
    this.#requestSerial = 0;
    // The end of a reported log counts only for some seconds. The search takes the worst case, in which they are over.
    this.#fence.onGone(handshake.id);
    if (this.isFenced) this.#fence.reconcile();
  }

  /** Takes a message while the member is fenced. @returns the request for a read index, if the fence sends one. */
  onMessage(message: Message): Message[] {
    this.#fence.onMessage(message);
    return this.#sent.splice(0);
  }

  /** The fence only compares a request with the first report of a peer. So serials rise only then, and stay finite. */
  get #serial(): number {
    return this.#asksOnce ? 0 : 2 * this.#peers.length;
  }

  for(): Handshake {
    return { ...handshakeOf(this.#host, noMember, this.record.disk), serial: this.#serial };
  }

  all(): never[] {
    return [];
  }

  find(): { requestSerial: number } {
    return { requestSerial: this.#requestSerial };
  }

  /** The search tries each call anyway. */
  wantReport(): void {}

  send(messages: readonly Message[]): void {
    this.#sent.push(...messages);
  }

  save(changes: Partial<DiskRecord>): Saved {
    this.record = { ...this.record, ...changes };
    return saved;
  }
}
