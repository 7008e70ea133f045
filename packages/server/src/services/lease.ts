import {
  decodeLeaseGrantRequest,
  decodeLeaseKeepAliveRequest,
  decodeLeaseLeasesRequest,
  decodeLeaseRevokeRequest,
  decodeLeaseTimeToLiveRequest,
  encodeLeaseGrantRequest,
  encodeLeaseGrantResponse,
  encodeLeaseKeepAliveResponse,
  encodeLeaseLeasesResponse,
  encodeLeaseRevokeResponse,
  encodeLeaseTimeToLiveResponse,
  KvError,
  LeaseMethods,
} from "@quorate/api";
import { type LeaseId, TurnGate } from "@quorate/base";
import type { ServerStream } from "@quorate/grpc";
import { leaseCost, type Outcome, RequestKind } from "@quorate/state";
import {
  type CallContext,
  failCall,
  type Methods,
  proposed,
  ProposedCall,
  streamRefusal,
  takeMessages,
  unaryAsync,
  unaryProposed,
} from "../calls/calls.ts";
import type { Headers } from "../calls/header.ts";
import type { KvService } from "./kv/kv.ts";
import type { OpenStreams } from "../calls/open-streams.ts";

const noLease = 0n as LeaseId;
/** Maximum number of renewals of one stream that wait for an answer. Then the server stops reading from the client. */
const renewalsMax = 1000;
/** Maximum number of renewals of all streams that begin in one turn. */
const renewalsPerTurn = 128;

/** @throws KvError if the database or the memory has no room for another lease. */
function checkRoom({ machine, options }: CallContext["member"], kv: Pick<KvService, "checkQuota">): void {
  kv.checkQuota(leaseCost);
  const count = machine.leases.size;
  if (count < (options.leasesMax ?? Number.POSITIVE_INFINITY)) return;
  throw new KvError("noSpace", {
    reason: "TOO_MANY_LEASES",
    details: { leases: String(count) },
    explanation:
      `The cluster has ${count} leases, and this member has no memory for more. Revoke some, or start all members ` +
      "with a larger heap: NODE_OPTIONS=--max-old-space-size=MEGABYTES.",
  });
}

/** Grants a lease. The server chooses the id if the request has none. */
export async function grantLease(
  { member }: Pick<CallContext, "member">,
  kv: Pick<KvService, "checkQuota">,
  ttl: number,
): Promise<LeaseId> {
  checkRoom(member, kv);
  const id = member.newLeaseId();
  await proposed(member, RequestKind.leaseGrant, encodeLeaseGrantRequest({ id, ttl }));
  return id;
}

/** `etcdserverpb.Lease`. */
export function registerLease(
  server: Methods,
  context: CallContext,
  headers: Headers,
  kv: KvService,
  streams: OpenStreams,
): void {
  const { member } = context;
  unaryProposed(server, context, LeaseMethods.leaseGrant, decodeLeaseGrantRequest, ({ id: asked, ttl }, call) => {
    checkRoom(member, kv);
    const id = asked === noLease ? member.newLeaseId() : asked;
    const encode = (outcome: Outcome): Uint8Array => {
      const granted = outcome.kind === "leaseGrant" ? (outcome.response.ttl ?? ttl) : ttl;
      return encodeLeaseGrantResponse({ header: headers.now(), id, ttl: granted });
    };
    new ProposedCall(context, call, encode).propose(RequestKind.leaseGrant, encodeLeaseGrantRequest({ id, ttl }));
  });
  unaryProposed(server, context, LeaseMethods.leaseRevoke, decodeLeaseRevokeRequest, (_request, call) => {
    const encode = (): Uint8Array => encodeLeaseRevokeResponse({ header: headers.now() });
    new ProposedCall(context, call, encode).propose(RequestKind.leaseRevoke, call.message);
  });
  const timeToLive = decodeLeaseTimeToLiveRequest;
  unaryAsync(server, context, LeaseMethods.leaseTimeToLive, timeToLive, async ({ id, keys: withKeys }, signal) => {
    const { ttlSeconds, grantedTtlSeconds, encodedKeys } = await member.leases.timeToLive(id, withKeys, signal);
    const response = { header: headers.now(), id, ttl: ttlSeconds, grantedTtl: grantedTtlSeconds };
    return [encodeLeaseTimeToLiveResponse(response), ...encodedKeys];
  });
  unaryAsync(server, context, LeaseMethods.leaseLeases, decodeLeaseLeasesRequest, async () => {
    const parts = await member.leases.list();
    return [encodeLeaseLeasesResponse({ header: headers.now() }), ...parts];
  });
  const gate = new TurnGate(context.clock, renewalsPerTurn);
  server.stream(LeaseMethods.leaseKeepAlive, (stream) => {
    const refusal = streamRefusal(context, stream);
    if (refusal === undefined) new KeepAliveStream(stream, context, headers, streams, gate).start();
    else failCall(context, stream, refusal);
  });
}

/** A keep-alive stream. It answers renewals in the order of the requests. */
class KeepAliveStream {
  readonly #stream: ServerStream;
  readonly #context: CallContext;
  readonly #headers: Headers;
  readonly #streams: OpenStreams;
  readonly #gate: TurnGate;
  readonly #controller = new AbortController();
  #ids: LeaseId[] = [];
  #isRunning = false;
  #isHalfClosed = false;

  constructor(stream: ServerStream, context: CallContext, headers: Headers, streams: OpenStreams, gate: TurnGate) {
    this.#gate = gate;
    this.#stream = stream;
    this.#context = context;
    this.#headers = headers;
    this.#streams = streams;
  }

  start(): void {
    const stop = (): void => this.#stop();
    const decode = decodeLeaseKeepAliveRequest;
    takeMessages(this.#context, this.#stream, decode, ({ id }) => this.#take(id), stop);
    this.#stream.onCancel(stop);
    this.#stream.onDrain(() => this.#go());
    this.#stream.onHalfClose(() => {
      this.#isHalfClosed = true;
      this.#endWhenDone();
    });
    this.#streams.add(this.#stream, (error) => this.#fail(error));
  }

  #take(id: LeaseId): void {
    this.#ids.push(id);
    if (this.#ids.length >= renewalsMax) this.#stream.pause();
    this.#go();
  }

  #go(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#run().catch((error: unknown) => this.#fail(error));
  }

  async #run(): Promise<void> {
    let takesMore = true;
    while (this.#ids.length > 0 && takesMore && !this.#controller.signal.aborted) {
      const ids = this.#ids;
      this.#ids = [];
      this.#stream.resume();
      for (const id of ids) {
        const later = this.#gate.enter();
        if (later !== undefined) await later;
        if (this.#controller.signal.aborted) return;
        const header = this.#headers.now();
        const ttl = await this.#context.member.leases.keepAlive(id, this.#controller.signal);
        if (this.#controller.signal.aborted) return;
        takesMore = this.#stream.write(encodeLeaseKeepAliveResponse({ header, id, ttl }));
      }
    }
    this.#isRunning = false;
    if (takesMore && this.#ids.length > 0) this.#go();
    this.#endWhenDone();
  }

  #endWhenDone(): void {
    if (!this.#isHalfClosed || this.#isRunning || this.#ids.length > 0) return;
    this.#streams.remove(this.#stream);
    this.#stream.end();
  }

  #fail(error: unknown): void {
    if (this.#controller.signal.aborted) return;
    this.#stop();
    failCall(this.#context, this.#stream, error);
  }

  #stop(): void {
    this.#controller.abort();
    this.#ids = [];
    this.#streams.remove(this.#stream);
  }
}
