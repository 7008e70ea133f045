/** Forwards calls to the cluster without looking into them. */
import { MaintenanceMethods } from "@quorate/api";
import { type Call, copyBytes, type StreamCall, type UnaryCall } from "@quorate/base";
import { failCall, signalOf } from "@quorate/calls";
import { type CallerRequest, type CallerStream, failureOf, type Repeat } from "@quorate/client";
import { smallMessageBytes } from "@quorate/grpc";
import { onBytesPassed } from "@quorate/platform";
import type { Converted } from "./message-parts.ts";
import { metadataOf, type ProxyContext } from "./context.ts";

/** A call waits this long until some member can be reached. Then its client gets the error. */
const searchMs = 2000;

export type Convert = (message: Uint8Array) => Uint8Array;
export type ConvertAnswer = (message: Uint8Array) => Converted;
export const unchanged: Convert = (message) => message;

export interface ForwardOptions {
  /** Whether the call may go to a second member if its outcome is unknown. */
  readonly repeat: Repeat;
  /** Default: the message of the client. */
  readonly message?: Uint8Array;
  /** Changes the answer of the cluster. */
  readonly convert?: ConvertAnswer;
  /** Called before the client gets the answer or an error. */
  readonly onEnd?: (isAnswered: boolean) => void;
  /** Cancels a read. A write always ends with its client's call, because a member would otherwise propose it later. */
  readonly signal?: AbortSignal | undefined;
  /** See `CallerRequest`. */
  readonly mayWait?: boolean;
}

/** Returns the options for a call to the cluster: the metadata and the remaining time of the client's call. */
export function requestOptions({ clock }: ProxyContext, call: Call, signal?: AbortSignal): CallerRequest {
  const { deadlineMs } = call;
  const timeoutMs = deadlineMs === undefined ? Number.POSITIVE_INFINITY : Math.max(1, deadlineMs - clock.nowMs());
  return { metadata: metadataOf(call), timeoutMs, searchMs, signal };
}

/** Converts a response and answers a call with it, now or after several turns. The client gets an error of `convert`. */
export function respond(context: ProxyContext, call: UnaryCall, response: Uint8Array, convert: ConvertAnswer): void {
  const fail = (error: unknown): void => failCall(context, call, error);
  // A large response has waited for memory before the proxy received it.
  const isReserved = response.length > smallMessageBytes;
  try {
    const converted = convert(response);
    if (converted instanceof Uint8Array) call.respond(converted, isReserved);
    else {
      // It still needs memory while it waits. The limit for unread responses includes it.
      const memory = context.answers().open(() => undefined, call.peer);
      memory.grow(response.length);
      converted
        .finally(() => memory.close())
        .then((parts) => call.respond(parts, isReserved))
        .catch(fail);
    }
  } catch (error) {
    fail(error);
  }
}

/** Answers a call with the answer of the cluster. */
export function forward(context: ProxyContext, call: UnaryCall, options: ForwardOptions): void {
  const { repeat, message = call.message, convert = unchanged, onEnd, mayWait } = options;
  const signal = repeat === "read" ? options.signal : signalOf(call);
  const fail = (error: unknown): void => {
    onEnd?.(false);
    failCall(context, call, error);
  };
  const answer = (response: Uint8Array): void => {
    onEnd?.(true);
    onBytesPassed(message.length);
    respond(context, call, response, convert);
  };
  const request = requestOptions(context, call, signal);
  context.caller.send(call.path, message, repeat, mayWait ? { ...request, mayWait } : request, answer, fail);
}

/**
 * Forwards all messages of a stream in both directions. A slow reader on one side holds back the other side. If a
 * message cannot be converted, the client gets the error. If a member cannot be dialled, the next one gets the stream.
 */
export function forwardStream(
  context: ProxyContext,
  stream: StreamCall,
  request: Convert = unchanged,
  response: Convert = unchanged,
): void {
  const convert = (message: Uint8Array, by: Convert, pass: (converted: Uint8Array) => void): void => {
    try {
      pass(by(message));
    } catch (error) {
      upstream.cancel();
      failCall(context, stream, error);
    }
  };
  /** The only request so far, for another attempt. These methods take one request. */
  let first: Uint8Array | undefined;
  let isHalfClosed = false;
  let attemptsLeft = context.caller.endpoints.length - 1;
  const onEnded = (error: Error): void => {
    if (attemptsLeft <= 0 || failureOf(error)?.unsent !== true) return failCall(context, stream, error);
    attemptsLeft -= 1;
    upstream = open();
    if (first !== undefined) upstream.write(first);
    if (isHalfClosed) upstream.end();
    stream.resume();
  };
  const open = (): CallerStream =>
    context.caller.stream(
      stream.path,
      {
        // Only the member that has begun a snapshot can finish it.
        leavesSilentMember: stream.path !== MaintenanceMethods.snapshot,
        message: (message) =>
          convert(message, response, (converted) => {
            if (!stream.write(converted)) upstream.pause();
          }),
        drained: () => stream.resume(),
        completed: () => stream.end(),
        ended: onEnded,
      },
      metadataOf(stream),
    );
  let upstream = open();
  stream.onDrain(() => upstream.resume());
  stream.onMessage((message) =>
    convert(message, request, (converted) => {
      if (first === undefined) first = copyBytes(converted);
      else attemptsLeft = 0;
      if (!upstream.write(converted)) stream.pause();
    }),
  );
  stream.onHalfClose(() => {
    isHalfClosed = true;
    upstream.end();
  });
  stream.onCancel(() => upstream.cancel());
}
