import { type CallPeer, SharedMemoryBudget } from "@quorate/base";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import type { Http2Stream } from "../h2/stream.ts";

/** Approximate memory of a call, without its headers and messages. */
const callBytes = 3072;
/** When the limit is reached, connections with fewer calls may still open calls with small headers. */
const fewCalls = 100;
const smallHeadBytes = 1024;

/**
 * Limits the memory for the open calls and their headers of all connections together. Without it, a client could open
 * thousands of calls with large headers and never continue them.
 */
export class OpenCalls extends SharedMemoryBudget {
  /** Tells whether a connection with `calls` open calls may open another one. */
  admits(calls: number, { byteSize }: HeaderList, peer: CallPeer): boolean {
    if ((calls < fewCalls && byteSize <= smallHeadBytes) || this.hasRoom(1, peer)) return true;
    this.onFull?.();
    return false;
  }

  open(stream: Http2Stream, { byteSize }: HeaderList, peer: CallPeer): void {
    stream.openBytes = callBytes + byteSize;
    this.add(stream.openBytes, peer);
  }

  /** Counts more memory for an open call. */
  grow(stream: Http2Stream, bytes: number, peer: CallPeer): void {
    if (stream.openBytes === 0) return;
    stream.openBytes += bytes;
    this.add(bytes, peer);
  }

  remove(stream: Http2Stream, peer: CallPeer): void {
    this.add(-stream.openBytes, peer);
    stream.openBytes = 0;
  }
}
