import { encodeLeaseCheckpointRequest, KvError } from "@quorate/api";
import { type Clock, IdMap, type LeaseId } from "@quorate/base";
import type { Leases, LeaseState, ApplyResult } from "@quorate/state";
import type { MemberOptions } from "../options.ts";
import type { Waiter } from "../requests/pending-proposals.ts";

/** Default interval of the checkpoints of a lease. */
const intervalMsDefault = 5 * 60_000;
/** Maximum number of leases in one request. */
const leasesMax = 1000;
/** Maximum number of leases that one call of `withdraw` looks at. */
const searchedMax = 20_000;
/** Stands for the request of an earlier leader. Own requests count from 1. */
const inherited = 0;

/** A lease and when it ends, by the lease clock. */
export interface LeaseExpiry {
  readonly id: LeaseId;
  readonly endMs: number;
}

interface WaitingRenewal {
  readonly id: LeaseId;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The leader replicates the remaining time of long leases in checkpoints, if the feature is on. So the next leader does
 * not start them with their whole time.
 *
 * A renewal first replaces the checkpoint with 0, which means the whole time. Otherwise the next leader would end the
 * lease earlier than its client was told. Some checkpoints are invisible to this leader but known to others, and count
 * too:
 *
 * - those that it has proposed and that are not applied yet;
 * - those of earlier leaders, because members forget checkpoints at a restart. Those leaders may have had other flags, so
 *   this holds even if the feature is off here.
 *
 * So after an election, each long lease needs an entry for its first renewal. The renewals of a turn share one.
 */
export class LeaseCheckpoints {
  readonly #isOn: boolean;
  /** 0 means that no member has checkpoints. */
  readonly #intervalMs: number;
  readonly #clock: Pick<Clock, "nextTurn">;
  readonly #propose: (body: Uint8Array, waiter: Waiter<ApplyResult>) => void;
  #due: LeaseExpiry[] = [];
  /** Leases with a checkpoint that only other members may know, and the number of the request that contained it. */
  #uncertain: IdMap<LeaseId, number> = new IdMap();
  #serial = 0;
  /** The renewals of this turn that wait for an entry. */
  readonly #renewals: WaitingRenewal[] = [];
  /** The leases that `withdraw` has not looked at yet. */
  #toWithdraw: Iterator<LeaseState> | undefined;

  /** @param propose proposes a `LeaseCheckpointRequest` in the leader's term, in the order of the calls. */
  constructor(
    { leaseCheckpoints = false, leaseCheckpointMs }: Pick<MemberOptions, "leaseCheckpoints" | "leaseCheckpointMs">,
    clock: Pick<Clock, "nextTurn">,
    propose: (body: Uint8Array, waiter: Waiter<ApplyResult>) => void,
  ) {
    this.#isOn = leaseCheckpoints !== false;
    this.#intervalMs = leaseCheckpointMs ?? intervalMsDefault;
    this.#clock = clock;
    this.#propose = propose;
  }

  /** Returns when the next checkpoint of a lease is due: never for a short one. */
  nextAt(ttlMs: number, nowMs: number): number {
    return this.#isOn && this.#isLong(ttlMs) ? nowMs + this.#intervalMs : Number.POSITIVE_INFINITY;
  }

  #isLong(ttlMs: number): boolean {
    return this.#intervalMs > 0 && ttlMs > this.#intervalMs;
  }

  /** Registers a lease from the time before this member led. */
  inherit({ id, ttlSeconds }: LeaseState): void {
    if (this.#isLong(ttlSeconds * 1000)) this.#uncertain.set(id, inherited);
  }

  add(lease: LeaseExpiry): void {
    this.#due.push(lease);
  }

  /** Forgets a lease that has ended. */
  forget(id: LeaseId): void {
    this.#uncertain.delete(id);
  }

  /** Forgets all leases when the leader changes. */
  clear(): void {
    this.#due = [];
    this.#uncertain = new IdMap();
    this.#toWithdraw = undefined;
    for (const { reject } of this.#renewals.splice(0)) reject(new KvError("notPrimaryLessor"));
  }

  /** Proposes the checkpoints that are due. */
  send(nowMs: number): void {
    this.#toWithdraw = undefined;
    if (this.#due.length === 0) return;
    const checkpoints = this.#due
      .splice(0, leasesMax)
      .map(({ id, endMs }) => ({ id, remainingTtl: Math.ceil((endMs - nowMs) / 1000) }))
      // 0 would mean the full time.
      .filter(({ remainingTtl }) => remainingTtl > 0);
    if (checkpoints.length === 0) return;
    this.#serial += 1;
    const serial = this.#serial;
    for (const { id } of checkpoints) this.#uncertain.set(id, serial);
    const settle = (): void => {
      for (const { id } of checkpoints) this.#onApplied(id, serial);
    };
    // After a failure it may still be applied.
    this.#propose(encodeLeaseCheckpointRequest({ checkpoints }), { settle, fail: () => undefined });
  }

  /** Call this instead of `send` while there must be no checkpoints. Each call clears those of some leases. */
  withdraw(leases: Pick<Leases, "all">): void {
    this.#due = [];
    this.#toWithdraw ??= leases.all();
    const checkpoints = [];
    for (let i = 0; i < searchedMax && checkpoints.length < leasesMax; i++) {
      const next = this.#toWithdraw.next();
      if (next.done === true) break;
      const { id, ttlSeconds, remainingTtlSeconds } = next.value;
      if (remainingTtlSeconds > 0 || this.#isLong(ttlSeconds * 1000)) checkpoints.push({ id, remainingTtl: 0 });
    }
    if (checkpoints.length === 0) return;
    const fail = (): void => {
      this.#toWithdraw = undefined;
    };
    this.#propose(encodeLeaseCheckpointRequest({ checkpoints }), { settle: () => undefined, fail });
  }

  #onApplied(id: LeaseId, serial: number | undefined): void {
    if (this.#uncertain.get(id) === serial) this.#uncertain.delete(id);
  }

  /**
   * Waits until no member has a checkpoint of the lease.
   *
   * @param find returns the current state of the lease, or throws.
   */
  async clearCheckpoint(find: () => LeaseState): Promise<void> {
    for (;;) {
      const { id, remainingTtlSeconds } = find();
      const serial = this.#uncertain.get(id);
      if (remainingTtlSeconds === 0 && serial === undefined) return;
      await new Promise<void>((resolve, reject) => {
        if (this.#renewals.push({ id, resolve, reject }) === 1) this.#clock.nextTurn(() => this.#clearForRenewals());
      });
      this.#onApplied(id, serial);
    }
  }

  #clearForRenewals(): void {
    while (this.#renewals.length > 0) {
      const renewals = this.#renewals.splice(0, leasesMax);
      const checkpoints = renewals.map(({ id }) => ({ id, remainingTtl: 0 }));
      this.#propose(encodeLeaseCheckpointRequest({ checkpoints }), {
        settle: () => {
          for (const { resolve } of renewals) resolve();
        },
        fail: (error) => {
          for (const { reject } of renewals) reject(error);
        },
      });
    }
  }
}
