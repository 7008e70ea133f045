import { type ClusterStatusResponse, type Explained, explainQuorum, memberText } from "@quorate/api";

/** An answer is used for this time. Then the members are asked again. */
const freshMs = 2000;
/** Timeout of the question. A member needs two seconds if others are paused. */
export const outageTimeoutMs = 3000;

function explainOutage(
  { header, members, quorumDoubt, hasQuorum, choice }: ClusterStatusResponse,
  endpoint: string,
): Explained | undefined {
  const stalled = members.find(({ id, state }) => id === header?.memberId && state === "stalled");
  if (choice !== "" && !hasQuorum) return { explanation: choice, reason: "NO_QUORUM" };
  if (stalled === undefined && quorumDoubt !== "") return undefined;
  if (stalled === undefined) return header && explainQuorum(members, header.memberId, [endpoint]);
  const explanation = `${memberText(stalled)} serves no clients, because ${stalled.reason}. Use another member.`;
  return { explanation, reason: "DISK_STALLED" };
}

/**
 * Finds out why members close new connections. A member does so after a start without a quorum, or while its disk hangs,
 * and tells the reason only in its status. Calls never wait for this: they use the answer if it arrives before their
 * deadline.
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
      this.#found = status && explainOutage(status, endpoint);
    };
    this.#readStatus().then(finish, () => finish());
    return undefined;
  }
}
