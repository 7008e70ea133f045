/** The interfaces between the calls of clients and their handlers. A transport, such as gRPC, implements them. */

/** Tells what has cancelled a call: the client or its error, the deadline, or the end of the connection. */
export type CancelReason = "cancelled" | "deadline" | "connection";

/** Additional data of an error. */
export interface FailDetails {
  /** An encoded google.rpc.Status, sent as the trailer grpc-status-details-bin. */
  readonly statusDetails?: Uint8Array;
  /**
   * The call may still take effect. gRPC then sends response headers before the error, because the retry policy of a
   * client repeats only calls that have got none.
   */
  readonly mayTakeEffect?: boolean;
}

/** The client of a connection. All its calls have the same object, so queues and budgets use it as a key. */
export interface CallPeer {
  readonly address: string;
  readonly port?: number | undefined;
  /** When a connection for gRPC was opened, comparable with `nowMs()` of the server's clock. */
  readonly openedMs?: number | undefined;
  /** That of a verified client certificate. */
  readonly commonName?: string | undefined;
  /** The same, where a certificate gives no rights. */
  readonly shownName?: string | undefined;
  /** The latest `user` of its calls. */
  lastUser?: string;
}

/** Common part of unary and streaming calls. */
export interface Call {
  /** The method, as `/package.Service/Method`. */
  readonly path: string;
  /** The headers of the client. `pairs` returns names and values alternately. */
  readonly metadata: { get(name: string): string | undefined; pairs(): readonly string[] };
  /** The deadline, comparable with `nowMs()` of the server's clock. Undefined if the call has none. */
  readonly deadlineMs: number | undefined;
  readonly peer: CallPeer;
  /** Set when the call is admitted, with one character for each byte. It is only shown, and gives no rights. */
  user?: string;
  /** True if the client no longer waits for the response. Responding then has no effect. */
  readonly cancelled: boolean;
  /**
   * Calls `listener` once when the call is cancelled, or now if it already is. A second listener replaces the first
   * one.
   *
   * A handler without a listener must still respond at some time: until then, the cancelled call counts as open.
   */
  onCancel(listener: (reason: CancelReason) => void): void;
  /**
   * Ends the call with an error.
   *
   * @param code a gRPC status other than OK.
   */
  fail(code: number, message: string, details?: FailDetails): void;
}

export interface UnaryCall extends Call {
  /**
   * The request. It may be a view of a larger chunk of memory, which stays allocated as long as you keep the message,
   * and until the call ends. The chunk is not modified.
   */
  readonly message: Uint8Array;
  /** The handler sets the number of keys that it has found or deleted, for the log. */
  keyCount?: number;
  /** The handler of a read sets this, for the metrics. */
  readType?: string | undefined;
  /** Returns the request in memory of its own. Use this instead of `message` if the call may take long. */
  ownMessage(): Uint8Array;
  /**
   * Forgets the request, because the call may wait for hours.
   *
   * @param keptBytes what the handler still keeps of it.
   */
  forgetMessage(keptBytes: number): void;
  /**
   * Ends the call with OK.
   *
   * @param message the response, in one part or several. The caller must not change it afterwards.
   * @param isReserved it has had an `AnswerReservation`, so it is not dropped for lack of memory.
   */
  respond(message: Uint8Array | readonly Uint8Array[], isReserved?: boolean): void;
}

export interface StreamCall extends Call {
  /** True if the stream needs its own copy of each message. Otherwise streams can share the parts of messages. */
  readonly copiesMessages?: boolean;
  /** Calls `listener` for each message, in order. Earlier messages wait for it. See also `UnaryCall.message`. */
  onMessage(listener: (message: Uint8Array) => void): void;
  /**
   * Tells how many bytes of received messages the handler keeps because the request is incomplete. The server limits
   * them together with other incomplete requests. Call it with 0 when the request is complete.
   */
  holdRequest(bytes: number): void;
  /** Called once, after the client's last message. */
  onHalfClose(listener: () => void): void;
  /** Called when you can continue to write after `write` returned false. */
  onDrain(listener: () => void): void;
  /**
   * Sends one message. The caller must not change it afterwards.
   *
   * @returns false when the buffers are full. The message is not lost, but wait for `onDrain` before the next one.
   */
  write(message: Uint8Array | readonly Uint8Array[]): boolean;
  /** Ends the call with OK after all messages. */
  end(): void;
  /** Stops the delivery of messages. When the flow-control window is full, the client stops sending. */
  pause(): void;
  resume(): void;
}

/** Receives calls, and passes them to the handler of their path. */
export interface CallServer {
  unary(path: string, handler: (call: UnaryCall) => void): void;
  /** The handler runs when the headers have arrived. Messages may follow immediately. */
  stream(path: string, handler: (stream: StreamCall) => void): void;
}

/** A client connection in the budget for connections. When that is short, it closes those without a call. */
export interface CountedConnection {
  /** Set by the protocol. Until then, the connection has no call. */
  hasCall: () => boolean;
  /** Set by the protocol. Closes the connection at once. */
  close: (reason: string) => void;
  /** Call this whenever the connection was used, and has no call. */
  onIdle(): void;
  /** Sets the memory that the connection needs in addition to its socket, such as buffered headers. It may close then. */
  hold(bytes: number): void;
  /** Tells whether a call may keep the connection for a long time. The last room is for short calls. */
  admitsStream(): boolean;
}

/** Limits the memory for responses. */
export interface ResponseLimiter {
  /** Tells whether a read must reserve memory before it sends a response of `bytes`. */
  needsReservation(bytes: number): boolean;
  /** Whether the responses have reached their limit. */
  readonly isFull: boolean;
  /** Tells whether a message needs hardly any further memory, because its parts wait for another stream already. */
  holds(message: readonly Uint8Array[]): boolean;
  /** @param resume continues a response that had to wait. */
  open(resume: () => void, peer?: CallPeer): AnswerReservation;
}

/** The memory of one response that is built in slices. Always call `close` at the end. */
export interface AnswerReservation {
  /**
   * Counts a new slice.
   *
   * @param expectedBytes the approximate size of the whole response, if more slices follow.
   * @returns false if the next slice must wait. Then `resume` is called once, in a later turn.
   */
  grow(bytes: number, expectedBytes?: number): boolean;
  /**
   * Frees the memory of a response that must wait, after the caller has dropped its slices. The same amount is reserved
   * again before `resume` is called.
   */
  wait(): void;
  /** Frees the reservation. Call this when the response was sent or is no longer needed. */
  close(): void;
}
