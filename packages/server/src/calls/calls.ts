import { KvError, MembershipMethods, ProtoError, Status } from "@quorate/api";
import { FileReplacedError, NoSpaceError } from "@quorate/backend";
import {
  errorText,
  AbortError,
  type Clock,
  copyBytes,
  DiskError,
  InvariantError,
  isUtf8,
  type Logger,
  noMember,
} from "@quorate/base";
import type { CallBase, GrpcServer, ServerCall, ServerStream } from "@quorate/grpc";
import type { Member, Waiter } from "@quorate/member";
import type { Outcome } from "@quorate/state";
import type { CallType, RequestMetrics } from "../metrics/requests.ts";
import { anonymous } from "@quorate/member";
import { ContestError } from "../services/contest-error.ts";
import type { Refusals } from "./refusals/refusals.ts";

/** What all calls of clients share. */
export interface CallContext {
  readonly member: Member;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly metrics: RequestMetrics;
  readonly refusals: Refusals;
  /** Stops the member after an InvariantError. */
  onFatal(error: unknown): void;
}

/** Where services register their handlers. */
export type Methods = Pick<GrpcServer, "unary" | "stream">;

/** Tells whether the client wants an error from a member without a leader. */
export const requiresLeader = (call: CallBase): boolean => call.metadata.get("hasleader") === "true";

/** Methods that a learner serves. It refuses all others. */
const learnerMethods: ReadonlySet<string> = new Set([
  "/etcdserverpb.Maintenance/Status",
  "/etcdserverpb.Maintenance/Snapshot",
  ...Object.values(MembershipMethods),
]);

/** Checks everything that does not need the request itself. Returns the refusal. */
export function frontRefusal(context: CallContext, call: CallBase, isSerializableRange = false): KvError | undefined {
  return refusalOf(context, call, "unary", isSerializableRange);
}

/** Like `frontRefusal`, for a streaming call. */
export function streamRefusal(context: CallContext, call: CallBase): KvError | undefined {
  return refusalOf(context, call, "stream", false);
}

function refusalOf(
  { member, metrics }: CallContext,
  call: CallBase,
  type: CallType,
  isSerializableRange: boolean,
): KvError | undefined {
  if (member.isLearner && !learnerMethods.has(call.path) && !isSerializableRange) {
    return new KvError("notSupportedForLearner");
  }
  const version = call.metadata.get("client-api-version");
  if (version !== undefined && !isUtf8Text(version)) return new KvError("invalidClientApiVersion");
  metrics.onRequest(type, version);
  if (member.lead === noMember && requiresLeader(call)) return new KvError("noLeader");
  return undefined;
}

/** Tells whether a metadata value is UTF-8. Each character stands for one byte. */
function isUtf8Text(value: string): boolean {
  // Fast path: ASCII is always UTF-8.
  return !/[\x80-\xff]/.test(value) || isUtf8(Buffer.from(value, "latin1"));
}

/** Answers a call with an error. An unexpected error is logged, so clients must not be able to cause it. */
export function failCall(context: CallContext, call: CallBase, error: unknown): void {
  if (error instanceof KvError) {
    context.refusals.refuse(call, error);
    return;
  }
  if (error instanceof ProtoError) {
    call.fail(Status.internal, `grpc: error unmarshalling request: ${error.message}`);
    return;
  }
  if (error instanceof AbortError) {
    call.fail(Status.canceled, "context canceled");
    return;
  }
  if (error instanceof ContestError) {
    call.fail(Status.unknown, error.message);
    return;
  }
  if (error instanceof NoSpaceError || error instanceof FileReplacedError || error instanceof DiskError) {
    call.fail(Status.unknown, error.message);
    return;
  }
  context.logger.log("error", "a gRPC call failed with an internal error", {
    method: call.path,
    error: String(error),
    stacktrace: error instanceof Error ? (error.stack ?? "") : "",
  });
  call.fail(Status.unknown, errorText(error));
  if (error instanceof InvariantError) context.onFatal(error);
}

/** Proposes a request. @returns the result of applying it. Rejects with KvError if it was refused. */
export function proposed(member: Member, kind: number, body: Uint8Array): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    member.propose(
      kind,
      body,
      {
        settle: (outcome) => (outcome.kind === "refused" ? reject(new KvError(outcome.code)) : resolve(outcome)),
        fail: reject,
      },
      anonymous,
    );
  });
}

/**
 * Proposes a request, and answers the call after it was applied. Made for frequent calls: it creates no promise and no
 * signal.
 */
export class ProposedCall implements Waiter<Outcome> {
  readonly #context: CallContext;
  readonly #call: ServerCall;
  readonly #encode: (outcome: Outcome) => Uint8Array;

  constructor(context: CallContext, call: ServerCall, encode: (outcome: Outcome) => Uint8Array) {
    this.#context = context;
    this.#call = call;
    this.#encode = encode;
  }

  propose(kind: number, body: Uint8Array): void {
    this.#context.member.propose(kind, body, this, anonymous);
  }

  settle(outcome: Outcome): void {
    if (outcome.kind === "refused") this.fail(new KvError(outcome.code));
    else this.#call.respond(this.#encode(outcome));
  }

  fail(error: Error): void {
    failCall(this.#context, this.#call, error);
  }
}

/** Registers a method whose requests are proposed. `propose` may throw. */
export function unaryProposed<Request>(
  server: Methods,
  context: CallContext,
  path: string,
  decode: (bytes: Uint8Array) => Request,
  propose: (request: Request, call: ServerCall) => void,
): void {
  server.unary(path, (call) => {
    try {
      const refusal = frontRefusal(context, call);
      if (refusal !== undefined) throw refusal;
      propose(decode(call.message), call);
    } catch (error) {
      failCall(context, call, error);
    }
  });
}

/**
 * Registers a method with an asynchronous handler. Made for rare calls, which may wait for hours.
 *
 * @param run gets a signal that fires when the caller disconnects or its deadline passes.
 */
export function unaryAsync<Request>(
  server: Methods,
  context: CallContext,
  path: string,
  decode: (bytes: Uint8Array) => Request,
  run: (request: Request, signal: AbortSignal, call: ServerCall) => Promise<Uint8Array | readonly Uint8Array[]>,
): void {
  server.unary(path, (call) => {
    try {
      const refusal = frontRefusal(context, call);
      if (refusal !== undefined) throw refusal;
      const request = decode(call.ownMessage());
      const controller = new AbortController();
      call.onCancel(() => controller.abort());
      run(request, controller.signal, call)
        .then((response) => call.respond(response))
        .catch((error: unknown) => failCall(context, call, error));
    } catch (error) {
      failCall(context, call, error);
    }
  });
}

/**
 * Receives the messages of a streaming call. The connection's reader calls this listener, so an error that escaped
 * would end the process. A malformed message or an error of `take` therefore only ends the call.
 *
 * @param onFailed called after such an end. The call's own listener for cancellation is not called then.
 */
export function takeMessages<Request>(
  context: CallContext,
  stream: ServerStream,
  decode: (bytes: Uint8Array) => Request,
  take: (request: Request) => void,
  onFailed: () => void,
): void {
  stream.onMessage((message) => {
    try {
      take(decode(message));
    } catch (error) {
      if (error instanceof ProtoError) {
        stream.fail(Status.internal, `grpc: failed to unmarshal the received message: ${error.message}`);
      } else failCall(context, stream, error);
      onFailed();
    }
  });
}

/**
 * Receives the single request of a call where only the server streams. As in gRPC for Go, the call starts when the
 * client has half-closed, and fails with any other number of requests.
 *
 * @param onFailed called after such an end. The call's own listener for cancellation is not called then.
 */
export function takeOneRequest<Request>(
  context: CallContext,
  stream: ServerStream,
  decode: (bytes: Uint8Array) => Request,
  begin: (request: Request) => void,
  onFailed: () => void,
): void {
  const requests: Request[] = [];
  let isOver = false;
  const refuse = (received: string): void => {
    isOver = true;
    stream.fail(Status.internal, `cardinality violation: received ${received} non-client-streaming RPC`);
    onFailed();
  };
  const take = (request: Request): void => {
    if (!isOver && requests.push(request) > 1) refuse("multiple request messages for");
  };
  const hold = (bytes: Uint8Array): Request => {
    stream.holdRequest(bytes.length);
    // A copy, so that a small request does not keep a large chunk allocated for hours.
    return decode(copyBytes(bytes));
  };
  takeMessages(context, stream, hold, take, () => {
    isOver = true;
    onFailed();
  });
  stream.onHalfClose(() => {
    if (isOver) return;
    stream.holdRequest(0);
    const [request] = requests;
    if (request === undefined) refuse("no request message from");
    else begin(request);
  });
}
