/** Remembers the clients that this member has refused lately, for doctor. */
import type { RefusedClient } from "@quorate/api";
import type { Clock } from "@quorate/base";

/** A program that crashes in a loop under Kubernetes returns within five minutes. */
const forgetMs = 6 * 60_000;
const clientsMax = 1000;
const sentMax = 100;

export interface ClientRefusal extends Pick<RefusedClient, "client" | "user" | "address" | "kind" | "cause"> {
  /** Tells whether the request would be permitted now. */
  readonly isResolved?: () => boolean;
}

export class RefusedClients {
  readonly #clock: Pick<Clock, "nowMs">;
  /** The latest refusal of each client at each address, the oldest first. */
  readonly #latest: Map<string, { readonly refusal: ClientRefusal; readonly count: number; readonly atMs: number }> =
    new Map();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  add(refusal: ClientRefusal): void {
    const id = `${refusal.kind} ${refusal.address} ${refusal.client}`;
    const atMs = this.#clock.nowMs();
    const before = this.#latest.get(id);
    const count = before !== undefined && atMs - before.atMs < forgetMs ? before.count + 1 : 1;
    this.#latest.delete(id);
    const [oldest = ""] = this.#latest.keys();
    if (this.#latest.size >= clientsMax) this.#latest.delete(oldest);
    this.#latest.set(id, { refusal, count, atMs });
  }

  /** Returns those with the most refusals. */
  list(): RefusedClient[] {
    const nowMs = this.#clock.nowMs();
    return [...this.#latest.values()]
      .filter(({ refusal, atMs }) => nowMs - atMs < forgetMs && refusal.isResolved?.() !== true)
      .sort((a, b) => b.count - a.count)
      .slice(0, sentMax)
      .map(({ refusal: { client, user, address, kind, cause }, count, atMs }) => ({
        client,
        user,
        address,
        kind,
        cause,
        count,
        agoMs: Math.round(nowMs - atMs),
      }));
  }
}
