import { encodeStatusDetails, isOwnClient, KvError, ProtoError, refusalDetails, Status } from "@quorate/api";
import { AbortError, type Clock, errorText, type Logger } from "@quorate/base";
import { type Caller, type Client, ClientError, failureOf, type Fields } from "@quorate/client";
import { type AnswerMemory, type CallBase, deadlineNoticeMs, type FailDetails, type ServerStream } from "@quorate/grpc";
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

/** Passes on the explanation of a member. Refusals of the proxy itself get their own, or the default one. */
function detailsOf(error: KvError | ClientError, userAgent: string | undefined): FailDetails | undefined {
  const failure = failureOf(error);
  const { status, message, explanation } = failure ?? error;
  // etcd explains nothing, and a default explanation may not fit it.
  if (failure !== undefined && explanation === undefined) return undefined;
  if (error instanceof KvError) return refusalDetails(userAgent, status, error);
  return explanation === undefined ? undefined : { statusDetails: encodeStatusDetails(status, message, error) };
}

function refuse({ clock }: ProxyContext, call: CallBase, error: KvError | ClientError): void {
  // The status can differ from the one of the same error in etcd's table.
  const { status, message } = failureOf(error) ?? error;
  const userAgent = call.metadata.get("user-agent");
  const fail = (): void => call.fail(status, message, detailsOf(error, userAgent));
  const leftMs = (call.deadlineMs ?? 0) - clock.nowMs();
  // A member explains a deadline shortly before it. Clients of etcd would report that with another text.
  const isEarly = status === Status.deadlineExceeded && leftMs > 0 && leftMs < 2 * deadlineNoticeMs;
  if (isEarly && !isOwnClient(userAgent)) clock.startTimer(leftMs, fail);
  else fail();
}

/** Answers a call with the error of the cluster. */
export function failCall(context: ProxyContext, call: CallBase, error: unknown): void {
  if (error instanceof KvError || error instanceof ClientError) {
    refuse(context, call, error);
  } else if (error instanceof AbortError) call.fail(Status.canceled, "context canceled");
  else if (error instanceof ProtoError) {
    call.fail(Status.internal, `grpc: error unmarshalling request: ${error.message}`);
  } else {
    context.logger.log("error", "a call failed with an internal error", { method: call.path, error: errorText(error) });
    call.fail(Status.unknown, errorText(error));
  }
}
