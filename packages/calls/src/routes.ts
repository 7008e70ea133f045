import { KvError, type MethodTypes, ProtoError, Status } from "@quorate/api";
import { AbortError, type Call, type CallServer, copyBytes, type StreamCall, type UnaryCall } from "@quorate/base";
import { failCall, type FailContext } from "./failures.ts";
import { type Method, methodOf, type MethodPath, methods, shortBytesMax } from "./methods.ts";

export type PathOf<Kind> = { [Path in MethodPath]: MethodTypes[Path]["kind"] extends Kind ? Path : never }[MethodPath];
export type MethodRequest<Path extends MethodPath> = MethodTypes[Path]["request"];

/** Serves a rare call, which may wait for hours. Returns the response, or its encoded parts. */
export type AsyncHandler<Path extends MethodPath, Who> = (
  request: MethodRequest<Path>,
  /** The signal fires when the caller disconnects or its deadline passes. */
  parts: { readonly call: UnaryCall; readonly who: Who; readonly signal: AbortSignal },
) => Promise<Partial<MethodTypes[Path]["response"]> | Uint8Array[]>;

/** Serves one streaming call. */
export interface StreamReceiver<Request> {
  /** Gets each request. If only the server streams, it gets exactly one, after the client has half-closed. */
  take(request: Request): void;
  /** Called when the client has cancelled the call, or a request has ended it: a malformed one, or an error of `take`. */
  close(): void;
}

export const requiresLeader = (call: Call): boolean => call.metadata.get("hasleader") === "true";

/** Returns a signal that fires when the client gives up the call. */
export function signalOf(call: Call): AbortSignal {
  const controller = new AbortController();
  call.onCancel(() => controller.abort());
  return controller.signal;
}

function decode<Path extends MethodPath>(method: Method<Path>, bytes: Uint8Array): MethodRequest<Path> {
  const { ifLong } = method;
  if (ifLong === undefined || bytes.length <= shortBytesMax) return method.decode(bytes);
  throw new KvError(ifLong.code, { explanation: ifLong.explanation });
}

/**
 * Where services register their handlers. Each call passes `admit` before it reaches one. If either of them throws, the
 * client gets the error.
 */
export class Routes<Who> {
  readonly #servers: readonly CallServer[];
  readonly #context: FailContext;
  readonly #admit: (call: Call, method: Method) => Who | Promise<Who>;
  readonly #served: Set<string> = new Set();

  /** @param admit returns who has made a call, or throws its refusal. It may take time for this. */
  constructor(
    servers: readonly CallServer[],
    context: FailContext,
    admit: (call: Call, method: Method) => Who | Promise<Who>,
  ) {
    this.#servers = servers;
    this.#context = context;
    this.#admit = admit;
  }

  /** The methods that have no handler yet. */
  get unserved(): Method[] {
    return [...methods.values()].filter(({ path }) => !this.#served.has(path));
  }

  #entry<C extends Call & Partial<StreamCall>>(
    path: MethodPath,
    handle: (call: C, who: Who) => void,
  ): (call: C) => void {
    const method = methodOf(path);
    this.#served.add(path);
    return (call) => {
      try {
        const who = this.#admit(call, method);
        if (!(who instanceof Promise)) return handle(call, who);
        // Handlers expect no message before they have returned.
        call.pause?.();
        who
          .then((admitted: Who) => {
            // A cancelled call counts towards a limit of its connection until it is answered.
            if (call.cancelled) throw new AbortError("the call was cancelled");
            handle(call, admitted);
            call.resume?.();
          })
          .catch((error: unknown) => failCall(this.#context, call, error));
      } catch (error) {
        failCall(this.#context, call, error);
      }
    };
  }

  /** For a handler that reads the message itself, or passes it on. */
  rawUnary(path: MethodPath, handle: (call: UnaryCall, who: Who) => void): void {
    for (const server of this.#servers) server.unary(path, this.#entry(path, handle));
  }

  rawStream(path: MethodPath, handle: (stream: StreamCall, who: Who) => void): void {
    for (const server of this.#servers) server.stream(path, this.#entry(path, handle));
  }

  /** For frequent calls: creates no promise and no signal. The handler must answer the call, now or later. */
  unary<Path extends PathOf<"unary">>(
    path: Path,
    handle: (request: MethodRequest<Path>, call: UnaryCall, who: Who) => void,
  ): void {
    const method = methodOf(path);
    this.rawUnary(path, (call, who) => handle(decode(method, call.message), call, who));
  }

  async<Path extends PathOf<"unary">>(path: Path, run: AsyncHandler<Path, Who>): void {
    const method = methodOf(path);
    this.rawUnary(path, (call, who) => {
      run(decode(method, call.ownMessage()), { call, who, signal: signalOf(call) })
        .then((response) => call.respond(Array.isArray(response) ? response : method.encode(response)))
        .catch((error: unknown) => failCall(this.#context, call, error));
    });
  }

  stream<Path extends PathOf<"server_stream" | "bidi_stream">>(
    path: Path,
    open: (stream: StreamCall, who: Who) => StreamReceiver<MethodRequest<Path>>,
  ): void {
    this.rawStream(path, (stream, who) => this.listen(path, stream, open(stream, who)));
  }

  /** Passes the requests of an admitted stream to a listener. */
  listen<Path extends MethodPath>(path: Path, stream: StreamCall, listener: StreamReceiver<MethodRequest<Path>>): void {
    const method = methods.get(path) as unknown as Method<Path>;
    let isOver = false;
    // The reader of the connection calls the listeners, so an error that escaped would end the process.
    const fail = (error: unknown): void => {
      isOver = true;
      if (typeof error === "string") stream.fail(Status.internal, error);
      else failCall(this.#context, stream, error);
      listener.close();
    };
    const guarded =
      <Args extends unknown[]>(act: (...args: Args) => void) =>
      (...args: Args): void => {
        try {
          if (!isOver) act(...args);
        } catch (error) {
          fail(
            error instanceof ProtoError ? `grpc: failed to unmarshal the received message: ${error.message}` : error,
          );
        }
      };
    stream.onCancel(() => listener.close());
    if (method.kind === "bidi_stream")
      return stream.onMessage(guarded((bytes) => listener.take(decode(method, bytes))));
    // As in gRPC for Go, the call starts when the client has half-closed, and fails unless it has sent one request.
    const requests: MethodRequest<Path>[] = [];
    const refuse = (what: string): void => fail(`cardinality violation: received ${what} non-client-streaming RPC`);
    const hold = (bytes: Uint8Array): void => {
      stream.holdRequest(bytes.length);
      // A copy, so that a small request does not keep a large chunk allocated for hours.
      if (requests.push(decode(method, copyBytes(bytes))) > 1) refuse("multiple request messages for");
    };
    const begin = (): void => {
      stream.holdRequest(0);
      if (requests[0] === undefined) refuse("no request message from");
      else listener.take(requests[0]);
    };
    stream.onMessage(guarded(hold));
    stream.onHalfClose(guarded(begin));
  }
}
