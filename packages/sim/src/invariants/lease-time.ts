import type { LeaseId, MemberId, Term } from "@quorate/base";
import { check } from "./violation.ts";
import type { World } from "../world.ts";

/** A faulty clock runs up to this share faster than real time. */
const fastClock = 0.2;
/** Clocks with less drift than this count as correct. */
const slowDriftPpm = 1000;
/** Tolerance for clocks that count whole microseconds. */
const slackUs = 1000;
/**
 * A new leader extends all leases by an election timeout, because the old one may renew leases until it steps down.
 * Drifting clocks need some more time.
 */
const marginElections = 1.5;
/** After a pause of its process, a leader counts up to this many heartbeat intervals as lease time. */
const pauseHeartbeats = 3;

/** A successful response to a grant or a renewal. */
interface Answer {
  /** Time at which the client sent the request. */
  readonly askedUs: number;
  readonly ttlSeconds: number;
  /** Term of the leader that sent the response. Undefined when the member may have asked another one. */
  readonly term?: Term | undefined;
}

/** A committed revocation that no client requested. */
export interface Expiry {
  readonly id: LeaseId;
  /** Term of the log entry. */
  readonly term: Term;
  /** The lower 16 bits of the ID of the member that proposed the revocation. */
  readonly origin: number;
}

/**
 * I16: a lease does not end before its time.
 *
 * The time starts when the client sends its last successful request. Pauses of the leader's process do not count,
 * because it cannot renew leases then. Only the leader of the entry's term may end a lease, and nobody can renew a
 * lease that has ended.
 *
 * The newest leader must know the remaining time, no matter which member responded. So must the next leader, which may
 * take over at any moment and starts from the last committed checkpoint.
 */
export class LeaseTime {
  readonly #world: World;
  readonly #answers: Map<LeaseId, Answer> = new Map();
  readonly #endedUs: Map<LeaseId, number> = new Map();
  /** Remaining seconds at the last checkpoint, for leases that had less than their full time. */
  readonly #checkpoints: Map<LeaseId, number> = new Map();
  /** For each term the time of its first committed entry. */
  readonly #terms: { readonly term: Term; readonly fromUs: number }[] = [];
  /** Leases that were renewed or had a checkpoint since the last event. */
  readonly #changed: Set<LeaseId> = new Set();

  constructor(world: World) {
    this.#world = world;
  }

  /** A grant or a renewal succeeded. */
  onAnswer(id: LeaseId, answer: Answer): void {
    const endedUs = this.#endedUs.get(id) ?? Number.POSITIVE_INFINITY;
    const { askedUs } = answer;
    check(
      askedUs <= endedUs,
      "I16",
      () => `lease ${id} is renewed ${askedUs - endedUs} µs after its end was committed`,
    );
    this.#checkTerm(id, answer);
    if (askedUs >= (this.#answers.get(id)?.askedUs ?? 0)) this.#answers.set(id, answer);
    this.#changed.add(id);
  }

  /** @param isFound a renewal or a request for the TTL has found the lease after its revocation was acknowledged. */
  checkRevoked(id: LeaseId, isFound: boolean): void {
    check(!isFound, "I16", () => `lease ${id} is found after its revocation was acknowledged`);
  }

  #checkTerm(id: LeaseId, { askedUs, term }: Answer): void {
    if (term === undefined) return;
    const sinceUs = askedUs - marginElections * this.#world.plan.electionMs * 1000;
    const newer = this.#terms.find((other) => other.term > term && other.fromUs < sinceUs);
    check(
      newer === undefined,
      "I16",
      () => `the leader of term ${term} renews lease ${id} long after term ${newer?.term} began`,
    );
  }

  /** An entry of this term was committed. */
  onCommitted(term: Term): void {
    if (term > (this.#terms.at(-1)?.term ?? 0)) this.#terms.push({ term, fromUs: this.#world.scheduler.nowUs });
  }

  onCheckpoint(id: LeaseId, seconds: number): void {
    if (seconds === 0) this.#checkpoints.delete(id);
    else this.#checkpoints.set(id, seconds);
    this.#changed.add(id);
  }

  /**
   * Checks what the current and the next leader know about changed leases. Runs when the model contains all committed
   * entries.
   */
  checkSuccession(): void {
    if (this.#changed.size === 0) return;
    // A question would run the code of a paused leader, and advance its lease clock. So it is asked after the pause.
    const isPaused = (this.#world.leader()?.process?.resumeUs ?? 0) > this.#world.scheduler.nowUs;
    for (const id of this.#changed) {
      const answer = this.#answers.get(id);
      if (answer === undefined) continue;
      const leftUs = this.#leftUs(answer);
      if (leftUs <= 0) continue;
      if (!isPaused) this.#askLeader(id, answer);
      const shortUs = leftUs - (this.#checkpoints.get(id) ?? Number.POSITIVE_INFINITY) * 1_000_000;
      check(shortUs <= 0, "I16", () => `the next leader takes lease ${id} for ${shortUs} µs older than it is`);
    }
    if (!isPaused) this.#changed.clear();
  }

  /** Compares the remaining time on the newest leader, in whole seconds, with what the client was told. */
  #askLeader(id: LeaseId, answer: Answer): void {
    const member = this.#world.leader()?.member;
    if (member?.lessor.isPrimary !== true || !member.stateMachine.leases.has(id)) return;
    // A deposed leader does not know the renewals of its successor.
    const { role, term } = member.raftStatus();
    if (role !== "leader" || term < (this.#terms.at(-1)?.term ?? 0)) return;
    member.lessor.timeToLive(id).then(
      ({ ttlSeconds }) =>
        this.#world.guard(() => {
          // The response may arrive after the next event.
          const shortUs = this.#leftUs(answer) - (ttlSeconds + 1) * 1_000_000;
          check(shortUs <= 0, "I16", () => `the leader takes lease ${id} for ${shortUs} µs older than it is`);
        }),
      () => undefined,
    );
  }

  onExpired({ id, term, origin }: Expiry): void {
    const { scheduler, checks } = this.#world;
    if (!this.#endedUs.has(id)) this.#endedUs.set(id, scheduler.nowUs);
    const leader = checks.elections.leaderOf(term);
    check(
      leader !== undefined && Number(BigInt.asUintN(16, leader)) === origin,
      "I16",
      () => `the end of lease ${id} is an entry of term ${term}, and another member than its leader has proposed it`,
    );
    const answer = this.#answers.get(id);
    if (answer === undefined) return;
    const earlyUs = answer.ttlSeconds * this.#secondUs - slackUs - this.#servedUs(leader, term, answer.askedUs);
    check(earlyUs <= 0, "I16", () => `lease ${id} of ${answer.ttlSeconds} s ends ${earlyUs} µs too early`);
  }

  /** Returns the remaining time that the client can rely on. */
  #leftUs({ askedUs, ttlSeconds }: Answer): number {
    return askedUs + ttlSeconds * this.#secondUs - slackUs - this.#world.scheduler.nowUs;
  }

  /** The shortest real time that a second of a member's clock can take. */
  get #secondUs(): number {
    const { driftPpm, faults } = this.#world.plan;
    const isWrong = driftPpm > slowDriftPpm || faults.includes("drift");
    return 1_000_000 * (1 - (isWrong ? fastClock : driftPpm / 1_000_000));
  }

  /** Returns the time since `fromUs`, without the pauses of the leader's process in its own term. */
  #servedUs(leader: MemberId, term: Term, fromUs: number): number {
    const { scheduler, checks, nodes, plan } = this.#world;
    const process = nodes.find((node) => checks.idOf(node) === leader)?.process;
    const termUs = this.#terms.find((one) => one.term === term)?.fromUs ?? scheduler.nowUs;
    const graceUs = (pauseHeartbeats * plan.heartbeatMs * 1000) / (1 - fastClock);
    const pausedUs = process?.pausedUs(Math.max(fromUs, termUs), scheduler.nowUs, graceUs) ?? 0;
    return scheduler.nowUs - fromUs - pausedUs;
  }
}
