/** Endpoints in memory with scripted responses. They pass the same suite as the real transport (`conformance/`). */
import { Status } from "@quorate/api";
import type { grpcConnect } from "../grpc-transport.ts";
import type {
  CallOptions,
  Failure,
  Fields,
  Outcome,
  Stream,
  StreamEnd,
  StreamListener,
  Transport,
} from "../transport.ts";

/** Returns the outcome of a failed call. */
export function failed(status: number, message: string, unsent = false): Failure {
  return { ok: false, status, message, explanation: undefined, unsent };
}

/** A unary call, as the server sees it. */
export interface FakeCall {
  /** The endpoint's text. */
  readonly endpoint: string;
  readonly path: string;
  readonly message: Uint8Array;
  readonly metadata: Fields;
  readonly onCancel: (listener: () => void) => void;
  /** Ends the connection. May also be called after the call. */
  readonly hangUp: () => void;
}

/** The server's side of a stream. */
export interface FakeServerStream {
  readonly endpoint: string;
  readonly path: string;
  readonly metadata: Fields;
  onMessage(listener: (message: Uint8Array) => void): void;
  onHalfClose(listener: () => void): void;
  onCancel(listener: () => void): void;
  onDrain(listener: () => void): void;
  sendHeaders(): void;
  write(message: Uint8Array): boolean;
  end(): void;
  fail(status: number, message: string): void;
  pause(): void;
  resume(): void;
}

/** Handlers for all endpoints. */
export interface FakeServers {
  /** Without an outcome, the call stays open until it is cancelled. */
  readonly unary?: (call: FakeCall) => Outcome | undefined;
  /** Return a failure to refuse the stream. */
  readonly stream?: (stream: FakeServerStream) => Failure | void;
}

/** Above this number of waiting bytes in one direction, the writer must wait. */
const heldBytesMax = 64 * 1024;

/** One direction of a stream. It delivers in order, and holds messages while the reader is paused. */
class Pipe {
  readonly #held: { readonly bytes: number; readonly deliver: () => void }[] = [];
  #heldBytes = 0;
  #paused = false;
  #full = false;
  #closed = false;
  onDrain: (() => void) | undefined = undefined;

  push(bytes: number, deliver: () => void): boolean {
    this.#held.push({ bytes, deliver });
    this.#heldBytes += bytes;
    queueMicrotask(() => this.#flush());
    if (this.#heldBytes > heldBytesMax) this.#full = true;
    return !this.#full;
  }

  #flush(): void {
    while (!this.#paused && !this.#closed) {
      const next = this.#held.shift();
      if (next === undefined) break;
      this.#heldBytes -= next.bytes;
      next.deliver();
    }
    if (!this.#full || this.#heldBytes > 0 || this.#closed) return;
    this.#full = false;
    this.onDrain?.();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    queueMicrotask(() => this.#flush());
  }

  /** Drops the waiting messages. */
  close(): void {
    this.#closed = true;
  }
}

class FakeStream implements Stream, FakeServerStream {
  readonly endpoint: string;
  readonly path: string;
  readonly metadata: Fields;
  readonly #listener: StreamListener;
  readonly #toServer = new Pipe();
  readonly #toClient = new Pipe();
  #cancelled: (() => void) | undefined = undefined;
  #messages: ((message: Uint8Array) => void) | undefined = undefined;
  #halfClose: (() => void) | undefined = undefined;
  #headersSent = false;
  #over = false;

  constructor(endpoint: string, path: string, metadata: Fields, listener: StreamListener) {
    this.endpoint = endpoint;
    this.path = path;
    this.metadata = metadata;
    this.#listener = listener;
    this.#toServer.onDrain = () => listener.drained?.();
  }

  /** The client's side. It is a separate object, because both sides have methods with the same names. */
  readonly client: Stream = {
    write: (message) => this.#over || this.#toServer.push(message.length, () => this.#messages?.(message)),
    end: () => void this.#toServer.push(0, () => this.#halfClose?.()),
    cancel: () => {
      if (this.#over) return;
      this.#finish(failed(Status.canceled, "context canceled"));
      this.#cancelled?.();
    },
    pause: () => this.#toClient.pause(),
    resume: () => this.#toClient.resume(),
  };

  #finish(end: StreamEnd): void {
    if (this.#over) return;
    this.#over = true;
    this.#toServer.close();
    this.#toClient.close();
    this.#listener.ended(end);
  }

  onMessage(listener: (message: Uint8Array) => void): void {
    this.#messages = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#halfClose = listener;
  }

  onCancel(listener: () => void): void {
    this.#cancelled = listener;
  }

  onDrain(listener: () => void): void {
    this.#toClient.onDrain = listener;
  }

  sendHeaders(): void {
    if (this.#headersSent) return;
    this.#headersSent = true;
    this.#toClient.push(0, () => this.#listener.headers?.([["content-type", "application/grpc"]]));
  }

  write(message: Uint8Array): boolean {
    this.sendHeaders();
    return this.#toClient.push(message.length, () => this.#listener.message(message));
  }

  end(): void {
    this.#toClient.push(0, () => this.#finish({ ok: true }));
  }

  fail(status: number, message: string): void {
    this.refuse(failed(status, message));
  }

  refuse(failure: Failure): void {
    this.#toClient.push(0, () => this.#finish(failure));
  }

  cancel(): void {
    this.client.cancel();
  }

  pause(): void {
    this.#toServer.pause();
  }

  resume(): void {
    this.#toServer.resume();
  }
}

class FakeTransport implements Transport {
  readonly #endpoint: string;
  readonly #servers: FakeServers;
  readonly #onLost: (() => void) | undefined;

  constructor(endpoint: string, servers: FakeServers, onLost: (() => void) | undefined) {
    this.#endpoint = endpoint;
    this.#servers = servers;
    this.#onLost = onLost;
  }

  unary(path: string, message: Uint8Array, options: CallOptions, done: (outcome: Outcome) => void): void {
    let cancelled: (() => void) | undefined;
    let over = false;
    const finish = (outcome: Outcome): void => {
      if (over) return;
      over = true;
      options.signal?.removeEventListener("abort", onAbort);
      done(outcome);
    };
    const onAbort = (): void => {
      finish(failed(Status.canceled, "context canceled"));
      cancelled?.();
    };
    options.signal?.addEventListener("abort", onAbort, { once: true });
    const { metadata } = options;
    const onCancel = (listener: () => void): void => {
      cancelled = listener;
    };
    const hangUp = (): void =>
      queueMicrotask(() => {
        finish(failed(Status.unavailable, "the connection was closed"));
        this.#onLost?.();
      });
    const answer = this.#servers.unary?.({ endpoint: this.#endpoint, path, message, metadata, onCancel, hangUp });
    if (answer !== undefined) queueMicrotask(() => finish(answer));
  }

  stream(path: string, metadata: Fields, listener: StreamListener): Stream {
    const stream = new FakeStream(this.#endpoint, path, metadata, listener);
    const refusal = this.#servers.stream?.(stream);
    if (refusal !== undefined) stream.refuse(refusal);
    return stream.client;
  }

  async close(): Promise<void> {
    // There is no connection to close.
  }
}

/** Connects to endpoints with the handlers `servers`. */
export function fakeConnect(servers: FakeServers): typeof grpcConnect {
  return (endpoint, _tls, _limits, onLost) => new FakeTransport(endpoint.text, servers, onLost);
}
