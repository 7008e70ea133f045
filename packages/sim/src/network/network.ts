import type { MemberId } from "@quorate/base";
import type { Member, OutgoingDatabase, PeerLink } from "@quorate/member";
import { decodeMessage, encodeMessage, type Message, MessageType } from "@quorate/raft";
import type { RandomStream } from "../time/random-stream.ts";
import { DeadProcessError } from "../disk/disk.ts";
import type { Host, MessageWatcher } from "./host.ts";
import { EventKind, type EventScheduler, type SimProcess } from "../time/scheduler.ts";
import { Link } from "./link.ts";
import { SnapshotTransfer } from "./snapshot-transfer.ts";

/** After this time without messages, a connection counts as broken. */
const detectUs = 5_000_000;
/** Time until a broken connection is opened again. */
const redialUs = 100_000;
/** A member is notified of this many refused connections. */
const refusedRedials = 3;
const replayKept = 16;

/** A message on its way. */
interface SentMessage {
  readonly to: Host;
  readonly bytes: Uint8Array;
  /** Names the process that has sent it. */
  readonly runId: string | undefined;
}

export class Network {
  readonly scheduler: EventScheduler;
  readonly random: RandomStream;
  readonly hosts: Map<string, Host> = new Map();
  watcher: MessageWatcher | undefined;
  /** Some earlier messages, to be replayed. */
  readonly old: SentMessage[] = [];
  keepsOld = false;
  /**
   * Members have no handshakes, and do not tell that a member was started before. So a new process can take over the identity
   * of an old one, as in etcd.
   */
  hidesIdentities = false;
  /** A member that is not at its listed URLs still gets messages, over the streams that it has opened itself. */
  reachesCallers = false;
  readonly #latencyUs: number;
  readonly #jitterUs: number;
  readonly #links: (Link | undefined)[][] = [];

  constructor(scheduler: EventScheduler, random: RandomStream, latencyUs: number, jitterUs: number) {
    this.scheduler = scheduler;
    this.random = random;
    this.#latencyUs = latencyUs;
    this.#jitterUs = jitterUs;
  }

  link(from: Host, to: Host): Link {
    let links = this.#links[from.number];
    if (links === undefined) {
      links = [];
      this.#links[from.number] = links;
    }
    let link = links[to.number];
    if (link === undefined) {
      link = new Link(this.scheduler);
      links[to.number] = link;
    }
    return link;
  }

  travelUs(link: Link): number {
    const jitterUs = this.#jitterUs + link.delayJitterUs;
    return this.#latencyUs + link.delayUs + (jitterUs === 0 ? 0 : this.random.below(jitterUs + 1));
  }

  /** Returns the first host that listens at one of these URLs. */
  hostAt(urls: readonly string[]): Host | undefined {
    for (const url of urls) {
      const host = this.hosts.get(url);
      if (host !== undefined) return host;
    }
    return undefined;
  }

  /** Returns since when both links between two running hosts have been open, in simulated time; 0 when they are not. */
  connectedSinceUs(from: Host, to: Host): number {
    const { nowUs } = this.scheduler;
    if (to.member === undefined || from.member === undefined) return 0;
    const there = this.link(from, to);
    const back = this.link(to, from);
    let sinceUs = Math.max(from.listeningUs, to.listeningUs);
    for (const link of [there, back]) {
      if (link.cut) {
        if (nowUs - link.cutUs >= detectUs) return 0;
      } else if (link.repairedUs > 0) sinceUs = Math.max(sinceUs, link.repairedUs + redialUs);
    }
    return sinceUs <= nowUs ? Math.max(1, sinceUs) : 0;
  }

  /** Ends the faults of all links. */
  repairAll(): void {
    for (const links of this.#links) for (const link of links ?? []) link?.repair();
  }

  /**
   * The process of a machine has ended. The connected processes dial again and are refused.
   *
   * @param refuses returns whether the machine still runs without the process.
   */
  closePorts(gone: Host, refuses: () => boolean): void {
    for (const host of new Set(this.hosts.values())) {
      if (host !== gone && host.process !== undefined) this.#dialRefused(host, host.process, gone, refuses);
    }
  }

  #dialRefused(host: Host, process: SimProcess, gone: Host, refuses: () => boolean): void {
    const there = this.link(host, gone);
    const back = this.link(gone, host);
    let left = refusedRedials;
    const dial = (): void => {
      if (!refuses()) return;
      const passes = [there, back].every(({ cut, halfOpen }) => !cut && !halfOpen);
      if (passes) host.onRefused(gone);
      left -= 1;
      if (left > 0) this.scheduler.after(redialUs, EventKind.message, process, dial);
    };
    // The other side learns of the end, dials, and is refused.
    const travelUs = 2 * (this.#latencyUs + back.delayUs) + this.#latencyUs + there.delayUs;
    this.scheduler.after(travelUs, EventKind.message, process, dial);
  }

  /**
   * Sends encoded bytes. `deliver` runs at the receiver.
   *
   * @param once never duplicates the message. A duplicated proposal would be two proposals, which etcd's streams never
   * cause.
   */
  transmit(from: Host, to: Host, bytes: Uint8Array, stream: 0 | 1, once: boolean, deliver: () => void): void {
    const { random } = this;
    const link = this.link(from, to);
    if (link.cut || link.halfOpen || (link.loss > 0 && random.chance(link.loss))) return;
    const copies = !once && link.duplicate > 0 && random.chance(link.duplicate) ? 2 : 1;
    const { connection } = link;
    for (let copy = 0; copy < copies; copy++) {
      const outOfOrder = copy > 0 || (link.reorder > 0 && random.chance(link.reorder));
      const extraUs = outOfOrder ? random.below(50_000) : 0;
      const atUs = link.arrivalUs(this.travelUs(link) + extraUs, bytes.length, stream, outOfOrder);
      this.scheduler.at(atUs, EventKind.message, to.process, () => {
        if (link.connection !== connection || link.cut) return;
        deliver();
      });
    }
  }

  /** Keeps a message to replay it later. */
  keep(message: SentMessage): void {
    if (!this.keepsOld) return;
    if (this.old.length < replayKept) this.old.push(message);
    else if (this.random.chance(20)) this.old[this.random.below(replayKept)] = message;
  }

  /** Sends some earlier messages again. */
  replay(): void {
    for (const { to, bytes, runId } of this.old) {
      if (!this.random.chance(500) || to.process === undefined) continue;
      this.scheduler.after(this.random.below(200_000), EventKind.message, to.process, () => {
        const message = decodeMessage(bytes);
        if (to.member !== undefined && to.member.id === message.to) to.member.step(message, "streamed", runId);
      });
    }
  }
}

/** The links of one running member to its peers. */
export class NodeLink implements PeerLink {
  readonly #network: Network;
  readonly #host: Host;
  readonly #process: SimProcess;
  readonly #peers: Map<MemberId, readonly string[]> = new Map();
  readonly #remotes: Map<MemberId, readonly string[]> = new Map();
  readonly #addedUs: Map<MemberId, number> = new Map();
  readonly #reporting: Set<MemberId> = new Set();

  constructor(network: Network, host: Host, process: SimProcess) {
    this.#network = network;
    this.#host = host;
    this.#process = process;
  }

  /** The member of this process. The host may have another one when a message arrives. */
  member: Member | undefined;

  get runId(): string | undefined {
    return this.#network.hidesIdentities ? undefined : this.member?.identity.runId;
  }

  addPeer(id: MemberId, urls: readonly string[]): void {
    this.#remotes.delete(id);
    this.#peers.set(id, urls);
    this.#addedUs.set(id, this.#network.scheduler.nowUs);
  }

  hasPeer(id: MemberId): boolean {
    return this.#peers.has(id);
  }

  updatePeer(id: MemberId, urls: readonly string[]): void {
    if (this.#peers.has(id)) this.addPeer(id, urls);
  }

  removePeer(id: MemberId): void {
    this.#peers.delete(id);
  }

  #hostOf(id: MemberId): Host | undefined {
    const urls = this.#peers.get(id) ?? this.#remotes.get(id);
    if (urls === undefined) return undefined;
    const listed = this.#network.hostAt(urls);
    if (!this.#network.reachesCallers || listed?.member?.id === id) return listed;
    return (
      [...this.#network.hosts.values()].find((host) => this.isAddressee(host, id) && this.#isCalledBy(host)) ?? listed
    );
  }

  #isCalledBy({ member }: Host): boolean {
    const urls = this.member && member?.stateMachine.membership.get(this.member.id)?.peerUrls;
    return this.#network.hostAt(urls ?? []) === this.#host;
  }

  send(messages: readonly Message[]): void {
    for (const message of messages) this.#send(message);
  }

  #send(message: Message): void {
    this.#maybeCrash(message, false);
    this.#transmit(message);
    this.#maybeCrash(message, true);
  }

  #maybeCrash(message: Message, isSent: boolean): void {
    this.#host.onSending(message, isSent);
    if (!this.#process.alive) throw new DeadProcessError("a crash between two messages");
  }

  #transmit(message: Message): void {
    const network = this.#network;
    const to = this.#hostOf(message.to);
    const onArrival = network.watcher?.onSend(this.#host, message, to);
    if (to === undefined) return;
    if (to.process?.alive !== true || to.member === undefined) {
      this.#reportUnreachable(message.to);
      return;
    }
    const bytes = encodeMessage(message);
    const once = message.type === MessageType.prop;
    const sent = { to, bytes, runId: this.runId };
    if (!once) network.keep(sent);
    const stream = message.type === MessageType.app ? 1 : 0;
    network.transmit(this.#host, to, bytes, stream, once, () => {
      network.scheduler.mixBytes(bytes);
      onArrival?.();
      this.#deliver(sent);
    });
  }

  #deliver({ to, bytes, runId }: SentMessage): void {
    const message = decodeMessage(bytes);
    const { member } = to;
    if (member === undefined || !this.isAddressee(to, message.to)) return;
    this.#announceSender(to);
    if (member.stateMachine.membership.isRemoved(message.from)) {
      // A forwarded message says nothing about the member that has forwarded it.
      if (message.from === this.#host.member?.id) this.reportRemoval(to);
      return;
    }
    member.step(message, to.channelFrom(message.from), runId);
  }

  /** Tells the other side which member has connected. */
  #announceSender(to: Host): void {
    const self = this.#host.member;
    if (self === undefined || self !== this.member) return;
    const recorded = self.stateMachine.membership.get(self.id)?.peerUrls ?? [];
    to.onConnection(self.id, recorded.length > 0 ? recorded : self.options.advertisePeerUrls);
  }

  /** A machine refuses connections. Reports its members as gone. */
  onRefused(by: Host): void {
    for (const [id, urls] of this.#peers) {
      if (this.#network.hostAt(urls) === by) this.#host.member?.reportGone(id);
    }
  }

  /** Adds an unknown member that has connected. */
  onConnection(from: MemberId, urls: readonly string[]): void {
    if (!this.#peers.has(from) && !this.#remotes.has(from)) this.#remotes.set(from, urls);
  }

  /** Whether the host runs the member that a message is for, in the same cluster. */
  isAddressee(to: Host, id: MemberId): boolean {
    return to.member?.id === id && to.member.clusterId === this.member?.clusterId;
  }

  /** Tells this member that it was removed, as the response to its message. */
  reportRemoval(by: Host): void {
    const network = this.#network;
    const link = network.link(by, this.#host);
    if (link.cut) return;
    network.scheduler.after(network.travelUs(link), EventKind.message, this.#process, () =>
      this.#host.member?.reportRemoved(),
    );
  }

  #reportUnreachable(id: MemberId): void {
    if (this.#reporting.has(id)) return;
    this.#reporting.add(id);
    const { scheduler } = this.#network;
    scheduler.after(50_000, EventKind.message, this.#process, () => {
      this.#reporting.delete(id);
      this.#host.member?.reportUnreachable(id);
    });
  }

  sendSnapshot(message: Message, database: OutgoingDatabase): void {
    const to = this.#hostOf(message.to);
    this.#network.watcher?.onSend(this.#host, message, to)?.();
    new SnapshotTransfer(this.#network, this, {
      from: this.#host,
      fromProcess: this.#process,
      to,
      message,
      database,
    }).start();
  }

  activeSince(id: MemberId): number {
    const to = this.#hostOf(id);
    if (to === undefined || !this.#peers.has(id) || !this.isAddressee(to, id)) return 0;
    const sinceUs = this.#network.connectedSinceUs(this.#host, to);
    if (sinceUs === 0) return 0;
    return Math.max(1, this.#host.time.localUs(Math.max(sinceUs, this.#addedUs.get(id) ?? 0)) / 1000);
  }
}
