import { type CallPeer, textOfBytes } from "@quorate/base";
import { CompactedError, type Fields, WatchStream } from "@quorate/client";
import { mapKeyOf } from "@quorate/platform";
import type { ProxyContext } from "../context.ts";
import type { EncodedRange } from "../key-range.ts";
import { Broadcast, type BroadcastReceiver } from "./broadcast.ts";
import { FutureChecks } from "./future-checks.ts";
import { ProgressRequests } from "./progress-requests.ts";

/** Estimated memory of a watch at the cluster, without its keys. It counts for the client that has started it. */
const broadcastBytes = 3400;

const bytesOf = ({ key, rangeEnd }: EncodedRange): number => broadcastBytes + key.length + rangeEnd.length;

/** The watches of one range. */
interface Shared {
  readonly range: EncodedRange;
  readonly all: Set<Broadcast>;
}

/**
 * The watches of one user at the cluster, by key range. Receivers of one range share a watch as soon as they have read
 * the same.
 */
export class Broadcasts {
  readonly progress: ProgressRequests;
  readonly #context: ProxyContext;
  readonly #upstream: WatchStream;
  readonly #futureChecks: FutureChecks;
  readonly #ranges: Map<string, Shared> = new Map();
  readonly #broadcastOf: Map<BroadcastReceiver, Broadcast> = new Map();

  constructor(context: ProxyContext, credentials: Fields) {
    this.#context = context;
    this.#upstream = new WatchStream(context.caller, credentials);
    this.#futureChecks = new FutureChecks(context, credentials);
    this.progress = new ProgressRequests(context.clock, () => this.#upstream.requestProgress());
  }

  /**
   * Delivers all events from `receiver.nextRevision` on.
   *
   * @param newestRevision of the cluster. Without it, the receiver may have to read old events first.
   * @returns an equal range that all its receivers can share.
   */
  add(
    range: EncodedRange,
    receiver: BroadcastReceiver,
    newestRevision: number = Number.POSITIVE_INFINITY,
  ): EncodedRange {
    const id = mapKeyOf(`${range.key.length}-${textOfBytes(range.key)}${textOfBytes(range.rangeEnd)}`);
    let shared = this.#ranges.get(id);
    if (shared === undefined) {
      shared = { range, all: new Set() };
      this.#ranges.set(id, shared);
    }
    const { withPrevious } = receiver;
    // A watch in the future would keep the member from answering progress requests. So it starts now.
    const nextRevision = Math.min(receiver.nextRevision, newestRevision + 1);
    if (receiver.nextRevision > nextRevision)
      this.#futureChecks.start(range, receiver, bytesOf(range), (error) => {
        this.remove(receiver);
        receiver.fail(error);
      });
    const position = { nextRevision, isCurrent: nextRevision > newestRevision, withPrevious };
    for (const known of shared.all) {
      if (!known.continues(position)) continue;
      this.#join(receiver, known);
      return shared.range;
    }
    const broadcast = new Broadcast(this.#context, position, newestRevision);
    shared.all.add(broadcast);
    this.#join(receiver, broadcast);
    this.#run(id, shared, broadcast, receiver.peer);
    // Without new events, only progress notifications tell that two watches have delivered the same.
    if (shared.all.size > 1) this.progress.start(shared);
    return shared.range;
  }

  #join(receiver: BroadcastReceiver, broadcast: Broadcast): void {
    if (broadcast.receivers.size > 0) this.#context.metrics.watchersShared += 1;
    broadcast.receivers.add(receiver);
    this.#broadcastOf.set(receiver, broadcast);
  }

  /** Stops the delivery. */
  remove(receiver: BroadcastReceiver): void {
    this.#futureChecks.stop(receiver);
    this.#leave(receiver);
  }

  #leave(receiver: BroadcastReceiver): void {
    const broadcast = this.#broadcastOf.get(receiver);
    if (broadcast === undefined) return;
    this.#broadcastOf.delete(receiver);
    broadcast.receivers.delete(receiver);
    if (broadcast.receivers.size > 0) this.#context.metrics.watchersShared -= 1;
    else broadcast.close();
  }

  #run(id: string, shared: Shared, broadcast: Broadcast, peer: CallPeer | undefined): void {
    const { range, all } = shared;
    const { watches } = this.#context.pool;
    const bytes = bytesOf(range);
    watches.add(bytes, peer);
    const end = (error?: unknown): void => {
      watches.add(-bytes, peer);
      all.delete(broadcast);
      if (all.size < 2) this.progress.stop(shared);
      if (all.size === 0) this.#ranges.delete(id);
      for (const receiver of [...broadcast.receivers]) {
        this.remove(receiver);
        // Another receiver needed the compacted events. This one has joined its watch, but starts later.
        const isLater = error instanceof CompactedError && receiver.nextRevision >= error.compactRevision;
        if (isLater && broadcast.nextRevision < error.compactRevision) this.add(range, receiver);
        else receiver.fail(error);
      }
    };
    broadcast.run(this.#upstream, range, () => this.#merge(all, broadcast)).then(end, end);
  }

  /** Joins `advanced` with another watch of the range. Receivers ignore the events that they already have. */
  #merge(all: ReadonlySet<Broadcast>, advanced: Broadcast): void {
    if (all.size < 2) return;
    for (const other of all) {
      if (other === advanced || other.isClosed) continue;
      const [small, large] = other.receivers.size < advanced.receivers.size ? [other, advanced] : [advanced, other];
      if (large.continues(small)) return this.#move(small, large);
      if (small.continues(large)) return this.#move(large, small);
    }
  }

  #move(from: Broadcast, to: Broadcast): void {
    for (const receiver of [...from.receivers]) {
      this.#leave(receiver);
      this.#join(receiver, to);
    }
  }
}
