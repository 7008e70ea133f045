import type { LogIndex } from "@quorate/base";
import type { CoreContext } from "../../core-context.ts";

/** The time between renewals. It is short while a voter is missing, because only a bare quorum may then have an entry. */
const intervalMs = { withoutVoter: 1000, withAll: 60_000 } as const;

/**
 * Replaces the identity file while the log grows. A copy that is written into the original files changes no file identity. It
 * is noticed only if the identity file was replaced after the copy was made. A graceful shutdown replaces it too;
 * this class covers a process that is killed.
 */
export class IdentityRenewal {
  readonly #context: CoreContext;
  #index: LogIndex;
  #renewedMs: number;
  /** The number of disconnected voters at the last review. It starts at infinity, so that a start counts as no loss. */
  #missing: number = Number.POSITIVE_INFINITY;

  constructor(context: CoreContext) {
    this.#context = context;
    this.#index = context.node.lastIndex;
    this.#renewedMs = context.clock.nowMs();
  }

  reconcile(): void {
    const { clock, link, localId, membership, node, storage } = this.#context;
    const missing = membership
      .list()
      .filter(({ id, isLearner }) => id !== localId && !isLearner && link.activeSince(id) === 0).length;
    const hasLostVoter = missing > this.#missing;
    this.#missing = missing;
    const isDue = clock.nowMs() - this.#renewedMs >= (missing > 0 ? intervalMs.withoutVoter : intervalMs.withAll);
    if (!hasLostVoter && !(isDue && node.lastIndex !== this.#index)) return;
    this.#index = node.lastIndex;
    this.#renewedMs = clock.nowMs();
    storage.identity.renew();
  }
}
