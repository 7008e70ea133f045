import { encodeStatusDetails, isOwnClient, KvError, refusalDetails, Status } from "@quorate/api";
import type {
  ResponseLimiter,
  Call,
  CallServer,
  Clock,
  FailDetails,
  MemoryPool,
  ProxyMemorySizes,
  Scheduler,
} from "@quorate/base";
import { type FailContext, ofUnknownOutcome, Routes } from "@quorate/calls";
import { type Caller, type Client, ClientError, failureOf, type Fields, isOutcomeUnknown } from "@quorate/client";
import { deadlineNoticeMs } from "@quorate/grpc";
import type { Namespace } from "./namespace.ts";
import type { ProxyMetrics } from "./metrics.ts";

/** What all services of the proxy share. */
export interface ProxyContext extends FailContext {
  /** Sends the calls of clients to the cluster. It has no user, so none can be lent to a client. */
  readonly caller: Caller;
  /** For calls of the proxy itself, with its own user. */
  readonly client: Client;
  readonly namespace: Namespace;
  readonly metrics: ProxyMetrics;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The limits of the memory budgets. */
  readonly memory: ProxyMemorySizes;
  readonly pool: MemoryPool;
  /** Limits the memory for responses. */
  answers(): ResponseLimiter;
}

/** Where the proxy registers its handlers. It admits all calls, because the cluster checks them. */
export type ProxyRoutes = Routes<void>;

export const proxyRoutes = (server: CallServer, context: FailContext): ProxyRoutes =>
  new Routes([server], context, () => undefined);

/** Tells whether a header belongs to the connection of the client. All others travel with the call. */
function isOfConnection(name: string): boolean {
  return name === "content-type" || name === "user-agent" || name === "te" || name.startsWith("grpc-");
}

const noFields: Fields = [];

/** Returns the metadata of a call for the cluster, for example the token of the user. */
export function metadataOf(call: Call): Fields {
  const pairs = call.metadata.pairs();
  let fields: [string, string][] | undefined;
  for (let i = 0; i < pairs.length; i += 2) {
    const name = pairs[i] as string;
    if (!isOfConnection(name)) (fields ??= []).push([name, pairs[i + 1] as string]);
  }
  return fields ?? noFields;
}

/** Returns the part of the metadata that tells who the user is. */
export function credentialsOf(call: Call): Fields {
  return metadataOf(call).filter(([name]) => name === "token" || name === "authorization");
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

function refuse(clock: Clock, call: Call, error: KvError | ClientError): void {
  // The status can differ from the one of the same error in etcd's table.
  const { status, message } = failureOf(error) ?? error;
  const userAgent = call.metadata.get("user-agent");
  const details = detailsOf(error, userAgent);
  const fail = (): void =>
    call.fail(status, message, isOutcomeUnknown(error) ? ofUnknownOutcome(call, details) : details);
  const leftMs = (call.deadlineMs ?? 0) - clock.nowMs();
  // A member explains a deadline shortly before it. Clients of etcd would report that with another text.
  const isEarly = status === Status.deadlineExceeded && leftMs > 0 && leftMs < 2 * deadlineNoticeMs;
  if (isEarly && !isOwnClient(userAgent)) clock.startTimer(leftMs, fail);
  else fail();
}

/** Answers calls with the errors of the cluster. */
export const proxyRefusals = (clock: Clock): FailContext["refusals"] => ({
  answer(call, error) {
    const isExpected = error instanceof KvError || error instanceof ClientError;
    if (isExpected) refuse(clock, call, error);
    return isExpected;
  },
});
