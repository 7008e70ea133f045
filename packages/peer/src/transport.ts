import type { IncomingMessage, ServerResponse } from "node:http";
import {
  type Clock,
  hexId,
  type Logger,
  type MemberId,
  type MemorySizes,
  newScheduler,
  noMember,
  type RateLimit,
  type Scheduler,
  TaskGroup,
} from "@quorate/base";
import { HostLookups } from "@quorate/platform";
import { type Message, MessageType } from "@quorate/raft";
import { PeerActivity } from "./dialing/activity.ts";
import type { PeerContext, PeerTraffic } from "./context.ts";
import { Dialer, type DialSettings } from "./dialing/dialer.ts";
import { PeerHandler } from "./serving/handler.ts";
import type { PeerHost } from "./host.ts";
import { defaultLimits, type PeerLimits } from "./limits.ts";
import { type Listening, listen } from "./serving/listener.ts";
import { Peer } from "./peer.ts";
import { Pipeline } from "./dialing/pipeline.ts";
import { type ProbeResult, Prober } from "./dialing/prober.ts";
import { RefusalLog } from "./serving/refusal-log.ts";
import type { SnapshotDatabase } from "./snapshots/snapshot-sender.ts";
import { streamedRaiseLimit } from "./serving/term-check.ts";
import { UrlFailover } from "./dialing/url-failover.ts";

/**
 * The number of posts to remotes that wait for DNS. Anybody can claim to be a remote, with any host name, and Node
 * resolves only two names at a time.
 */
const remoteLookupsMax = 16;
/** The number of posts to remotes that run at a time. Each needs a file descriptor, and the WAL needs some, too. */
const remotePostsMax = 16;

export interface PeerTransportOptions extends DialSettings {
  readonly clock: Clock;
  /** The scheduler of the process, with the same clock. By default, the transport has its own. */
  readonly scheduler?: Scheduler;
  readonly logger: Logger;
  /** The time limit for a connection to a peer. In etcd it is 1 s plus the election timeout. */
  readonly dialTimeoutMs: number;
  readonly limits?: Partial<PeerLimits>;
  /** Called with the round trip time of each probe, for metrics. */
  readonly onRoundTrip?: (peer: MemberId, ms: number) => void;
}

interface PeerRecord {
  readonly peer: Peer;
  readonly prober: Prober;
}

interface RemoteRecord {
  readonly context: PeerContext;
  readonly pipeline: Pipeline;
}

/**
 * Sends and receives Raft messages with etcd's peer protocol, and serves the peer listener.
 *
 * *Peers* are the other members of the cluster. Each member opens two streams to each peer. *Remotes* are senders that
 * this member does not know as members yet. They get posts only.
 */
export class PeerTransport {
  readonly #host: PeerHost;
  readonly #options: PeerTransportOptions;
  readonly #scheduler: Scheduler;
  readonly #limits: PeerLimits;
  readonly #dialer: Dialer;
  readonly #remoteDialer: Dialer;
  readonly #refusals: RefusalLog;
  readonly #raises: RateLimit;
  readonly #handler: PeerHandler;
  readonly #peers: Map<MemberId, PeerRecord> = new Map();
  readonly #remotes: Map<MemberId, RemoteRecord> = new Map();
  readonly #listening: Set<Listening> = new Set();
  readonly #uploads: Set<Promise<void>> = new Set();
  readonly #tasks: TaskGroup;

  constructor(host: PeerHost, options: PeerTransportOptions) {
    this.#host = host;
    this.#options = options;
    this.#tasks = new TaskGroup(options.clock);
    this.#scheduler = options.scheduler ?? newScheduler(options.clock);
    this.#limits = { ...defaultLimits, ...options.limits };
    const { dialTimeoutMs, tls, localAddress, portFor } = options;
    const dial = { dialTimeoutMs, tls, localAddress, portFor };
    this.#dialer = new Dialer(dial);
    // Anybody can name thousands of URLs, and a kept connection to each would use up the file descriptors.
    const lookups = new HostLookups(remoteLookupsMax);
    this.#remoteDialer = new Dialer({ ...dial, lookups, closesConnections: true });
    this.#refusals = new RefusalLog(host, options.clock, options.logger);
    this.#raises = streamedRaiseLimit(options.clock);
    this.#handler = new PeerHandler({
      host,
      refusals: this.#refusals,
      clock: options.clock,
      scheduler: this.#scheduler,
      logger: options.logger,
      limits: this.#limits,
      peer: (id) => this.#peers.get(id)?.peer,
      addRemote: (id, urls) => this.addRemote(id, urls),
    });
    this.#tasks.every(this.#limits.streamHeartbeatMs, () => {
      for (const { peer } of this.#peers.values()) peer.heartbeat();
    });
  }

  /** Returns the bytes that the memory budgets of the transport use. */
  memoryUsed(): Partial<MemorySizes> {
    return this.#handler.memoryUsed();
  }

  /** Answers a request on the peer listener. */
  handler(request: IncomingMessage, response: ServerResponse): void {
    this.#handler.handle(request, response);
  }

  /**
   * Listens on each of `urls`. Port 0 chooses a free port.
   *
   * @throws Error with the address if one fails. Then no listener stays open.
   */
  async listen(urls: readonly string[]): Promise<Listening> {
    const listening = await listen(urls, {
      handler: (request, response) => this.handler(request, response),
      clock: this.#options.clock,
      logger: this.#options.logger,
      limits: this.#limits,
      tls: this.#options.tls,
    });
    if (this.#tasks.isStopped) await listening.close();
    this.#listening.add(listening);
    return listening;
  }

  /** Connects to a member. If it is already a peer, its URLs do not change. */
  addPeer(id: MemberId, urls: readonly string[]): void {
    if (this.#tasks.isStopped || id === this.#host.memberId || this.#peers.has(id)) return;
    this.#dropRemote(id);
    const context = this.#contextFor(id, urls, true);
    const record = { peer: new Peer(context), prober: new Prober(context) };
    this.#peers.set(id, record);
    record.peer.start();
    record.prober.start();
    this.#options.logger.log("info", "added remote peer", {
      "local-member-id": hexId(this.#host.memberId),
      "remote-peer-id": hexId(id),
      "remote-peer-urls": urls,
    });
  }

  /** Closes all connections to a member. Ignores an unknown one. */
  removePeer(id: MemberId): void {
    const record = this.#peers.get(id);
    if (record === undefined) return;
    this.#peers.delete(id);
    record.prober.stop();
    record.peer.stop();
    this.#options.logger.log("info", "removed remote peer", {
      "local-member-id": hexId(this.#host.memberId),
      "removed-remote-peer-id": hexId(id),
    });
  }

  removeAllPeers(): void {
    for (const id of [...this.#peers.keys()]) this.removePeer(id);
  }

  /** Changes the URLs for new connections. Open connections stay. */
  updatePeer(id: MemberId, urls: readonly string[]): void {
    this.#peers.get(id)?.peer.updateUrls(urls);
  }

  /**
   * Stores the URLs of a sender that is not a known member, so that it can get responses. The newest URLs count: anybody
   * can name wrong ones for this ID, but a member repeats its request.
   */
  addRemote(id: MemberId, urls: readonly string[]): void {
    if (this.#tasks.isStopped || id === noMember || id === this.#host.memberId) return;
    if (this.#peers.has(id) || this.#host.isRemoved(id)) return;
    const known = this.#remotes.get(id);
    if (known !== undefined) {
      known.context.urls.onAdvertised(urls);
      return;
    }
    if (this.#remotes.size >= this.#limits.remotesMax) {
      const oldest = this.#remotes.keys().next();
      if (oldest.done !== true) this.#dropRemote(oldest.value);
    }
    const context = this.#contextFor(id, urls, false);
    this.#remotes.set(id, { context, pipeline: new Pipeline(context) });
  }

  /**
   * Queues messages in their order. Drops messages to unknown receivers. Never throws. The messages must not change
   * afterwards. Snapshots need `sendSnapshot`. Here they are reported as failed.
   */
  send(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.to === noMember) continue;
      if (message.type === MessageType.snap) {
        this.#host.reportSnapshot(message.to, false);
        continue;
      }
      const record = this.#peers.get(message.to);
      if (record !== undefined) record.peer.send(message);
      else if (!this.#tasks.isStopped) this.#sendToRemote(message);
    }
  }

  /** Uploads a snapshot, and reports the result with `reportSnapshot`. Always closes the database. */
  sendSnapshot(message: Message, database: SnapshotDatabase): void {
    const record = this.#peers.get(message.to);
    if (record === undefined) {
      database.close();
      this.#host.reportSnapshot(message.to, false);
      return;
    }
    const upload = record.peer.sendSnapshot(message, database).finally(() => this.#uploads.delete(upload));
    this.#uploads.add(upload);
  }

  /** Returns since when a peer has been reachable, by `Clock.nowMs`. 0 if it is unreachable or unknown. */
  activeSince(id: MemberId): number {
    return this.#peers.get(id)?.peer.context.activity.sinceMs() ?? 0;
  }

  /** Tells whether a peer reaches this member at its URL. A peer is active also if only this member can dial. */
  isReachedBy(id: MemberId): boolean {
    return this.#peers.get(id)?.peer.hasDialled ?? false;
  }

  /** Returns why a peer cannot be dialled. Undefined if it can, or if nothing listens at its port. */
  dialError(id: MemberId): string | undefined {
    return this.#peers.get(id)?.peer.context.activity.dialError;
  }

  /** Returns the bytes and failures of each peer since it was added, for metrics. */
  traffic(): (PeerTraffic & { readonly id: MemberId })[] {
    return [...this.#peers].map(([id, { peer }]) => ({ id, ...peer.context.traffic }));
  }

  /** Returns the result of the last probe of a peer. Undefined if the peer is unknown. */
  probed(id: MemberId): ProbeResult | undefined {
    return this.#peers.get(id)?.prober.result();
  }

  /** Closes all listeners and connections. Can be called again. */
  async close(): Promise<void> {
    this.#tasks.stop();
    this.removeAllPeers();
    for (const id of [...this.#remotes.keys()]) this.#dropRemote(id);
    await Promise.all([...this.#uploads]);
    await Promise.all([...this.#listening].map((listening) => listening.close()));
    this.#dialer.close();
    this.#remoteDialer.close();
  }

  #contextFor(peerId: MemberId, urls: readonly string[], isMember: boolean): PeerContext {
    const { clock, logger } = this.#options;
    // A remote can be slow on purpose.
    const limits = isMember ? this.#limits : { ...this.#limits, postTimeoutMs: this.#limits.readTimeoutMs };
    return {
      host: this.#host,
      peerId,
      isMember,
      clock,
      scheduler: this.#scheduler,
      logger,
      limits,
      dialer: isMember ? this.#dialer : this.#remoteDialer,
      activity: new PeerActivity(clock, logger, peerId),
      urls: new UrlFailover(urls),
      onRoundTrip: this.#options.onRoundTrip,
      refusals: this.#refusals,
      raises: this.#raises,
      traffic: { sentBytes: 0, receivedBytes: 0, sendFailures: 0 },
    };
  }

  #sendToRemote(message: Message): void {
    const remote = this.#remotes.get(message.to);
    if (remote === undefined) return;
    let running = 0;
    for (const { pipeline } of this.#remotes.values()) running += pipeline.running;
    if (running >= remotePostsMax || !remote.pipeline.enqueue(message)) this.#host.reportUnreachable(message.to);
  }

  #dropRemote(id: MemberId): void {
    this.#remotes.get(id)?.pipeline.stop();
    this.#remotes.delete(id);
  }
}
