/** Distinguishes a link that has become slow from one that always was, by comparing it with its earlier round trips. */
import type { MemberId } from "@quorate/base";

/** How many probes are kept for each link: about an hour. After that time, a longer round trip is the usual one. */
const probesKept = 900;
/**
 * The smallest rise that counts. Less is the jitter of a healthy network, and delays no heartbeat by a whole interval.
 */
const riseMsMin = 100;
/** A peer without an answer for this time is down or removed. */
const freshMs = 15_000;

interface Link {
  readonly all: readonly number[];
  /** The last three round trips, each without the time that this member may have caused. */
  readonly latest: readonly number[];
  readonly usualMs: number;
  readonly atMs: number;
}

export class RoundTrips {
  readonly #links = new Map<MemberId, Link>();

  /** @param explainedMs the part of `ms` that this member may have caused itself. */
  add(peer: MemberId, ms: number, atMs: number, explainedMs: number): void {
    const link = this.#links.get(peer);
    const all = [...(link?.all ?? []), ms].slice(-probesKept);
    const latest = [...(link?.latest ?? []), ms - explainedMs].slice(-3);
    this.#links.set(peer, { all, latest, usualMs: Math.min(...all), atMs });
  }

  /** Returns the evidence if the links to all peers have turned slow, each in two of its last three probes. */
  evidence(nowMs: number): string | undefined {
    for (const [peer, { atMs }] of this.#links) if (nowMs - atMs > freshMs) this.#links.delete(peer);
    const links = [...this.#links.values()]
      .map(({ latest, usualMs }) => ({ usualMs, ms: latest.toSorted((a, b) => b - a)[1] ?? 0 }))
      .sort((a, b) => a.ms - b.ms);
    const [best, second] = links;
    if (best === undefined || second === undefined) return undefined;
    if (links.some(({ ms, usualMs }) => ms < 2 * usualMs + riseMsMin)) return undefined;
    return `a round trip to the nearest member takes ${Math.round(best.ms)} ms, and took ${Math.ceil(best.usualMs)} ms before`;
  }
}
