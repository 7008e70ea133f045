/**
 * Decides which watches a member ends when it cannot keep them current (ADR 21).
 *
 * Suppose that m3 hears nothing of m1 and m2. If they are a quorum, a watch at m3 misses their writes, and should move. If
 * they are down, it misses nothing. m3 cannot tell the two apart, and many libraries never create a watch again after its
 * end. So m3 ends only the watches of clients that are known to resume, for which a needless move costs nothing. The price
 * is that other clients stay silent, as with etcd, unless they send `hasleader`.
 */
import { ElectionMethods, isOwnClient, WatchMethods } from "@quorate/api";
import type { Call, CallPeer, Clock } from "@quorate/base";
import { isEtcdGoClient, remoteOf } from "@quorate/calls";

/** A watch that opens within this time after a move on its connection counts as the moved one. */
const returnMs = 2000;

/** Tells whether a stream reports changes. */
export const isWatch = ({ path }: Call): boolean => path === WatchMethods.watch || path === ElectionMethods.observe;

/**
 * Tells whether the client of a stream is known to resume it. No client does that for an observer of an election.
 *
 * Go's client 3.4 logs in over a new connection before it resumes a watch. Without a quorum, that login times out, and
 * the watch ends for good. So its watches stay if they have a token.
 */
export function isMovableWatch(call: Call): boolean {
  const { path, metadata } = call;
  if (path !== WatchMethods.watch) return false;
  if (!isEtcdGoClient(call)) return isOwnClient(metadata.get("user-agent"));
  return metadata.get("client-api-version") !== "3.4" || metadata.get("token") === undefined;
}

/** Returns a function that tells whether a connection carries one of these watches. */
export function watchingPeers(watches: Iterable<Call>): (peer: CallPeer) => boolean {
  // A call of the JSON gateway has a copy of its peer. Local sockets have no address that tells them apart.
  const keyOf = (peer: CallPeer): CallPeer | string => (peer.address === "" ? peer : remoteOf(peer));
  const keys = new Set(Array.from(watches, ({ peer }) => keyOf(peer)));
  return (peer) => keys.has(keyOf(peer));
}

/**
 * Recognizes moved watches of Go's client that come back at once.
 *
 * That client takes its endpoints in turn, and its other calls can leave the turn at this member each time. If the member
 * refuses the watch, the next attempt goes to another one. Each move allows one refusal, so that a client with one endpoint
 * does not spin.
 */
export class ReturningWatches {
  readonly #clock: Clock;
  readonly #moved: WeakMap<CallPeer, { count: number; readonly untilMs: number }> = new WeakMap();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onMoved(stream: Call): void {
    if (!isEtcdGoClient(stream)) return;
    this.#moved.set(stream.peer, { count: this.#countOf(stream) + 1, untilMs: this.#clock.nowMs() + returnMs });
  }

  /** Tells whether a new watch must be refused, and counts that refusal. */
  turnsAway(stream: Call): boolean {
    const moved = this.#moved.get(stream.peer);
    if (moved === undefined || this.#countOf(stream) === 0) return false;
    moved.count -= 1;
    return true;
  }

  #countOf({ peer }: Call): number {
    const moved = this.#moved.get(peer);
    return moved !== undefined && this.#clock.nowMs() < moved.untilMs ? moved.count : 0;
  }
}
