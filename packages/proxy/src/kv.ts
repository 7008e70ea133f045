import {
  AuthMethods,
  type CompactionRequest,
  decodePutResponse,
  decodeTxnRequest,
  decodeTxnResponse,
  type DeleteRangeRequest,
  encodeDeleteRangeRequest,
  encodeDeleteRangeResponse,
  encodePutRequest,
  encodePutResponse,
  encodeRangeRequest,
  encodeRangeResponse,
  encodeTxnRequest,
  encodeTxnResponse,
  KvError,
  KVMethods,
  newRequestOp,
  newTxnRequest,
  type PutRequest,
  type RangeRequest,
  Status,
  type TxnRequest,
  type TxnResponse,
} from "@quorate/api";
import { AbortError, concatBytes, emptyBytes, type UnaryCall } from "@quorate/base";
import { failCall, signalOf, FairWriteQueue } from "@quorate/calls";
import { smallMessageBytes } from "@quorate/grpc";
import { credentialsOf, metadataOf, type ProxyContext, type ProxyRoutes } from "./context.ts";
import { type Convert, type ConvertAnswer, forward, type ForwardOptions, requestOptions, respond } from "./forward.ts";
import { type Converted, convertMessage } from "./message-parts.ts";
import type { EncodedRange } from "./key-range.ts";
import type { Leasing, Send } from "./leasing/leasing.ts";
import { hasTooManyOps, revisionOf, writesOf } from "./kv-messages.ts";
import { Permits } from "./permits.ts";
import { RangeCache } from "./range-cache.ts";

const allKeys: EncodedRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** A larger transaction can contain very many operations, which would take long to decode. */
const decodedTxnBytesMax = 16 * 1024;
/** These calls can take a permission away. */
const restrictions = [
  AuthMethods.authEnable,
  AuthMethods.userDelete,
  AuthMethods.userChangePassword,
  AuthMethods.userRevokeRole,
  AuthMethods.roleDelete,
  AuthMethods.roleGrantPermission,
  AuthMethods.roleRevokePermission,
] as const;

const tokenOf = ({ metadata }: UnaryCall): string => metadata.get("token") ?? metadata.get("authorization") ?? "";

export interface KvProxyOptions {
  /** Serializable answers never go back to an older revision. */
  readonly ordersSerializable: boolean;
  /** Answers linearizable reads from memory. */
  readonly leasing: Leasing | undefined;
}

/** `etcdserverpb.KV`: forwards requests, and answers serializable reads from a cache. */
export class KvProxy {
  readonly #context: ProxyContext;
  /** A member sees all clients of the proxy as one connection, so the fair queuing must happen here. */
  readonly #writeQueue: FairWriteQueue;
  readonly #cache: RangeCache;
  readonly #permits: Permits;
  readonly #leasing: Leasing | undefined;
  /** The newest revision of a range. Undefined if serializable answers may go back. */
  #newest: number | undefined;

  constructor(context: ProxyContext, { ordersSerializable, leasing }: KvProxyOptions) {
    this.#context = context;
    this.#writeQueue = new FairWriteQueue(context.scheduler);
    this.#permits = new Permits(context);
    this.#leasing = leasing;
    this.#newest = ordersSerializable ? 0 : undefined;
    const cacheBytesMax = (): number => context.pool.cacheBytesMax(context.memory.rangeCache);
    this.#cache = new RangeCache(context.metrics, () => context.clock.nowMs(), cacheBytesMax);
  }

  register(routes: ProxyRoutes): void {
    routes.unary(KVMethods.range, (request, call) => this.#range(request, call));
    routes.unary(KVMethods.put, (request, call) => this.#put(request, call));
    routes.unary(KVMethods.deleteRange, (request, call) => this.#deleteRange(request, call));
    routes.rawUnary(KVMethods.txn, (call) => this.#txn(call));
    routes.unary(KVMethods.compact, (request, call) => this.#compact(request, call));
    routes.rawStream(KVMethods.rangeStream, (stream) =>
      stream.fail(Status.unimplemented, "RangeStream is not supported by the gRPC proxy"),
    );
    const onEnd = (): void => this.#permits.clear();
    for (const path of restrictions)
      routes.rawUnary(path, (call) => forward(this.#context, call, { repeat: "write", onEnd }));
  }

  #range(request: RangeRequest, call: UnaryCall): void {
    const user = tokenOf(call);
    const leased = this.#leasing?.cached(request, user);
    if (leased !== undefined) {
      this.#answerFromMemory(call, request, encodeRangeResponse(leased));
      return;
    }
    const id = RangeCache.idOf(request, user);
    if (request.serializable) {
      const cached = this.#cache.get(id, request);
      if (cached !== undefined && !this.#isOlder(cached)) {
        this.#answerFromMemory(call, request, cached);
        return;
      }
    } else if (this.#leasing !== undefined) {
      const onRead = this.#permits.beginRead(user && id);
      this.#leasing
        .read(request, user, this.#sendAs(call))
        .then((answer) => {
          if (answer === undefined) return this.#forwardRange(call, request, id);
          onRead();
          call.respond(encodeRangeResponse(answer));
        })
        // Also catches the refusal of an invalid request by `#forwardRange`.
        .catch((error: unknown) => failCall(this.#context, call, error));
      return;
    }
    this.#forwardRange(call, request, id);
  }

  #answerFromMemory(call: UnaryCall, request: RangeRequest, answer: Uint8Array): void {
    const user = tokenOf(call);
    // Only a forwarded read can wait for memory.
    if (answer.length > smallMessageBytes && this.#context.answers().needsReservation(answer.length))
      return this.#forwardRange(call, request, RangeCache.idOf(request, user));
    const permit = this.#permits.check(user && RangeCache.idOf(request, user), () => credentialsOf(call), request);
    if (permit === true) call.respond(answer);
    else permit.then(() => call.respond(answer)).catch((error: unknown) => failCall(this.#context, call, error));
  }

  #forwardRange(call: UnaryCall, request: RangeRequest, id: string): void {
    const { namespace } = this.#context;
    const { writes } = this.#cache;
    const message = namespace.isEmpty ? call.message : encodeRangeRequest(namespace.range(request));
    const keep = <T extends Uint8Array | readonly Uint8Array[]>(stripped: T): T => {
      this.#cache.add(id, request, stripped, writes);
      return stripped;
    };
    const onRead = this.#permits.beginRead(tokenOf(call) && id);
    const convert = (answer: Uint8Array): Converted => {
      onRead();
      if (this.#newest !== undefined) this.#newest = Math.max(this.#newest, revisionOf(answer));
      const stripped = this.#strip(answer, "encodedRangeResponse");
      return stripped instanceof Promise ? stripped.then(keep) : keep(stripped);
    };
    const isLarge = request.rangeEnd.length > 0 && !request.countOnly;
    const signal = isLarge ? signalOf(call) : undefined;
    if (this.#newest === undefined || !request.serializable) {
      forward(this.#context, call, { repeat: "read", message, convert, signal });
    } else this.#rangeInOrder(call, { message, convert, signal, request: namespace.range(request) });
  }

  /** Removes the namespace from the answer of the cluster. */
  #strip(
    answer: Uint8Array,
    shape: "encodedRangeResponse" | "encodedDeleteResponse" | "encodedTxnResponse",
  ): Converted {
    const { scheduler, namespace } = this.#context;
    return namespace.isEmpty ? answer : convertMessage(scheduler, answer, namespace[shape]);
  }

  /** If the member is behind, asks again for the newest revision. */
  #rangeInOrder(
    call: UnaryCall,
    {
      message,
      convert,
      signal,
      request,
    }: Pick<ForwardOptions, "signal"> & {
      readonly message: Uint8Array;
      readonly convert: ConvertAnswer;
      readonly request: RangeRequest;
    },
  ): void {
    const ask = (text: Uint8Array): Promise<Uint8Array> =>
      this.#context.caller.call(call.path, text, "read", { metadata: metadataOf(call), signal });
    const run = async (): Promise<Uint8Array> => {
      const answer = await ask(message);
      return this.#isOlder(answer) ? ask(encodeRangeRequest({ ...request, serializable: false })) : answer;
    };
    run().then(
      (answer) => respond(this.#context, call, answer, convert),
      (error: unknown) => failCall(this.#context, call, error),
    );
  }

  /** Tells whether a client may have seen a newer revision than the one of this answer. */
  #isOlder(answer: Uint8Array): boolean {
    return this.#newest !== undefined && revisionOf(answer) < this.#newest;
  }

  /** Forwards a write. Cached answers are removed twice, because others may be added while it runs. */
  #write(
    call: UnaryCall,
    writes: readonly EncodedRange[],
    options: Pick<ForwardOptions, "message" | "convert"> = {},
  ): void {
    const { message = call.message } = options;
    const onEnd = (isAnswered: boolean): void => {
      this.#writeQueue.end(write, isAnswered);
      this.#cache.invalidate(writes);
    };
    const begin = (): void => {
      try {
        if (call.cancelled) throw new AbortError("the client has cancelled the call");
        this.#cache.invalidate(writes);
        forward(this.#context, call, { repeat: "write", ...options, message, onEnd });
      } catch (error) {
        onEnd(false);
        failCall(this.#context, call, error);
      }
    };
    const write = { peer: call.peer, bytes: message.length, begin };
    this.#writeQueue.add(write);
  }

  #put(request: PutRequest, call: UnaryCall): void {
    const { namespace } = this.#context;
    const writes = [{ key: request.key, rangeEnd: emptyBytes }];
    if (this.#leasing !== undefined) {
      const txn = { ...newTxnRequest(), success: [{ ...newRequestOp(), requestPut: request }] };
      this.#writeLeased(call, txn, writes, ({ header, responses }) =>
        encodePutResponse({ ...responses[0]?.responsePut, header }),
      );
    } else if (namespace.isEmpty) this.#write(call, writes);
    else {
      this.#write(call, writes, {
        message: encodePutRequest({ ...request, key: namespace.key(request.key) }),
        convert: (answer) => {
          const response = decodePutResponse(answer);
          if (response.prevKv === undefined) return answer;
          return encodePutResponse({ ...response, prevKv: namespace.stripPair(response.prevKv) });
        },
      });
    }
  }

  #deleteRange(request: DeleteRangeRequest, call: UnaryCall): void {
    const { namespace } = this.#context;
    if (this.#leasing !== undefined) {
      const txn = { ...newTxnRequest(), success: [{ ...newRequestOp(), requestDeleteRange: request }] };
      this.#writeLeased(call, txn, [request], ({ header, responses }) =>
        encodeDeleteRangeResponse({ ...responses[0]?.responseDeleteRange, header }),
      );
    } else if (namespace.isEmpty) this.#write(call, [request]);
    else {
      this.#write(call, [request], {
        message: encodeDeleteRangeRequest(namespace.range(request)),
        convert: (answer) => this.#strip(answer, "encodedDeleteResponse"),
      });
    }
  }

  #txn(call: UnaryCall): void {
    const { namespace } = this.#context;
    if (this.#leasing === undefined && call.message.length > decodedTxnBytesMax) {
      this.#largeTxn(call).catch((error: unknown) => failCall(this.#context, call, error));
      return;
    }
    if (this.#leasing !== undefined && hasTooManyOps(call.message)) throw new KvError("tooManyOps");
    const request = decodeTxnRequest(call.message);
    const writes = writesOf(request);
    if (this.#leasing !== undefined && writes.length > 0) this.#writeLeased(call, request, writes, encodeTxnResponse);
    else if (namespace.isEmpty) this.#write(call, writes);
    else this.#write(call, writes, { message: encodeTxnRequest(namespace.txn(request)), convert: this.#stripTxn });
  }

  async #largeTxn(call: UnaryCall): Promise<void> {
    const { scheduler, namespace } = this.#context;
    if (namespace.isEmpty) {
      this.#write(call, [allKeys]);
      return;
    }
    const converted = await convertMessage(scheduler, call.message, namespace.encodedTxn);
    if (call.cancelled) throw new AbortError("the client has cancelled the call");
    const message = converted instanceof Uint8Array ? converted : concatBytes(converted);
    this.#write(call, [allKeys], { message, convert: this.#stripTxn });
  }

  readonly #stripTxn: ConvertAnswer = (answer) => this.#strip(answer, "encodedTxnResponse");

  /** Writes after other proxies have released the keys. */
  #writeLeased(
    call: UnaryCall,
    txn: TxnRequest,
    writes: readonly EncodedRange[],
    encode: (response: TxnResponse) => Uint8Array,
  ): void {
    this.#cache.invalidate(writes);
    (this.#leasing as Leasing)
      .write(txn, writes, this.#sendAs(call), tokenOf(call))
      .finally(() => this.#cache.invalidate(writes))
      .then((response) => call.respond(encode(response)))
      .catch((error: unknown) => failCall(this.#context, call, error));
  }

  /** Returns a function that sends transactions with the credentials and the deadline of a call. */
  #sendAs(call: UnaryCall): Send {
    const { namespace } = this.#context;
    return async (txn) => {
      if (call.cancelled) throw new AbortError("the client has cancelled the call");
      const message = encodeTxnRequest(namespace.txn(txn));
      const answer = await this.#context.caller.call(
        KVMethods.txn,
        message,
        "write",
        requestOptions(this.#context, call, signalOf(call)),
      );
      const response = decodeTxnResponse(answer);
      return namespace.isEmpty ? response : namespace.stripTxn(response);
    };
  }

  #compact({ revision, physical }: CompactionRequest, call: UnaryCall): void {
    const convert: Convert = (answer) => {
      if (physical) this.#cache.compact(revision);
      return answer;
    };
    forward(this.#context, call, { repeat: "write", convert });
  }
}
