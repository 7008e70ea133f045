/**
 * Finds members that stop answering while their connections stay open, for example after SIGSTOP or a lost cable.
 * Pings would need 16 s or more for this, because servers close connections that ping often.
 *
 * ```
 *   answering ──no answer──► probed ──no answer──► silent ──another member answers──► calls and streams move there
 *       ▲                       │                     │
 *       └───────any answer──────┴─────────────────────┘
 * ```
 *
 * Nothing moves unless another member answers. So a pause of the only member, or of the network, breaks nothing.
 * Time is counted in ticks, so that a pause of this process does not count as silence of a member.
 *
 * A member that is cut off answers probes, but not the reads that it accepted while it had a leader. So if such reads
 * require a leader, the probe requires one too. If the member refuses the probe, the reads fail with the same error.
 */
import { encodeStatusRequest, MaintenanceMethods, Status } from "@quorate/api";
import type { Timer } from "@quorate/base";
import type { EndpointConnection, EndpointConnections } from "./connections.ts";
import { codeOfMessage } from "./errors.ts";
import type { Time } from "./time.ts";
import { type CallOptions, isLeaderField, type Outcome, requireLeader } from "./transport.ts";

const tickMs = 200;
/** A member is probed after this time without an answer to a request. */
const askedTicks = 2;
/** The same without a new request, for example while a watch waits for events. */
const idleTicks = 10;
/** New calls and running reads go to another member after this time without an answer to the probe. */
const silentTicks = 2;
/** Streams move later. A watch that moves fails if the history since its last response was compacted. */
const streamTicks = 10;
/** Another member counts as working for this time after its answer. */
const workingTicks = 5;
/** Interval of the searches for other members while one is silent. */
const searchTicks = 10;
const probeTimeoutMs = 10_000;

/** What the monitor needs of its client. */
export interface MonitorOwner {
  readonly closing: AbortSignal;
  readonly time: Time;
  /** Tells whether the cluster has another member, as far as the client knows. */
  hasOthers(): boolean;
  /** Adds the connections of members that answer. */
  search(): void;
}

/** The recent traffic of one connection. All times are ticks. */
class Traffic {
  /** A request was sent after the last answer. */
  isAsked = false;
  quietSince: number;
  /** Time of the first probe after the last answer. */
  probedAt: number | undefined = undefined;
  isProbing = false;
  /** Of the transport, at the last tick of a probe. */
  bytesRead: number | undefined = undefined;
  /** Time of the last probe that showed a working member. */
  workedAt = Number.NEGATIVE_INFINITY;
  /** Each sends a running read to another member too, or ends an urgent stream. */
  readonly reads: Set<(to: EndpointConnection) => void> = new Set();
  /** Each ends a running read that requires a leader. */
  readonly leaderReads: Set<Done> = new Set();
  /** Each ends a stream that its owner will open again. */
  readonly streams: Set<() => void> = new Set();

  constructor(now: number) {
    this.quietSince = now;
  }

  get isWaiting(): boolean {
    return this.isAsked || this.reads.size > 0 || this.streams.size > 0;
  }
}

type Done = (outcome: Outcome, from: EndpointConnection) => void;

/** The client ends calls with these statuses by itself, so they do not prove that the member runs. */
const isOwnEnd = (outcome: Outcome): boolean =>
  !outcome.ok && (outcome.status === Status.deadlineExceeded || outcome.status === Status.canceled);

/** A probe has no credentials. So a refusal also shows a working member, unless it is a learner. */
const showsWorkingMember = (outcome: Outcome): boolean =>
  outcome.ok ||
  (!isOwnEnd(outcome) &&
    outcome.status !== Status.unavailable &&
    codeOfMessage(outcome.message) !== "notSupportedForLearner");

export class SilenceMonitor {
  readonly #connections: EndpointConnections;
  readonly #owner: MonitorOwner;
  readonly #traffic = new WeakMap<EndpointConnection, Traffic>();
  /** Connections that may owe an answer. The timer runs while there is one. */
  readonly #watched = new Set<EndpointConnection>();
  #timer: Timer | undefined = undefined;
  #now = 0;

  constructor(connections: EndpointConnections, owner: MonitorOwner) {
    this.#connections = connections;
    this.#owner = owner;
  }

  /**
   * Sends a call, and calls `done` once.
   *
   * @param mayMove if the member is silent, another one gets the call too. The first response counts.
   */
  unary(
    to: EndpointConnection,
    path: string,
    message: Uint8Array,
    options: CallOptions,
    mayMove: boolean,
    done: Done,
  ): void {
    const { transport } = to;
    const { reads, leaderReads } = this.#ask(to);
    const startedMs = mayMove ? this.#owner.time.nowMs() : 0;
    let last = to;
    let isDone = false;
    const finish: Done = (outcome, from) => {
      if (isDone || (!outcome.ok && from !== last)) return;
      isDone = true;
      done(outcome, from);
    };
    const move = (other: EndpointConnection): void => {
      const timeoutMs = options.timeoutMs - (this.#owner.time.nowMs() - startedMs);
      if (timeoutMs <= 0) return;
      last = other;
      this.unary(other, path, message, { ...options, timeoutMs }, false, finish);
    };
    if (mayMove) reads.add(move);
    if (mayMove && options.metadata.some(isLeaderField)) leaderReads.add(finish);
    transport.unary(path, message, options, (outcome) => {
      if (mayMove) reads.delete(move);
      leaderReads.delete(finish);
      if (!isOwnEnd(outcome)) this.onAnswer(to);
      finish(outcome, to);
    });
  }

  /**
   * Calls `move` if the member of a stream is silent and another one works.
   *
   * @param isUrgent the stream moves as early as a read.
   * @returns a function to call when the stream has ended.
   */
  follow(connection: EndpointConnection, move: () => void, isUrgent = false): () => void {
    const { reads, streams } = this.#ask(connection);
    const moves = isUrgent ? reads : streams;
    moves.add(move);
    return () => moves.delete(move);
  }

  /** Called when a stream sends a request. */
  onRequest(connection: EndpointConnection): void {
    this.#ask(connection);
  }

  /** Called when a member has sent something, or its connection has failed. */
  onAnswer(connection: EndpointConnection): void {
    const traffic = this.#trafficOf(connection);
    traffic.isAsked = false;
    traffic.quietSince = this.#now;
    traffic.probedAt = undefined;
    connection.isSilent = false;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #trafficOf(connection: EndpointConnection): Traffic {
    let traffic = this.#traffic.get(connection);
    if (traffic === undefined) this.#traffic.set(connection, (traffic = new Traffic(this.#now)));
    return traffic;
  }

  #ask(connection: EndpointConnection): Traffic {
    const traffic = this.#trafficOf(connection);
    if (traffic.isAsked) return traffic;
    traffic.isAsked = true;
    traffic.quietSince = this.#now;
    this.#watched.add(connection);
    if (this.#timer === undefined && !this.#owner.closing.aborted) {
      this.#timer = this.#owner.time.every(tickMs, () => this.#tick());
    }
    return traffic;
  }

  #tick(): void {
    this.#now += 1;
    for (const connection of [...this.#watched]) {
      const traffic = this.#trafficOf(connection);
      if (!traffic.isWaiting) this.#watched.delete(connection);
      else if (this.#owner.hasOthers()) this.#check(connection, traffic);
    }
    if (this.#watched.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(connection: EndpointConnection, traffic: Traffic): void {
    const patience = traffic.isAsked || traffic.leaderReads.size > 0 ? askedTicks : idleTicks;
    if (traffic.probedAt === undefined && this.#now - traffic.quietSince < patience) return;
    // On a slow link, the answer to the probe waits for a large message. Another member would have to start it again.
    const { bytesRead } = connection.transport;
    if (bytesRead !== traffic.bytesRead) traffic.probedAt = this.#now;
    traffic.bytesRead = bytesRead;
    const unanswered = this.#now - (traffic.probedAt ??= this.#now);
    this.#probe(connection);
    if (traffic.probedAt === undefined || unanswered < silentTicks) return;
    connection.isSilent = true;
    if ((unanswered - silentTicks) % searchTicks === 0) this.#owner.search();
    const other = this.#findWorking();
    if (other === undefined) return;
    if (this.#connections.current === connection) this.#connections.use(other);
    traffic.isAsked = false;
    for (const move of takeAll(traffic.reads)) move(other);
    if (unanswered >= streamTicks) for (const move of takeAll(traffic.streams)) move();
  }

  /** Returns a member that has just answered. Otherwise probes all, so that the next tick may find one. */
  #findWorking(): EndpointConnection | undefined {
    const others = this.#connections.fromCurrent().filter(({ isSilent }) => !isSilent);
    const isWorking = (other: EndpointConnection): boolean =>
      this.#now - this.#trafficOf(other).workedAt <= workingTicks ||
      this.#owner.time.nowMs() - other.answeredAtMs <= workingTicks * tickMs;
    const working = others.find(isWorking);
    if (working === undefined) for (const other of others) this.#probe(other);
    return working;
  }

  #probe(connection: EndpointConnection): void {
    const traffic = this.#trafficOf(connection);
    if (traffic.isProbing) return;
    traffic.isProbing = true;
    const metadata = traffic.leaderReads.size > 0 ? [requireLeader] : [];
    const options = { metadata, timeoutMs: probeTimeoutMs, signal: this.#owner.closing };
    connection.transport.unary(MaintenanceMethods.status, encodeStatusRequest({}), options, (outcome) => {
      traffic.isProbing = false;
      if (showsWorkingMember(outcome)) traffic.workedAt = this.#now;
      // Without a running probe, nothing would notice that the member is back. So it gets another chance.
      if (!isOwnEnd(outcome) || !traffic.isWaiting) this.onAnswer(connection);
      if (outcome.ok || codeOfMessage(outcome.message) !== "noLeader") return;
      for (const finish of takeAll(traffic.leaderReads)) finish(outcome, connection);
    });
  }
}

function takeAll<T>(set: Set<T>): T[] {
  const all = [...set];
  set.clear();
  return all;
}
