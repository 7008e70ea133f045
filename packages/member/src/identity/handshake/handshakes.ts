/**
 * Exchanges handshakes with the other members, and keeps the newest one of each.
 *
 * A Raft message has the ID of its sender, but says nothing about the sender's disk. A check at the start is not
 * enough. Suppose that m2 is wiped, and restarts with its old flags while it is partitioned from m1 and m3. No peer can
 * refuse that start. After the partition, m1 and m3 would count the votes of a member that has forgotten its log.
 *
 * So each process first sends a *handshake*, which describes its disk and its log. Its messages count only if the
 * handshake shows no conflict, and the receiver has stored the disk identity durably (`gate.ts`). Here m1 and m3 know
 * another disk for m2, so they drop its messages and send it no entries.
 *
 * The price is a round trip for each new process, and an fsync for each new disk. Missing, silent and fenced peers are
 * asked again; a healthy cluster exchanges nothing. Members of etcd have no handshakes, so their messages pass
 * unchecked.
 */
import { hexId, type MemberId, noMember, backoffMs } from "@quorate/base";
import { upgradeAdvice } from "@quorate/base/release";
import { supersedes } from "@quorate/datadir";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import type { PeerRpcResult, RpcOptions } from "../../peer-rpc/client.ts";
import type { PeerLink } from "../../options.ts";
import type { CoreContext } from "../../core-context.ts";
import { conflictOf } from "./conflict.ts";
import { knownDisk, type OwnHandshake, peersWith } from "./own-handshake.ts";
import { PeerState } from "./peer-state.ts";

/** The result of a call at the peer URLs of a member. */
export type HandshakeResult =
  { readonly kind: "handshake"; readonly handshake: Handshake } | Exclude<PeerRpcResult<never>, { kind: "answer" }>;

/** A member that is missing, silent or fenced is asked again after this number of heartbeat intervals. */
const repeatHeartbeats = 2;
const quietHeartbeats = 3;
/**
 * The maximum of handshake requests to one peer in a tick. Without it, a held message of an ended process would cause a
 * new request after each answer.
 */
const asksPerTickMax = 4;
/** A process that is not in the list of members is forgotten after this time without a message. */
const strangerMs = 60_000;

export interface HandshakeListener {
  /** A handshake has arrived. A report is one that was written after this member's start. */
  onHandshake(peer: PeerState, handshake: Handshake, report: "no" | "first" | "later"): void;
  /** A handshake has arrived that was meant for another member, or for the one that was at this address before. */
  onStrayHandshake(handshake: Handshake): void;
  /** Messages that wait may be able to pass. */
  onProgress(): void;
}

export class Handshakes {
  readonly #context: CoreContext;
  readonly #link: PeerLink;
  readonly #own: OwnHandshake;
  readonly #listener: HandshakeListener;
  readonly #peers: Map<MemberId, PeerState> = new Map();
  readonly #byRunId: Map<string, PeerState> = new Map();
  /** The URLs that the transport uses. */
  readonly urls: Map<MemberId, readonly string[]> = new Map();
  isRunning = false;

  /** @param link the transport, which does not know of fences. */
  constructor(context: CoreContext, link: PeerLink, own: OwnHandshake, listener: HandshakeListener) {
    this.#context = context;
    this.#link = link;
    this.#own = own;
    this.#listener = listener;
  }

  find(id: MemberId): PeerState | undefined {
    return this.#peers.get(id);
  }

  withRunId(runId: string): PeerState | undefined {
    return this.#byRunId.get(runId);
  }

  all(): PeerState[] {
    return [...this.#peers.values()];
  }

  #get(id: MemberId): PeerState {
    const peer = this.#peers.get(id) ?? new PeerState(id);
    this.#peers.set(id, peer);
    return peer;
  }

  onTick(): void {
    const { clock, membership } = this.#context;
    const nowMs = clock.nowMs();
    this.#noteAcknowledgements();
    for (const id of this.urls.keys()) this.#get(id);
    for (const peer of this.#peers.values()) {
      if (peer.wasHeard) peer.heardMs = nowMs;
      peer.wasHeard = false;
      const isPutOff = peer.wants > asksPerTickMax;
      peer.wants = 0;
      if (!this.urls.has(peer.id) && (membership.isRemoved(peer.id) || nowMs - peer.heardMs > strangerMs)) {
        this.#byRunId.delete(peer.runId);
        this.#peers.delete(peer.id);
      } else if (peer.asking === "no" && (isPutOff || this.#isDue(peer, nowMs))) this.want(peer.id);
    }
  }

  #noteAcknowledgements(): void {
    const { node } = this.#context;
    if (node.role !== "leader") return;
    for (const { id, match } of node.status().progress) {
      const peer = this.#peers.get(id);
      if (peer !== undefined) peer.acknowledged = Math.max(peer.acknowledged, Math.min(match, node.commit));
    }
  }

  #isDue(peer: PeerState, nowMs: number): boolean {
    const { lead, localId, options } = this.#context;
    const sinceMs = this.#link.activeSince(peer.id);
    const closedMs = sinceMs === 0 ? nowMs - (peer.closedSinceMs ?? nowMs) : 0;
    // A process with an old directory listens for two election timeouts, so several calls must fall into that time.
    const pauseMs = backoffMs(closedMs, repeatHeartbeats * options.heartbeatMs, options.electionMs / 2);
    if (nowMs - peer.askedMs < pauseMs) return false;
    if (!this.urls.has(peer.id)) return peer.isFenced;
    if (sinceMs === 0 || peer.answeredMs < sinceMs || peer.isFenced) return true;
    // A quiet peer may be holding this member's messages, because it lacks the handshake and cannot call to get it.
    const isQuiet = nowMs - peer.heardMs >= quietHeartbeats * options.heartbeatMs;
    return !peer.runsEtcd && isQuiet && (lead === noMember || lead === localId);
  }

  /** Requests a new handshake of a member, in the background. */
  want(id: MemberId): void {
    if (!this.isRunning || (!this.urls.has(id) && this.find(id)?.handshake === undefined)) return;
    const peer = this.#get(id);
    if (peer.asking !== "no") {
      peer.asking = "again";
      return;
    }
    if (++peer.wants > asksPerTickMax) return;
    peer.asking = "yes";
    peer.askedMs = this.#context.clock.nowMs();
    this.call(id)
      .then((result) => {
        const isRepeated = peer.asking === "again" && result.kind === "handshake";
        peer.asking = "no";
        if (isRepeated) this.want(id);
      })
      .catch((error: unknown) => this.#context.fail(error));
  }

  /**
   * Requests a new report of a member that has sent one, in the background. That member may have moved since this
   * directory was copied, so the request also goes to the URLs in its handshake.
   */
  wantReport(id: MemberId): void {
    this.want(id);
    const peer = this.#get(id);
    const urls = peer.handshake?.peerUrls ?? [];
    const hasMoved = urls.some((url) => !this.urlsOf(id).includes(url));
    if (!this.isRunning || !hasMoved || peer.isAskedAtNewUrls || ++peer.wants > asksPerTickMax) return;
    peer.isAskedAtNewUrls = true;
    this.exchangeHandshakes(urls, undefined, id)
      .then(() => {
        peer.isAskedAtNewUrls = false;
      })
      .catch((error: unknown) => this.#context.fail(error));
  }

  /** Exchanges handshakes with member `id`. If another member now runs at its URLs, returns that member's handshake. */
  async call(id: MemberId, rpcOptions?: RpcOptions): Promise<HandshakeResult> {
    const peer = this.#get(id);
    const askedMs = this.#context.clock.nowMs();
    const result = await this.exchangeHandshakes(this.urlsOf(id), rpcOptions, id);
    const isItself = result.kind === "handshake" && result.handshake.id === id;
    // A newer process may have called in the meantime.
    if (!isItself && askedMs >= (peer.startsMs.at(-1) ?? 0)) {
      peer.isReachable = false;
      if (result.kind === "unimplemented") this.#onEtcd(peer);
      if ("outdatedId" in result && result.outdatedId === id) this.#onOutdated(peer, result.why);
      else if (result.kind !== "unknown" || !result.isOpen) peer.outdated = undefined;
    }
    peer.wasTried = true;
    peer.closedSinceMs = result.kind === "closed" ? (peer.closedSinceMs ?? askedMs) : undefined;
    // The process there has ignored this handshake, because it was meant for another ID.
    if (result.kind === "handshake" && !isItself && !this.urls.has(result.handshake.id) && this.urls.has(id))
      this.want(result.handshake.id);
    if (this.isRunning) this.#listener.onProgress();
    return result;
  }

  urlsOf(id: MemberId): readonly string[] {
    return this.urls.get(id) ?? this.find(id)?.handshake?.peerUrls ?? [];
  }

  #onEtcd(peer: PeerState): void {
    // A member that has moved calls from elsewhere, and another program may have its old URL.
    const { clock, options } = this.#context;
    if (peer.handshake !== undefined && clock.nowMs() - peer.heardMs < quietHeartbeats * options.heartbeatMs) return;
    this.#byRunId.delete(peer.runId);
    peer.endProcess();
    peer.runsEtcd = true;
    peer.hasStartedEmpty = false;
    peer.answeredMs = clock.nowMs();
  }

  #onOutdated(peer: PeerState, reason: string): void {
    if (peer.outdated === reason) return;
    this.#byRunId.delete(peer.runId);
    peer.endProcess();
    peer.runsEtcd = false;
    peer.outdated = reason;
    this.#context.logger.log("error", "refused a member whose release is too old", {
      member: hexId(peer.id),
      "peer-urls": this.urlsOf(peer.id),
      reason,
      advice: upgradeAdvice,
    });
  }

  /** Exchanges handshakes with the process at `urls`. @param id the member that is expected there. */
  async exchangeHandshakes(urls: readonly string[], rpcOptions?: RpcOptions, id?: MemberId): Promise<HandshakeResult> {
    const { clock, rpc } = this.#context;
    const askedMs = clock.nowMs();
    const own = this.#own.for(id === undefined ? undefined : this.#get(id));
    const result = await rpc.call(urls, "handshake", own, rpcOptions);
    if (result.kind !== "answer") return result;
    const { handshake } = result.value;
    this.#take(handshake, { askedMs, serial: own.serial });
    return { kind: "handshake", handshake };
  }

  /** Takes the handshake of a caller, and returns that of this member. */
  answer(handshake: Handshake): Handshake {
    this.#take(handshake, undefined);
    return this.#own.for(this.find(handshake.id) ?? new PeerState(handshake.id));
  }

  /**
   * Recomputes the conflict with a peer from its newest handshake.
   *
   * @param leads whether the peer has sent a leader's message in the term of that handshake.
   */
  judge(peer: PeerState, leads = false): void {
    const { handshake } = peer;
    if (handshake !== undefined)
      peer.conflict = conflictOf(this.#own.for(peer), leads ? { ...handshake, lead: handshake.id } : handshake);
  }

  /** @param request the request of this member that the handshake answers. */
  #take(handshake: Handshake, request: { readonly askedMs: number; readonly serial: number } | undefined): void {
    const { clock, localId, node } = this.#context;
    const askedMs = request?.askedMs;
    if (!this.isRunning || handshake.receiver === undefined) return;
    if (handshake.id === localId || handshake.receiver.id !== localId)
      return this.#listener.onStrayHandshake(handshake);
    const peer = this.#get(handshake.id);
    if (!peer.isCurrent(handshake, askedMs) || peer.isFormerMachine(handshake)) return;
    const nowMs = clock.nowMs();
    if (handshake.runId !== peer.runId) {
      this.#noteAcknowledgements();
      // The new process may have an older log than the last one acknowledged.
      node.forgetProgress(handshake.id);
      // The new process serves clients only after it has heard its leader.
      node.hurryHeartbeat();
      this.#context.schedule();
      this.#byRunId.delete(peer.runId);
      peer.endProcess(nowMs);
      this.#byRunId.set(handshake.runId, peer);
      // A request from when the peer's machine was off ends only by its timeout. The next one must not wait for that.
      if (askedMs === undefined) peer.asking = "no";
    }
    const newest =
      peer.handshake !== undefined && peer.handshake.serial > handshake.serial ? peer.handshake : handshake;
    peer.handshake = newest;
    peer.requestSerial = Math.max(peer.requestSerial, request?.serial ?? 0);
    peer.outdated = undefined;
    peer.runsEtcd = false;
    peer.hasStartedEmpty = false;
    peer.isReachable = true;
    peer.heardMs = nowMs;
    peer.answeredMs = nowMs;
    this.judge(peer);
    if (peer.conflict === undefined) this.#store(peer, newest);
    const isReport = askedMs !== undefined || handshake.receiver.runId === this.#own.runId;
    const isFirstReport = isReport && !peer.hasReported && peer.conflict === undefined;
    peer.hasReported ||= isFirstReport;
    peer.wasTried ||= isReport;
    // Nothing else asks a member that has joined since this directory was copied.
    if (!isReport && !peer.wasTried && !this.urls.has(handshake.id)) this.want(handshake.id);
    this.#listener.onHandshake(peer, newest, isFirstReport ? "first" : isReport ? "later" : "no");
    this.#listener.onProgress();
  }

  /** Stores the disk identity of a peer durably. The peer's messages count only after that. */
  #store(peer: PeerState, handshake: Handshake): void {
    const { storage, membership } = this.#context;
    const stored = storage.identity.record.peers[hexId(handshake.id)];
    if (membership.isRemoved(handshake.id)) return;
    if (supersedes(knownDisk(this.#context, handshake.id), handshake.disk)) {
      // The peer runs on an older copy of its disk, so the newer identity stays stored. Its messages wait until
      // it has fenced itself. From then on, it sends only the read index request that it needs to end its fence.
      peer.isStored = handshake.fence !== undefined;
      return;
    }
    const isKnown =
      stored?.name === handshake.disk.name &&
      stored.generation === handshake.disk.generation &&
      !supersedes(handshake.disk, stored);
    if (isKnown && peer.isStored) return;
    if (!isKnown) peer.acknowledged = 0;
    // A write that is still running may contain this disk.
    const durable = isKnown
      ? storage.identity.settled()
      : storage.identity.save({ peers: peersWith(this.#context, handshake) });
    durable
      .then(() => {
        peer.isStored ||= peer.runId === handshake.runId;
        if (this.isRunning) this.#listener.onProgress();
      })
      .catch((error: unknown) => this.#context.fail(error));
  }
}
