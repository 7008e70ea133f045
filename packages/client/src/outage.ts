import { type ClusterStatusResponse, type Explained, explainQuorum } from "@quorate/api";

/** An answer is used for this time. Then the members are asked again. */
const freshMs = 2000;
/** Timeout of the question. A member needs two seconds if others are paused. */
export const outageTimeoutMs = 3000;

/**
 * Finds out why members close new connections. A member that has started without a quorum does so, and tells the reason
 * only in its status. Calls never wait for this: they use the answer if it arrives before their deadline.
 */
export class Outage {
  readonly #readStatus: () => Promise<ClusterStatusResponse>;
  readonly #nowMs: () => number;
  #isAsking = false;
  #answeredAtMs: number = Number.NEGATIVE_INFINITY;
  #found: Explained | undefined;

  constructor(readStatus: () => Promise<ClusterStatusResponse>, nowMs: () => number) {
    this.#readStatus = readStatus;
    this.#nowMs = nowMs;
  }

  /** Returns the missing members if they are known. Otherwise asks for them in the background. */
  explain(endpoint: string): Explained | undefined {
    if (this.#nowMs() - this.#answeredAtMs < freshMs) return this.#found;
    if (this.#isAsking) return undefined;
    this.#isAsking = true;
    const finish = (status?: ClusterStatusResponse): void => {
      this.#isAsking = false;
      this.#answeredAtMs = this.#nowMs();
      this.#found = status?.header && explainQuorum(status.members, status.header.memberId, [endpoint]);
    };
    this.#readStatus().then(finish, () => finish());
    return undefined;
  }
}
