import { encodeStatusDetails, KvError, ProtoError, Status } from "@quorate/api";
import { AbortError, type Clock, errorText, type Logger } from "@quorate/base";
import { type Caller, type Client, ClientError, failureOf, type Fields } from "@quorate/client";
import type { AnswerMemory, CallBase, FailDetails, ServerStream } from "@quorate/grpc";
import type { Namespace } from "./namespace.ts";
import type { ProxyMetrics } from "./metrics.ts";

/** What all services of the proxy share. */
export interface ProxyContext {
  /** Sends calls to the cluster. */
  readonly caller: Caller;
  /** The same connections, for calls of the proxy itself. */
  readonly client: Client;
  readonly namespace: Namespace;
  readonly metrics: ProxyMetrics;
  readonly logger: Logger;
  readonly clock: Clock;
  /** Limits the memory for responses. */
  answers(): Pick<AnswerMemory, "open">;
}

/** Tells whether a header belongs to the connection of the client. All others travel with the call. */
function isOfConnection(name: string): boolean {
  return name === "content-type" || name === "user-agent" || name === "te" || name.startsWith("grpc-");
}

const noFields: Fields = [];

/** Returns the metadata of a call for the cluster, for example the token of the user. */
export function metadataOf(call: CallBase): Fields {
  const pairs = call.metadata.pairs();
  let fields: [string, string][] | undefined;
  for (let i = 0; i < pairs.length; i += 2) {
    const name = pairs[i] as string;
    if (!isOfConnection(name)) (fields ??= []).push([name, pairs[i + 1] as string]);
  }
  return fields ?? noFields;
}

/** Returns the part of the metadata that tells who the user is. */
export function credentialsOf(call: CallBase): Fields {
  return [...call.metadata].filter(([name]) => name === "token" || name === "authorization");
}

/**
 * Receives the messages of a stream. A malformed message ends it.
 *
 * @param close called after such an end, and when the client has cancelled the stream.
 */
export function takeMessages<Request>(
  stream: ServerStream,
  decode: (message: Uint8Array) => Request,
  take: (request: Request) => void,
  close: () => void,
): void {
  stream.onMessage((message) => {
    try {
      take(decode(message));
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
      close();
      stream.fail(Status.internal, `grpc: failed to unmarshal the received message: ${error.message}`);
    }
  });
  stream.onCancel(close);
}

/** Answers a call with the error of the cluster. */
export function failCall(context: ProxyContext, call: CallBase, error: unknown): void {
  if (error instanceof KvError || error instanceof ClientError) {
    // The status can differ from the one of the same error in etcd's table.
    const failure = failureOf(error) ?? error;
    const { status, message } = failure;
    const isExplained = failure.explanation !== undefined || failure.reason !== undefined;
    const details: FailDetails = isExplained ? { statusDetails: encodeStatusDetails(status, message, failure) } : {};
    call.fail(status, message, details);
  } else if (error instanceof AbortError) call.fail(Status.canceled, "context canceled");
  else if (error instanceof ProtoError) {
    call.fail(Status.internal, `grpc: error unmarshalling request: ${error.message}`);
  } else {
    context.logger.log("error", "a call failed with an internal error", { method: call.path, error: errorText(error) });
    call.fail(Status.unknown, errorText(error));
  }
}
