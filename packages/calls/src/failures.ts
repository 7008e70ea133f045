import { ProtoError, Status } from "@quorate/api";
import {
  AbortError,
  type Call,
  errorText,
  type FailDetails,
  InvariantError,
  type Logger,
  type UnaryCall,
} from "@quorate/base";
import { methods } from "./methods.ts";

/** What a program needs to answer calls with errors. */
export interface FailContext {
  readonly logger: Logger;
  /** `answer` ends a call with an error that this program expects. It returns false for any other error. */
  readonly refusals: { answer(call: Call, error: unknown): boolean };
  /** Called after an `InvariantError`. */
  onFatal?(error: unknown): void;
}

/** Returns the details for an error after which a write may be applied. A read keeps its own, so that it is retried. */
export function ofUnknownOutcome(
  { path, readType }: Call & Pick<UnaryCall, "readType">,
  details?: FailDetails,
): FailDetails | undefined {
  const isWrite = methods.get(path)?.repeat === "write" && readType === undefined;
  return isWrite ? { ...details, mayTakeEffect: true } : details;
}

/** Answers a call with an error. An unexpected error is logged, so clients must not be able to cause it. */
export function failCall(context: FailContext, call: Call, error: unknown): void {
  if (context.refusals.answer(call, error)) return;
  if (error instanceof ProtoError) call.fail(Status.internal, `grpc: error unmarshalling request: ${error.message}`);
  else if (error instanceof AbortError) call.fail(Status.canceled, "context canceled", ofUnknownOutcome(call));
  else {
    context.logger.log("error", "a gRPC call failed with an internal error", {
      method: call.path,
      error: String(error),
      stacktrace: error instanceof Error ? (error.stack ?? "") : "",
    });
    call.fail(Status.unknown, errorText(error), ofUnknownOutcome(call));
    if (error instanceof InvariantError) context.onFatal?.(error);
  }
}
