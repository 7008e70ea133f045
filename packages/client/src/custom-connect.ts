/**
 * Calls the user's `Connect`, which has one of two forms. The older one takes the dial timeout as a number instead of
 * the limits. Its transport has no streams, and does not know signals.
 */
import { Status } from "@quorate/api";
import type { Endpoint } from "./endpoint.ts";
import type {
  CallOptions,
  Connect,
  ConnectionLimits,
  Failure,
  Fields,
  Outcome,
  Stream,
  StreamListener,
  StreamTransport,
  TlsOptions,
  Transport,
} from "./transport.ts";

type Limits = Parameters<Connect>[2];

const failure = (status: number, message: string): Failure => ({
  ok: false,
  status,
  message,
  explanation: undefined,
  unsent: false,
});

/** Adds signals to a transport of the older form, and refuses streams. */
export class UnaryTransport implements StreamTransport {
  readonly #inner: Transport;

  constructor(inner: Transport) {
    this.#inner = inner;
  }

  unary(path: string, message: Uint8Array, options: CallOptions, done: (outcome: Outcome) => void): void {
    const { signal } = options;
    let isDone = false;
    const finish = (outcome: Outcome): void => {
      if (isDone) return;
      isDone = true;
      signal?.removeEventListener("abort", onAbort);
      done(outcome);
    };
    const onAbort = (): void => finish(failure(Status.canceled, "context canceled"));
    signal?.addEventListener("abort", onAbort, { once: true });
    this.#inner.unary(path, message, options, finish);
  }

  stream(path: string, _metadata: Fields, listener: StreamListener): Stream {
    const text = `${path} needs a stream, but the transport from the option connect has no method stream`;
    queueMicrotask(() => listener.ended(failure(Status.unimplemented, text)));
    const ignore = (): void => undefined;
    return { write: () => true, end: ignore, cancel: ignore, pause: ignore, resume: ignore };
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

const hasStreams = (transport: Transport): transport is StreamTransport => transport.stream !== undefined;

/** Returns limits that convert to their dial timeout where they are used as a number. */
function alsoAsNumber(limits: ConnectionLimits): Limits {
  return Object.defineProperty({ ...limits }, Symbol.toPrimitive, { value: () => limits.dialTimeoutMs }) as Limits;
}

/**
 * Returns a function that creates transports with `connect`. Only the result shows which form `connect` has. So the
 * older form is called once more for its first transport, with a real number: Node's functions accept nothing else.
 */
export function connectWith(
  connect: Connect,
): (endpoint: Endpoint, tls: TlsOptions | undefined, limits: ConnectionLimits, onLost: () => void) => StreamTransport {
  /** Undefined until the first transport. */
  let takesNumber: boolean | undefined = connect.length === 3 ? undefined : false;
  return (endpoint, tls, limits, onLost) => {
    let transport: Transport | undefined;
    try {
      if (takesNumber !== true) transport = connect(endpoint, tls, alsoAsNumber(limits), onLost);
    } catch (error) {
      if (takesNumber === false) throw error;
    }
    if (transport === undefined || (takesNumber === undefined && !hasStreams(transport))) {
      transport?.close().catch(() => undefined);
      transport = connect(endpoint, tls, limits.dialTimeoutMs as Limits);
      takesNumber = true;
    }
    takesNumber ??= false;
    return hasStreams(transport) ? transport : new UnaryTransport(transport);
  };
}
