import { KvError } from "@quorate/api";
import type { MemberContext } from "../context.ts";
import type { Requests } from "../requests/requests.ts";

/**
 * Lets a leader renew leases only shortly after a majority has confirmed it.
 *
 * A renewal is not in the log, so the next leader does not know it. That leader starts after the last confirmation was
 * requested, and adds an election timeout to each lease. This covers all renewals within an election timeout of the
 * request. Only half of that time is used, because clocks drift.
 *
 * Raft's quorum check is no such bound. A leadership transfer postpones it, and also elects the next leader at once.
 */
export class LeadConfirmation {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "confirmLeader">;
  /** By `Clock.nowMs`. */
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #resets = 0;
  readonly #waiting: ((error: KvError | undefined) => void)[] = [];

  constructor(context: MemberContext, requests: Pick<Requests, "confirmLeader">) {
    this.#context = context;
    this.#requests = requests;
  }

  /** Tells whether a renewal that has arrived at this time may be acknowledged. */
  covers(arrivedMs: number): boolean {
    return arrivedMs < this.#validUntilMs;
  }

  /** Discards the last confirmation and the running one. The clock of a suspended machine does not show their age. */
  reset(): void {
    this.#validUntilMs = Number.NEGATIVE_INFINITY;
    this.#resets += 1;
  }

  /** Waits for the running confirmation, or for a new one. Rejects with `notPrimaryLessor`. */
  async next(): Promise<void> {
    const error = await new Promise<KvError | undefined>((resolve) => {
      if (this.#waiting.push(resolve) === 1) this.#ask().catch((cause: unknown) => this.#context.fail(cause));
    });
    if (error !== undefined) throw error;
  }

  async #ask(): Promise<void> {
    const { clock, options, scheduler } = this.#context;
    const untilMs = clock.nowMs() + options.electionMs / 2;
    const resets = this.#resets;
    let error: KvError | undefined;
    try {
      await this.#requests.confirmLeader();
      if (resets === this.#resets) this.#validUntilMs = untilMs;
    } catch (cause) {
      error = new KvError("notPrimaryLessor", { cause });
    }
    for (const resume of this.#waiting.splice(0)) scheduler.waiters.start(() => resume(error));
  }
}
