/**
 * Keeps this member from voting and acknowledging while its disk may have lost votes or entries.
 *
 * Suppose that the leader m1 and m2 commit a write while m3 is down. Then the disk of m2 is rolled back to an earlier
 * image. m2 and m3 are now a majority without the write, and could elect a leader that overwrites it. But when m2
 * starts, m1 reports that m2 has acknowledged an entry after the end of its log.
 *
 * So m2 fences itself. It does the same if its files were copied, if a later copy of them has run, or with
 * `--restored`. It waits until it knows a *floor*: a term and a log position that cover all that it may have forgotten
 * (`floor-collector.ts`). It stores the floor before the fence ends, because it may restart before it has the write again.
 * From then on, it gives no vote below the floor (`vote-floor.ts`).
 *
 * The price is availability: m1 and m2 both run, but have no quorum until m3 returns. `--trust-copy` skips the wait,
 * and accepts the loss of writes.
 */
import { copyFence, type Fence, lostFence } from "@quorate/api";
import { hexId, invariant, type MemberId, noMember, type Random, LogThrottle, type Term } from "@quorate/base";
import type { Message } from "@quorate/raft";
import {
  type DiskRecord,
  type EntryPosition,
  type Floor,
  type Incarnation,
  publishedDisk,
  successorOf,
  supersedes,
} from "@quorate/datadir";
import type { CoreContext } from "../../core-context.ts";
import type { PeerLink } from "../../options.ts";
import { belowFloorText, copyWaitText, labelsOf } from "./advice.ts";
import { type Handshake, isAlone } from "../../peer-rpc/handshake.ts";
import { FloorCollector } from "./floor-collector.ts";
import { endsBefore } from "../handshake/divergence.ts";
import { isFromLeader } from "../handshake/gate.ts";
import type { Handshakes } from "../handshake/handshakes.ts";
import { hasPublished, laterMembers, type OwnHandshake } from "../handshake/own-handshake.ts";
import { closedAmong } from "../handshake/peer-state.ts";
import { floorTermMax, higherFloor, noFloor, VoteFloor } from "./vote-floor.ts";

/** The end of a reported log counts for this number of election timeouts. */
const reportElections = 5;
/** A copy gives reachable members of etcd this number of election timeouts to elect a leader without it. */
const etcdWaitElections = 3;
/** A copy first warns after one election timeout, and then at this interval. */
const warnMs = 10_000;

/**
 * The copy of an only voter waits this many election timeouts for calls from members that it does not know. A call that
 * began while this machine was off takes one timeout to fail.
 */
const listenElections = 2;

/**
 * ```
 *   open ── it may be an older copy ─▶ waiting ── it knows a floor ─▶ lifting ── the floor is stored ─▶ open
 *   any ─── the cluster knows another disk ─▶ lost ── it has never published (`adoption.ts`) ─▶ lifting
 * ```
 */
type FenceState =
  | { readonly kind: "open" }
  | { readonly kind: "waiting"; readonly why: string; readonly wait: FloorCollector }
  | { readonly kind: "lifting" }
  | { readonly kind: "lost" };

export class OwnFence {
  /** Number of times that this process was fenced. */
  count = 0;
  readonly #context: CoreContext;
  readonly #link: PeerLink;
  readonly #handshakes: Handshakes;
  readonly #own: OwnHandshake;
  readonly #random: Random;
  readonly #onLifted: () => void;
  readonly #floor: VoteFloor;
  #state: FenceState = { kind: "open" };
  #startedMs: number;
  /** Whether this member has had a leader since its start. After that, reports do not raise the floor. */
  #hadLeader = false;
  #requestedMs = Number.NEGATIVE_INFINITY;
  readonly #warnFromMs: number;
  readonly #logThrottle: LogThrottle;
  #floorWarnAtMs: number = Number.POSITIVE_INFINITY;

  constructor(
    context: CoreContext,
    parts: { link: PeerLink; handshakes: Handshakes; own: OwnHandshake; random: Random },
    onLifted: () => void,
  ) {
    this.#context = context;
    this.#link = parts.link;
    this.#handshakes = parts.handshakes;
    this.#own = parts.own;
    this.#random = parts.random;
    this.#onLifted = onLifted;
    const { copy, floor, loss } = context.storage.identity.record;
    this.#floor = new VoteFloor(floor);
    this.#startedMs = context.clock.nowMs();
    this.#warnFromMs = this.#startedMs + context.options.electionMs;
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs(), warnMs);
    if (loss?.isFenced === true) this.onLost();
    else if (copy !== undefined) this.#beginWait(copy);
  }

  #enter(state: FenceState): void {
    invariant(state.kind !== "open" || this.#state.kind === "lifting", "a fence ends without a stored floor");
    if (!this.isUp) this.count += 1;
    this.#state = state;
  }

  /** Called when the record says that the data of this member is lost. */
  onLost(): void {
    this.#enter({ kind: "lost" });
  }

  get isUp(): boolean {
    return this.#state.kind !== "open";
  }

  get #record(): DiskRecord {
    return this.#context.storage.identity.record;
  }

  get current(): Fence | undefined {
    const state = this.#state;
    if (state.kind === "open") return undefined;
    if (state.kind === "lost") return lostFence;
    return copyFence(state.kind === "waiting" ? state.why : "it was replaced");
  }

  /** Called when the first entries are applied. */
  start(): void {
    this.#startedMs = this.#context.clock.nowMs();
    this.#context.node.raiseTerm(this.#floor.term);
  }

  allowsVote(term: Term, log: EntryPosition): boolean {
    return !this.isUp && term > this.#floor.term && this.allowsLog(log);
  }

  allowsLog(log: EntryPosition): boolean {
    return this.#floor.allowsLog(log, this.#context.clock.nowMs());
  }

  onLeader(): void {
    this.#hadLeader = true;
    this.#floor.onLeader();
  }

  onGone(id: MemberId): void {
    this.#floor.onGone(id);
  }

  #beginWait(why: string): void {
    const { localId, logger } = this.#context;
    this.#enter({ kind: "waiting", why, wait: new FloorCollector(localId, this.#random.u64()) });
    logger.log("warn", "this member is fenced until it is safe, because its data directory may be an older copy", {
      reason: why,
    });
  }

  /** Fences this directory as an older copy, and tells the peers. @param informed a peer that needs no new handshake. */
  #onOutdated(why: string, informed?: MemberId): void {
    this.#context.storage.identity.save({ copy: why }).catch((error: unknown) => this.#context.fail(error));
    this.#beginWait(why);
    for (const id of this.#handshakes.urls.keys()) if (id !== informed) this.#handshakes.want(id);
  }

  /** Fences this member if a later copy of its disk has run. @param known its disk according to a peer or the log. */
  onKnownDisk(known: Incarnation | undefined): void {
    if (this.isUp || !supersedes(known, this.#record.disk)) return;
    if (this.#context.options.trustCopy === true) this.#succeed(noFloor, "--trust-copy");
    else this.#onOutdated("a copy of it has run since");
  }

  /**
   * Takes a handshake of the same timeline that was written after this member's start.
   *
   * @param isFirstRun this member's disk is new, so it cannot have forgotten a vote.
   */
  onReport(handshake: Handshake, isFirst: boolean, isFirstRun: boolean): void {
    if (handshake.term > floorTermMax) return;
    const { clock, node, options } = this.#context;
    const acknowledged = handshake.receiver?.acknowledged ?? 0;
    const hasForgotten = acknowledged > Math.max(node.lastIndex, this.#record.floor?.log.index ?? 0);
    if (isFirst && !this.isUp && hasForgotten && options.trustCopy !== true) {
      const why = `member ${hexId(handshake.id)} knows that it acknowledged entry ${acknowledged}, but its log ends at ${node.lastIndex}`;
      this.#onOutdated(why, handshake.id);
    }
    const state = this.#state;
    if (state.kind === "waiting")
      state.wait.onReport(handshake, this.#handshakes.find(handshake.id)?.requestSerial ?? 0);
    if (!isFirst || this.#hadLeader || (isFirstRun && state.kind !== "waiting")) return;
    // A learner cannot be elected, so its entries would block the election that the operator has asked for.
    if (options.trustCopy === true && !handshake.voters.includes(handshake.id)) return;
    this.#floor.onReport(handshake, clock.nowMs() + reportElections * options.electionMs);
    node.raiseTerm(handshake.term);
    this.#context.schedule();
  }

  /** Takes a message that has passed the gate while the fence is up. Raft does not get it. */
  onMessage(message: Message): void {
    const { clock, node, options } = this.#context;
    if (this.#state.kind !== "waiting" || !isFromLeader(message) || message.term < node.term) return;
    const copy = this.#state.wait;
    const floor = copy.floorOf(message);
    if (floor !== undefined) return this.#succeed(floor, `leader ${hexId(message.from)} has a quorum without it`);
    if (clock.nowMs() - this.#requestedMs < options.heartbeatMs / 2) return;
    this.#requestedMs = clock.nowMs();
    this.#link.send([copy.requestFor(message)]);
  }

  /** Ends the wait of a copy if enough members have reported. */
  reconcile(): void {
    const { clock, logger, options } = this.#context;
    if (this.#state.kind !== "waiting") return this.#warnOfFloor();
    const copy = this.#state.wait;
    const own = this.#own.for();
    const absent = { closed: closedAmong(this.#handshakes.all()), excused: this.#excused(), lost: this.#lost() };
    const awaited = [...new Set([...copy.reconcile(own, absent), ...this.#awaitedByOnlyVoter(own, copy)])];
    const floor = copy.reportedFloor(own);
    if (awaited.length === 0 && floor !== undefined) {
      // The copy does not list members that have joined since it was made, so it waits for their calls.
      const isListening = isAlone(own) && clock.nowMs() - this.#startedMs < listenElections * options.electionMs;
      if (!isListening) this.#succeed(floor, "the other voters have reported their logs");
      return;
    }
    for (const id of awaited) if (copy.hasReported(id)) this.#handshakes.wantReport(id);
    if (clock.nowMs() < this.#warnFromMs || !this.#logThrottle.passes("fenced")) return;
    logger.log("warn", "this member is fenced, and waits for other members", {
      reason: this.current?.reason,
      awaited: labelsOf(this.#context, awaited),
      advice: copyWaitText(this.#context, { own: this.#own.for(), peers: this.#handshakes.all() }),
    });
  }

  /** Says why this member votes for nobody, if the member with the log that it needs cannot be elected. */
  #warnOfFloor(): void {
    const { clock, lead, logger, node, options } = this.#context;
    const isBlocked =
      lead === noMember &&
      !this.isUp &&
      !this.allowsLog({ term: node.termAt(node.lastIndex) ?? 0, index: node.lastIndex });
    if (!isBlocked) this.#floorWarnAtMs = Number.POSITIVE_INFINITY;
    else
      this.#floorWarnAtMs = Math.min(
        this.#floorWarnAtMs,
        clock.nowMs() + warnMs + reportElections * options.electionMs,
      );
    if (clock.nowMs() < this.#floorWarnAtMs) return;
    this.#floorWarnAtMs = Number.POSITIVE_INFINITY;
    logger.log(
      "warn",
      "this member lacks entries that another member has reported, and votes for no log without them",
      {
        "last-index": node.lastIndex,
        advice: belowFloorText(this.#context, { own: this.#own.for(), peers: this.#handshakes.all() }),
      },
    );
  }

  /**
   * Returns the learners and later members whose reports the copy of an only voter still needs. They may have become
   * voters after the copy was made.
   */
  #awaitedByOnlyVoter(own: Handshake, copy: FloorCollector): MemberId[] {
    const { localId, membership, storage } = this.#context;
    if (!isAlone(own)) return [];
    const unneeded = new Set([localId, ...this.#excused(), ...this.#lost()]);
    const learners = membership.list().flatMap(({ id }) => (hasPublished(storage.stateMachine, id) ? id : []));
    return [...learners, ...laterMembers(this.#context)].filter((id) => !copy.hasReported(id) && !unneeded.has(id));
  }

  /** Returns the members whose own machine has started without their data. */
  #lost(): MemberId[] {
    const peers = this.#handshakes.all();
    const otherDisks = peers.filter(
      ({ conflict }) => conflict?.isOtherDiskLost === true || conflict?.isOtherCluster === true,
    );
    const theirUrls = otherDisks.flatMap(({ handshake }) => handshake?.peerUrls ?? []);
    const isTaken = (id: MemberId): boolean => this.#handshakes.urlsOf(id).some((url) => theirUrls.includes(url));
    return peers.filter(({ id, hasStartedEmpty }) => hasStartedEmpty || isTaken(id)).map(({ id }) => id);
  }

  /**
   * Returns the connected members of etcd for which the copy no longer waits. They cannot report. If they need the copy
   * for a quorum, it votes without their reports, as a member of etcd would.
   */
  #excused(): Set<MemberId> {
    const { clock, options } = this.#context;
    const hasWaited = clock.nowMs() - this.#startedMs >= etcdWaitElections * options.electionMs;
    const etcdMembers = this.#handshakes.all().filter(({ id, runsEtcd }) => runsEtcd && this.#link.activeSince(id) > 0);
    return new Set(hasWaited && options.restored !== true ? etcdMembers.map(({ id }) => id) : []);
  }

  /** Ends the fence of a copy, which replaces its original. */
  #succeed(floor: Floor, reason: string): void {
    const { localId, node, storage } = this.#context;
    const known = [
      publishedDisk(storage.stateMachine, localId),
      ...this.#handshakes.all().map(({ handshake }) => handshake?.receiver?.disk),
    ];
    this.lift(floor, reason, {
      disk: successorOf(this.#record.disk, Math.max(node.lastIndex, floor.log.index), known),
    });
  }

  /** Lets this member take part in Raft again, above a floor that survives restarts. */
  lift(floor: Floor, reason: string, changes: Partial<DiskRecord> = {}): void {
    const { logger, node, storage } = this.#context;
    const lifting: FenceState = { kind: "lifting" };
    this.#enter(lifting);
    this.#floor.raise(floor);
    storage.identity
      .save({ copy: undefined, floor: higherFloor(this.#record.floor ?? noFloor, floor), ...changes })
      .then(() => {
        if (this.#state !== lifting) return;
        const stored = this.#record.floor ?? noFloor;
        invariant(stored.term >= floor.term, "the stored floor is below the term of the fence");
        invariant(!endsBefore(stored.log, floor.log), "the stored floor is below the log of the fence");
        this.#enter({ kind: "open" });
        if (!this.#handshakes.isRunning) return;
        node.raiseTerm(floor.term);
        logger.log("info", "this member is no longer fenced", { reason, "needed-index": floor.log.index });
        this.#onLifted();
      })
      .catch((error: unknown) => this.#context.fail(error));
  }
}
