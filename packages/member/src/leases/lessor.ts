import { encodeLeaseRevokeRequest, KvError, type KvErrorCode } from "@quorate/api";
import { IdMap, type LeaseId, type Steps, type Term } from "@quorate/base";
import { SortedRuns } from "@quorate/mvcc";
import {
  anonymous,
  type LeaseListener,
  type Leases,
  type LeaseState,
  type ApplyResult,
  RequestKind,
} from "@quorate/state";
import type { MemberContext } from "../context.ts";
import { mayEtcdLead } from "./etcd-members.ts";
import { LeaseCheckpoints } from "./lease-checkpoints.ts";
import { LeaseClock } from "./lease-clock.ts";
import { PendingRevocations } from "./pending-revocations.ts";
import type { Waiter } from "../requests/pending-proposals.ts";
import type { Requests } from "../requests/requests.ts";

/** Leases that end within the same interval of this length are checked together. */
const bucketMs = 100;
/** Maximum of simultaneous revocations. More would delay the requests of clients. */
const revokesMax = 16;
/** If more leases end at the same time, the others have to wait, so that clients do not. etcd revokes 1,000. */
const revokesPerSecondMax = 1500;
/** A failed revocation is repeated after this time. */
const retryMs = 1000;
const leasesPerTurn = 1000;
/** The list of all leases is built in parts of this size. */
const idsPerPart = 1000;
/** After this number of missed heartbeats, the process counts as stopped in between. */
const stallHeartbeats = 3;

type LessorRequests = Pick<Requests, "confirmLeader" | "propose" | "proposeExpiry" | "whenLinearizable">;

/** The end of a lease. All times are those of the lease clock. */
interface Deadline {
  readonly id: LeaseId;
  readonly ttlMs: number;
  endMs: number;
  checkpointMs: number;
  /** The number of its bucket. */
  bucket: number;
  /** While the lease is being revoked: the callers that try to renew it. */
  revoking: ((error: KvError) => void)[] | undefined;
}

/**
 * Revokes leases whose time is over, and renews the others. Only the leader does this, with its lease clock.
 *
 * ```
 *  follower ── its first entry as leader is applied ──► primary: each lease gets its full time plus an election timeout
 *     ▲                                                    │
 *     └────────────── another member is leader ◄───────────┘
 * ```
 *
 * So a lease can last longer than granted, but never shorter. A revocation is only valid in the leader's own term, so a
 * deposed leader cannot revoke leases.
 *
 * Deadlines are in buckets by their end. A renewal changes the deadline but not its bucket. When the time of a bucket
 * has come, the lessor moves renewed leases to later buckets.
 */
export class Lessor implements LeaseListener {
  readonly #context: MemberContext;
  readonly #requests: LessorRequests;
  readonly #time: LeaseClock;
  /** The term in which this member is the leader, or 0 if it is not. */
  #term: Term = 0;
  #leases: Leases | undefined;
  #deadlines: IdMap<LeaseId, Deadline> = new IdMap();
  #buckets: IdMap<number, IdMap<LeaseId, Deadline>> = new IdMap();
  #nextBucket = 0;
  #promotedMs = 0;
  /** The rest of each past bucket. These leases have ended or were renewed. */
  #passed: Iterator<Deadline>[] = [];
  #isCheckScheduled = false;
  #revokes = 0;
  /** Leases with running revocations. */
  readonly #revoking: Set<Deadline> = new Set();
  /** Revocations that may start before the next heartbeat. */
  #revokesLeft = 0;
  readonly #checkpoints: LeaseCheckpoints;
  readonly #revocations: PendingRevocations;
  /** Counters of expired leases and of renewals. */
  expired = 0;
  renewed = 0;

  constructor(context: MemberContext, requests: LessorRequests) {
    this.#context = context;
    this.#requests = requests;
    this.#time = new LeaseClock(context.clock, stallHeartbeats * context.options.heartbeatMs);
    this.#revocations = new PendingRevocations(context.node);
    this.#checkpoints = new LeaseCheckpoints(context.options, context.clock, (body, waiter) =>
      requests.propose(RequestKind.leaseCheckpoint, body, waiter, anonymous, this.#term),
    );
  }

  /** The number of leases whose end is scheduled. For tests. */
  get scheduled(): number {
    let count = 0;
    for (const bucket of this.#buckets.values()) count += bucket.size;
    return count;
  }

  get isPrimary(): boolean {
    return this.#term > 0;
  }

  /**
   * Called when this member is leader in `term` and has applied all entries of earlier terms. Later calls in the same
   * term have no effect. Otherwise the lessor would forget running revocations, and renew leases that are about to end.
   */
  promote(term: Term): void {
    if (term === this.#term) return;
    this.demote();
    this.#time.tick();
    this.#term = term;
    this.#promotedMs = this.#time.nowMs;
    this.#nextBucket = Math.floor(this.#promotedMs / bucketMs);
    this.#leases = this.#context.storage.stateMachine.leases;
    this.#leases.listener = this;
    this.#scheduleAll(term, this.#leases.all());
  }

  /** Schedules all leases, in several turns. A lease that is not scheduled yet cannot end. */
  #scheduleAll(term: Term, leases: Iterator<LeaseState>): void {
    if (term !== this.#term) return;
    for (let i = 0; i < leasesPerTurn; i++) {
      const next = leases.next();
      if (next.done === true) return;
      this.#deadlineOf(next.value);
    }
    this.#context.clock.nextTurn(() => this.#scheduleAll(term, leases));
  }

  /** Called when this member is no longer the leader. */
  demote(): void {
    if (this.#leases !== undefined) this.#leases.listener = undefined;
    this.#leases = undefined;
    this.#term = 0;
    this.#deadlines = new IdMap();
    this.#buckets = new IdMap();
    this.#passed = [];
    this.#checkpoints.clear();
    this.#revokes = 0;
    const running = [...this.#revoking];
    this.#revoking.clear();
    this.#failAll(
      running.flatMap(({ revoking }) => revoking ?? []),
      "notPrimaryLessor",
    );
  }

  // Applied entries

  onGranted(lease: LeaseState): void {
    this.#schedule(lease, this.#time.nowMs + lease.ttlSeconds * 1000);
  }

  onRemoved(id: LeaseId): void {
    const deadline = this.#deadlines.get(id);
    this.#deadlines.delete(id);
    this.#checkpoints.forget(id);
    if (deadline === undefined) return;
    this.#takeFromBucket(deadline);
    this.#revoking.delete(deadline);
    this.#failAll(deadline.revoking ?? [], "leaseNotFound");
  }

  /** Returns the deadline of a lease. Creates it if the lease has none since this member became leader. */
  #deadlineOf(lease: LeaseState): Deadline {
    const known = this.#deadlines.get(lease.id);
    if (known !== undefined) return known;
    this.#checkpoints.inherit(lease);
    // A leader of etcd with the same flags has promised the minimum in its renewals.
    const fullSeconds = Math.max(lease.ttlSeconds, this.#context.storage.stateMachine.leases.ttlSecondsMin);
    const seconds = lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : fullSeconds;
    return this.#schedule(lease, this.#promotedMs + this.#context.options.electionMs + seconds * 1000);
  }

  #schedule({ id, ttlSeconds }: LeaseState, endMs: number): Deadline {
    const deadline: Deadline = {
      id,
      ttlMs: ttlSeconds * 1000,
      endMs,
      checkpointMs: this.#checkpoints.nextAt(ttlSeconds * 1000, this.#time.nowMs),
      bucket: 0,
      revoking: undefined,
    };
    this.#deadlines.set(id, deadline);
    this.#putIntoBucket(deadline, Math.min(endMs, deadline.checkpointMs));
    return deadline;
  }

  #putIntoBucket(deadline: Deadline, atMs: number): void {
    const at = Math.max(this.#nextBucket, Math.floor(atMs / bucketMs));
    deadline.bucket = at;
    let bucket = this.#buckets.get(at);
    if (bucket === undefined) {
      bucket = new IdMap();
      this.#buckets.set(at, bucket);
    }
    bucket.set(deadline.id, deadline);
  }

  /** A lease can end long before its time. Its bucket must not keep it until then. */
  #takeFromBucket(deadline: Deadline): void {
    const bucket = this.#buckets.get(deadline.bucket);
    if (bucket?.delete(deadline.id) === true && bucket.size === 0) this.#buckets.delete(deadline.bucket);
  }

  // Time

  /** Call this at each heartbeat, on all members. */
  tick(): void {
    this.#time.tick();
    if (this.#term === 0) return;
    const endBucket = Math.floor(this.#time.nowMs / bucketMs);
    for (; this.#nextBucket < endBucket; this.#nextBucket++) {
      const bucket = this.#buckets.get(this.#nextBucket);
      if (bucket === undefined) continue;
      this.#buckets.delete(this.#nextBucket);
      this.#passed.push(bucket.values());
    }
    this.#revokesLeft = Math.ceil((revokesPerSecondMax * this.#context.options.heartbeatMs) / 1000);
    this.#checkPassed();
    const { options, storage } = this.#context;
    if (options.leaseCheckpoints === "without-etcd" && mayEtcdLead(this.#context))
      this.#checkpoints.withdraw(storage.stateMachine.leases);
    else this.#checkpoints.send(this.#time.nowMs);
  }

  /** Revokes ended leases, up to the limit, and moves renewed ones to later buckets. */
  #checkPassed(): void {
    for (let i = 0; this.#canRevoke && i < leasesPerTurn; i++) {
      // Round robin, so that a lock does not wait for thousands of leases that have ended together.
      const bucket = this.#passed.shift();
      if (bucket === undefined) return;
      const next = bucket.next();
      if (next.done === true) continue;
      this.#passed.push(bucket);
      this.#checkDeadline(next.value);
    }
    if (this.#canRevoke) this.#checkPassedLater();
  }

  get #canRevoke(): boolean {
    return this.#revokes < revokesMax && this.#revokesLeft > 0;
  }

  #checkPassedLater(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.#context.clock.nextTurn(() => {
      this.#isCheckScheduled = false;
      if (this.#term > 0) this.#checkPassed();
    });
  }

  #checkDeadline(deadline: Deadline): void {
    if (this.#deadlines.get(deadline.id) !== deadline || deadline.revoking !== undefined) return;
    const nowMs = this.#time.nowMs;
    if (deadline.endMs <= nowMs) {
      this.#revokesLeft -= 1;
      this.#revoke(deadline);
      return;
    }
    if (deadline.checkpointMs <= nowMs) {
      this.#checkpoints.add(deadline);
      deadline.checkpointMs = this.#checkpoints.nextAt(deadline.ttlMs, nowMs);
    }
    this.#putIntoBucket(deadline, Math.min(deadline.endMs, deadline.checkpointMs));
  }

  /** @param waiting the callers that try to renew the lease. The revocation can fail before this method returns. */
  #revoke(deadline: Deadline, waiting: ((error: KvError) => void)[] = []): void {
    const term = this.#term;
    deadline.revoking = waiting;
    this.#revoking.add(deadline);
    this.#revokes += 1;
    const done = (isRevoked: boolean): void => {
      if (term !== this.#term) return;
      this.#revokes -= 1;
      if (isRevoked) this.expired += 1;
      else this.#revokeLater(deadline);
      this.#checkPassedLater();
    };
    const waiter: Waiter<ApplyResult> = {
      settle: (outcome) => done(outcome.kind !== "refused" || outcome.code === "leaseNotFound"),
      fail: () => done(false),
    };
    const body = encodeLeaseRevokeRequest({ id: deadline.id });
    this.#requests.proposeExpiry(body, waiter, term);
  }

  /** Repeats a failed revocation later. It may still be applied, so the lease cannot be renewed any more. */
  #revokeLater(deadline: Deadline): void {
    const waiting = deadline.revoking ?? [];
    deadline.revoking = undefined;
    this.#revoking.delete(deadline);
    this.#putIntoBucket(deadline, this.#time.nowMs + retryMs);
    this.#failAll(waiting, "notPrimaryLessor");
  }

  /** Refuses renewals of a lease that ends. Thousands of streams can renew the same lease. */
  #failAll(waiting: readonly ((error: KvError) => void)[], code: KvErrorCode): void {
    for (const fail of waiting) this.#context.scheduler.waiters.start(() => fail(new KvError(code)));
  }

  // Requests

  /**
   * Renews a lease, so that its full time starts again.
   *
   * @returns the time in seconds. Rejects with `leaseNotFound`, or with `notPrimaryLessor` if this member may not be
   *   the leader.
   */
  async renew(id: LeaseId): Promise<number> {
    await this.#whenCurrent(id, () => this.#postpone(id));
    this.#deadlineOf(this.#leaseOf(id));
    await this.#checkpoints.clearCheckpoint(() => this.#leaseOf(id));
    // Meanwhile, the lease may have ended, or another member may have become leader.
    const lease = this.#leaseOf(id);
    const deadline = this.#deadlineOf(lease);
    if (deadline.revoking !== undefined || deadline.endMs <= this.#time.nowMs) return await this.#whenRevoked(deadline);
    deadline.endMs = this.#time.nowMs + deadline.ttlMs;
    this.renewed += 1;
    return lease.ttlSeconds;
  }

  #leaseOf(id: LeaseId): LeaseState {
    const lease = this.#leases?.get(id);
    if (lease === undefined) throw new KvError(this.isPrimary ? "leaseNotFound" : "notPrimaryLessor");
    return lease;
  }

  #whenRevoked(deadline: Deadline): Promise<never> {
    return new Promise((_resolve, reject) => {
      if (deadline.revoking === undefined) this.#revoke(deadline, [reject]);
      else deadline.revoking.push(reject);
    });
  }

  /** A wait must not end a lease whose renewal has arrived in time. */
  #postpone(id: LeaseId): void {
    const deadline = this.#deadlines.get(id);
    const { nowMs } = this.#time;
    if (deadline !== undefined && deadline.endMs > nowMs) {
      deadline.endMs = Math.max(deadline.endMs, nowMs + deadline.ttlMs);
    }
  }

  /**
   * Waits until this member may answer a request about a lease that arrives now: it still leads, and has applied each
   * committed grant or revocation of this lease. Other leases do not wait for the disk.
   *
   * A majority must confirm the leader after the request has arrived. Suppose that m1 relies on an earlier confirmation,
   * and has not heard that m2 leads by now. It would renew a lease that m2 has revoked. Or m2 would end the lease too
   * early, because a renewal is not in the log. The price is a round trip, which all waiting requests and reads share.
   */
  async #whenCurrent(id: LeaseId, beforeWait?: () => void): Promise<void> {
    if (!this.isPrimary) throw new KvError("notPrimaryLessor");
    beforeWait?.();
    try {
      await this.#requests.confirmLeader();
    } catch (cause) {
      throw new KvError("notPrimaryLessor", { cause });
    }
    if (!this.isPrimary) throw new KvError("notPrimaryLessor");
    if (this.#leases?.has(id) === true && !this.#revocations.has(id)) return;
    beforeWait?.();
    await this.#requests.whenLinearizable();
  }

  /**
   * Returns the remaining and the granted time of a lease.
   *
   * Rejects with `leaseNotFound`, or with `notPrimaryLessor` if another member is the leader.
   */
  async timeToLive(id: LeaseId): Promise<{ readonly ttlSeconds: number; readonly grantedTtlSeconds: number }> {
    await this.#whenCurrent(id);
    const lease = this.#leaseOf(id);
    const leftMs = this.#deadlineOf(lease).endMs - this.#time.nowMs;
    return { ttlSeconds: Math.trunc(leftMs / 1000), grantedTtlSeconds: lease.ttlSeconds };
  }

  /** Returns the IDs of all leases. On the leader, they are sorted by their end. */
  *list(): Steps<LeaseId[]> {
    const term = this.#term;
    const current = this.#context.storage.stateMachine.leases;
    const leases: LeaseState[] = [];
    const ends: number[] = [];
    const order = new SortedRuns((a, b) => (ends[a] as number) - (ends[b] as number));
    for (const lease of current.all()) {
      leases.push(lease);
      // Between two parts, another member may have become leader.
      const isKnown = term > 0 && term === this.#term && this.#leases?.has(lease.id) === true;
      ends.push(isKnown ? this.#deadlineOf(lease).endMs : 0);
      if (order.add()) yield;
    }
    const ids: LeaseId[] = [];
    for (let merged = 1, next = order.next(); next >= 0; merged++, next = order.next()) {
      const lease = leases[next] as LeaseState;
      // The lease may have ended meanwhile, and another one may have its ID.
      if (current.get(lease.id) === lease) ids.push(lease.id);
      if (merged % idsPerPart === 0) yield;
    }
    return ids;
  }
}
