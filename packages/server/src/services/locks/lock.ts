import {
  decodeLockRequest,
  decodeUnlockRequest,
  encodeDeleteRangeRequest,
  encodeLockResponse,
  encodeUnlockResponse,
  KvError,
  type KvErrorCode,
  LockMethods,
  newDeleteRangeRequest,
  Status,
} from "@quorate/api";
import { copyBytes } from "@quorate/base";
import type { CallBase, ServerCall } from "@quorate/grpc";
import { checkDeleteRange, RequestKind } from "@quorate/state";
import { type CallContext, type Methods, proposed, unaryAsync } from "../../calls/calls.ts";
import { type Contest, noValue } from "../contest.ts";
import { ContestError } from "../contest-error.ts";
import type { Headers } from "../../calls/header.ts";

/** Registers a method of the lock service or the election service. */
export function contestMethod<Request>(
  server: Methods,
  context: CallContext,
  path: string,
  decode: (bytes: Uint8Array) => Request,
  run: (request: Request, signal: AbortSignal, call: ServerCall) => Promise<Uint8Array>,
): void {
  unaryAsync(server, context, path, decode, async (request, signal, call) => {
    try {
      return await run(request, signal, call);
    } catch (error) {
      failContest(context, call, error);
      throw error;
    }
  });
}

/**
 * These errors keep their gRPC codes: deadline and cancellation, because Go's gRPC library knows them, and a stopping
 * member, so that clients turn to another one.
 */
const keepCodes: ReadonlySet<string> = new Set<KvErrorCode>(["contextDeadlineExceeded", "contextCanceled", "stopped"]);

/** Answers with the gRPC code that etcd's locks and elections use. Other errors are left to the caller. */
export function failContest({ refusals }: Pick<CallContext, "refusals">, call: CallBase, error: unknown): void {
  if (!(error instanceof KvError)) return;
  refusals.refuse(call, error, keepCodes.has(error.code) ? error.status : Status.unknown);
}

/** `v3lockpb.Lock`. */
export function registerLock(server: Methods, context: CallContext, headers: Headers, contest: Contest): void {
  contestMethod(server, context, LockMethods.lock, decodeLockRequest, async (request, signal, call) => {
    const name = copyBytes(request.name);
    const entry = await contest.enter(name, request.lease, noValue);
    // This function keeps the request while it waits, so the request must not keep the message.
    request.name = name;
    call.forgetMessage(name.length);
    const revision = await contest.whenFirst(name, entry, signal);
    if (revision === undefined) throw new ContestError("mutex: session is expired");
    return encodeLockResponse({ header: headers.at(revision), key: entry.key });
  });
  contestMethod(server, context, LockMethods.unlock, decodeUnlockRequest, async ({ key }) => {
    const request = { ...newDeleteRangeRequest(), key };
    const code = checkDeleteRange(request);
    if (code !== undefined) throw new KvError(code);
    const body = encodeDeleteRangeRequest(request);
    const { revision } = await proposed(context.member, RequestKind.deleteRange, body);
    return encodeUnlockResponse({ header: headers.at(revision) });
  });
}
