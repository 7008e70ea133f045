import { hexId, type MemberId, noMember, type Random, type Term } from "@quorate/base";
import type { Message } from "@quorate/raft";
import type { CoreContext } from "../core-context.ts";
import type { DiskRecord, Floor, Position } from "../data-dir/identity-file.ts";
import type { PeerLink } from "../options.ts";
import { belowFloorText, copyWaitText, labelsOf } from "./advice.ts";
import type { Card } from "./card.ts";
import { CopyWait } from "./copy-wait.ts";
import { isFromLeader } from "./gate.ts";
import type { Handshakes } from "./handshakes.ts";
import { hasPublished, type OwnCard } from "./own-card.ts";
import { higherFloor, noFloor, VoteFloor } from "./vote-floor.ts";

/** The end of a reported log counts for this number of election timeouts. */
const reportElections = 5;
/** A copy gives reachable members of etcd this number of election timeouts to elect a leader without it. */
const foreignElections = 3;
/** A copy first warns after one election timeout, and then at this interval. */
const warnMs = 10_000;

/** Keeps this member from voting and acknowledging while its own disk is in doubt. */
export class OwnFence {
  /** Number of times that this process was fenced. */
  count = 0;
  readonly #context: CoreContext;
  readonly #link: PeerLink;
  readonly #handshakes: Handshakes;
  readonly #own: OwnCard;
  readonly #random: Random;
  readonly #onLifted: () => void;
  readonly #floor: VoteFloor;
  readonly #startedMs: number;
  #copy: CopyWait | undefined;
  /** The end of the fence is being written to the disk. */
  #isLifting = false;
  /** Whether this member has had a leader since its start. After that, reports do not raise the floor. */
  #hadLeader = false;
  #wasFenced = false;
  #requestedMs = Number.NEGATIVE_INFINITY;
  #warnAtMs: number;
  #floorWarnAtMs: number = Number.POSITIVE_INFINITY;

  constructor(
    context: CoreContext,
    parts: { link: PeerLink; handshakes: Handshakes; own: OwnCard; random: Random },
    onLifted: () => void,
  ) {
    this.#context = context;
    this.#link = parts.link;
    this.#handshakes = parts.handshakes;
    this.#own = parts.own;
    this.#random = parts.random;
    this.#onLifted = onLifted;
    const { copy, floor } = context.storage.identity.record;
    this.#floor = new VoteFloor(floor);
    this.#startedMs = context.clock.nowMs();
    this.#warnAtMs = this.#startedMs + context.options.electionMs;
    if (copy !== undefined) this.#beginWait(copy);
  }

  get isUp(): boolean {
    return this.#copy !== undefined || this.#isLifting || this.#record.loss?.isFenced === true;
  }

  get #record(): DiskRecord {
    return this.#context.storage.identity.record;
  }

  get reason(): string | undefined {
    if (!this.isUp) return undefined;
    if (this.#record.loss?.isFenced === true) return "its data is lost: the cluster knows another disk for it";
    return `its data directory may be an older copy, because ${this.#record.copy ?? "it was replaced"}`;
  }

  /** Called when the first entries are applied. */
  start(): void {
    this.#context.node.raiseTerm(this.#floor.term);
  }

  allowsVote(term: Term, log: Position): boolean {
    return !this.isUp && term > this.#floor.term && this.allowsLog(log);
  }

  allowsLog(log: Position): boolean {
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
    this.#copy = new CopyWait(localId, this.#random.u64());
    logger.log("warn", "this member is fenced until it is safe, because its data directory may be an older copy", {
      reason: why,
    });
  }

  /**
   * Takes a card of the same history that was written after this member's start.
   *
   * @param wasBlank this member's log had no entry of a leader at its start.
   */
  onReport(card: Card, isFirst: boolean, wasBlank: boolean): void {
    const { clock, node, options, storage } = this.#context;
    const acknowledged = card.about?.acknowledged ?? 0;
    if (isFirst && !this.isUp && acknowledged > Math.max(node.lastIndex, this.#record.floor?.log.index ?? 0)) {
      const copy = `member ${hexId(card.id)} knows that it acknowledged entry ${acknowledged}, but its log ends at ${node.lastIndex}`;
      storage.identity.save({ copy }).catch((error: unknown) => this.#context.fail(error));
      this.#beginWait(copy);
      for (const id of this.#handshakes.urls.keys()) if (id !== card.id) this.#handshakes.want(id);
    }
    this.#copy?.onReport(card);
    if (!isFirst || this.#hadLeader || (wasBlank && this.#copy === undefined)) return;
    // A learner cannot be elected, so its entries would block the election that the operator has asked for.
    if (options.trustCopy === true && !card.voters.includes(card.id)) return;
    this.#floor.onReport(card, clock.nowMs() + reportElections * options.electionMs);
    node.raiseTerm(card.term);
    this.#context.schedule();
  }

  /** Takes a message that has passed the gate while the fence is up. Raft does not get it. */
  onMessage(message: Message): void {
    const { clock, node, options } = this.#context;
    const copy = this.#copy;
    if (copy === undefined || !isFromLeader(message) || message.term < node.term) return;
    const floor = copy.floorOf(message);
    if (floor !== undefined) return this.lift(floor, `leader ${hexId(message.from)} has a quorum without it`);
    if (clock.nowMs() - this.#requestedMs < options.heartbeatMs / 2) return;
    this.#requestedMs = clock.nowMs();
    this.#link.send([copy.requestFor(message)]);
  }

  /** Ends the wait of a copy if enough members have reported. */
  review(): void {
    const { clock, logger } = this.#context;
    if (this.isUp && !this.#wasFenced) this.count += 1;
    this.#wasFenced = this.isUp;
    const copy = this.#copy;
    if (copy === undefined) return this.#warnOfFloor();
    const own = this.#own.for();
    const awaited = [...copy.awaited(own, this.#excused()), ...this.#awaitedLearners(own, copy)];
    const floor = copy.reportedFloor(own);
    if (awaited.length === 0 && floor !== undefined) {
      return this.lift(floor, "the other voters have reported their logs");
    }
    if (clock.nowMs() < this.#warnAtMs) return;
    this.#warnAtMs = clock.nowMs() + warnMs;
    logger.log("warn", "this member is fenced, and waits for other members", {
      reason: this.reason,
      awaited: labelsOf(this.#context, awaited),
      advice: copyWaitText(),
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
        advice: belowFloorText(),
      },
    );
  }

  /** The learners of a single voter may have become voters after the copy was made. */
  #awaitedLearners({ voters }: Card, copy: CopyWait): MemberId[] {
    const { localId, membership, storage } = this.#context;
    if (voters.length !== 1 || voters[0] !== localId) return [];
    const excused = this.#excused();
    const others = membership.list().map(({ id }) => id);
    return others.filter(
      (id) => id !== localId && hasPublished(storage.machine, id) && !copy.hasReported(id) && !excused.has(id),
    );
  }

  /** Members of etcd cannot report. If they need this copy for a quorum, it votes as one of them would. */
  #excused(): Set<MemberId> {
    const { clock, options } = this.#context;
    const hasWaited = clock.nowMs() - this.#startedMs >= foreignElections * options.electionMs;
    const foreign = this.#handshakes.all().filter(({ id, isForeign }) => isForeign && this.#link.activeSince(id) > 0);
    return new Set(hasWaited && options.restored !== true ? foreign.map(({ id }) => id) : []);
  }

  /** Lets this member take part in Raft again, above a floor that survives restarts. */
  lift(floor: Floor, reason: string, changes: Partial<DiskRecord> = {}): void {
    const { logger, node, storage } = this.#context;
    this.#copy = undefined;
    this.#isLifting = true;
    this.#floor.raise(floor);
    storage.identity
      .save({ copy: undefined, floor: higherFloor(this.#record.floor ?? noFloor, floor), ...changes })
      .then(() => {
        this.#isLifting = false;
        if (!this.#handshakes.isRunning) return;
        node.raiseTerm(floor.term);
        logger.log("info", "this member is no longer fenced", { reason, "needed-index": floor.log.index });
        this.#onLifted();
      })
      .catch((error: unknown) => this.#context.fail(error));
  }
}
