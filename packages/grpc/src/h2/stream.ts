/** One stream of a connection: its flow-control windows, its state, and its unsent data. */
import type { FieldPairs } from "./hpack-encoder.ts";
import type { HeaderList } from "./hpack-decoder.ts";

/** The part of the connection that every stream uses. */
export interface StreamSession {
  readonly streamWindowBytes: number;
}

/** How the stream ends after all its data has been sent. */
export type StreamEnding = "open" | "data" | "trailers";

export abstract class Http2Stream {
  readonly id: number;
  readonly session: StreamSession;
  /** True for a streaming call of a server. */
  readonly isStream: boolean = false;
  /**
   * How much the peer's flow-control window for this stream differs from its initial window. So a change of the initial
   * window needs no work for each stream.
   */
  sendWindowChange = 0;
  /** Bytes that the peer may still send. */
  receiveWindow: number;
  /** Consumed bytes that were not yet returned to the peer with WINDOW_UPDATE. */
  uncredited = 0;
  /** We have sent END_STREAM or RST_STREAM. */
  localClosed = false;
  /** The peer has sent END_STREAM. */
  remoteClosed = false;
  /** The peer's content-length, or -1. */
  declaredBytes = -1;
  receivedBytes = 0;
  /** Received bytes that are buffered because their request is incomplete, or because the handler does not take them. */
  heldBytes = 0;

  /** Estimated memory of the stream and its headers. Set by servers. */
  openBytes = 0;

  /** Data that waits for the flow-control window. The next byte to send is `pending[pendingAt][pendingOffset]`. */
  readonly pending: Uint8Array[] = [];
  pendingAt = 0;
  pendingOffset = 0;
  pendingBytes = 0;
  /** Bytes that have left `pending` so far. */
  takenBytes = 0;
  ending: StreamEnding = "open";
  endFields: FieldPairs | undefined = undefined;
  /** The stream is in the sender's queue. */
  queued = false;
  /** The writer waits for `takeDrain`. */
  wantsDrain = false;

  constructor(session: StreamSession, id: number) {
    this.session = session;
    this.id = id;
    this.receiveWindow = session.streamWindowBytes;
  }

  /** Receives a header list, except the first one of a request. */
  abstract takeHeaders(list: HeaderList, endStream: boolean): void;
  /** Receives data: `bytes[start, end)`. The stream may keep it. Call `session.consumed` after processing it. */
  abstract takeData(bytes: Buffer, start: number, end: number): void;
  /** A DATA frame has ended, and more may follow. */
  takeFrameEnd(): void {
    // Most streams do not need to know.
  }
  /** The peer has ended its half of the stream. Called at most once, and not after `takeReset`. */
  abstract takeEnd(): void;
  /**
   * The stream was reset. Called at most once.
   *
   * @param code the HTTP/2 error code.
   * @param lost true if the whole connection has ended. Otherwise the peer has reset the stream, or we have because of
   * an error of the peer.
   */
  abstract takeReset(code: number, reason: string, lost: boolean): void;
  /** Called after the writer had to wait, when it may continue. */
  abstract takeDrain(): void;
}
