import type { CallPeer, SharedMemoryBudget } from "@quorate/base";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import type { Http2Stream } from "../h2/stream.ts";

/** Approximate memory of a call, without its headers and messages. */
const callBytes = 3072;
/** When the limit is reached, connections with fewer calls may still open calls with small headers. */
const fewCalls = 100;
const smallHeadBytes = 1024;

/**
 * Limits the memory for the open calls and their headers of all connections together. Without it, a client could open
 * thousands of calls with large headers and never continue them, or cancel calls faster than their handlers end.
 */
export class OpenCalls {
  readonly #budget: SharedMemoryBudget;
  /** The part of the budget that belongs to no stream. */
  abandonedBytes = 0;

  constructor(budget: SharedMemoryBudget) {
    this.#budget = budget;
  }

  /** Tells whether a connection may open another call. */
  admits({ byteSize }: HeaderList, peer: CallPeer): boolean {
    const hasFew = this.#budget.heldBy(peer) < fewCalls * (callBytes + smallHeadBytes);
    if ((hasFew && byteSize <= smallHeadBytes) || this.#budget.makeRoom(1, peer)) return true;
    this.#budget.reportFull();
    return false;
  }

  open(stream: Http2Stream, { byteSize }: HeaderList, peer: CallPeer): void {
    stream.openBytes = callBytes + byteSize;
    this.#budget.add(stream.openBytes, peer);
  }

  /** Counts more memory for an open call. */
  grow(stream: Http2Stream, bytes: number, peer: CallPeer): void {
    if (stream.openBytes === 0) return;
    stream.openBytes += bytes;
    this.#budget.add(bytes, peer);
  }

  remove(stream: Http2Stream, peer: CallPeer): void {
    this.#budget.add(-stream.openBytes, peer);
    stream.openBytes = 0;
  }

  /**
   * Counts a cancelled call whose handler still runs, and does not know about it.
   *
   * @param keptBytes what the call keeps of its headers or its request.
   * @returns the function to call once when the handler has ended.
   */
  abandon(keptBytes: number, peer: CallPeer): () => void {
    const count = (bytes: number): void => {
      this.abandonedBytes += bytes;
      this.#budget.add(bytes, peer);
    };
    count(callBytes + keptBytes);
    return () => count(-callBytes - keptBytes);
  }
}
