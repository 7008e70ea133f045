import {
  type AlarmRequest,
  AlarmAction,
  AlarmType,
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
  encodeAlarmRequest,
  encodeCompactionResponse,
  encodeDeleteRangeRequest,
  encodeDeleteRangeResponse,
  encodePutResponse,
  encodeRangeResponse,
  encodeTxnResponse,
  KvError,
  type KvErrorCode,
  KVMethods,
  type RangeRequest,
  type TxnRequest,
} from "@quorate/api";
import type { Steps } from "@quorate/base";
import type { AnswerMemory, ServerCall } from "@quorate/grpc";
import type { ReadWaiter, Waiter } from "@quorate/member";
import {
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  decodeTxn,
  encodeTxn,
  isReadOnlyTxn,
  isSerializableTxn,
  hasRangeRevision,
  type Outcome,
  putCost,
  readsTooMuch,
  RequestKind,
  txnCost,
} from "@quorate/state";
import { type CallContext, failCall, frontRefusal, type Methods } from "../../calls/calls.ts";
import type { Headers } from "../../calls/header.ts";
import { sliceRange, type SlicesWorld } from "./range-slices.ts";
import { areLarge, deleteRangeParts, isLarge, txnParts } from "./response-parts.ts";
import { StepQueue } from "./step-queue.ts";
import { anonymous } from "@quorate/member";

interface CheckedTxn {
  readonly request: TxnRequest;
  /** The request for the log. Undefined if it only reads. */
  readonly body: Uint8Array | undefined;
}

/** A proposed write. It answers its call after it was applied. */
class WriteCall implements Waiter<Outcome> {
  readonly #service: KvService;
  readonly #call: ServerCall;

  constructor(service: KvService, call: ServerCall) {
    this.#service = service;
    this.#call = call;
  }

  settle(outcome: Outcome): void {
    this.#service.settle(this.#call, outcome);
  }

  fail(error: Error): void {
    this.#service.fail(this.#call, error);
  }
}

/** A read that waits for its read index. */
class ReadCall implements ReadWaiter {
  readonly #service: KvService;
  readonly #call: ServerCall;
  readonly #range: RangeRequest | undefined;
  readonly #txn: TxnRequest | undefined;

  constructor(service: KvService, call: ServerCall, range: RangeRequest | undefined, txn: TxnRequest | undefined) {
    this.#service = service;
    this.#call = call;
    this.#range = range;
    this.#txn = txn;
  }

  ready(): void {
    if (this.#range !== undefined) this.#service.read(this.#call, this.#range);
    else if (this.#txn !== undefined) this.#service.readTxn(this.#call, this.#txn);
  }

  fail(error: KvError): void {
    this.#service.fail(this.#call, error);
  }
}

/** `etcdserverpb.KV`. Each call creates one small object, but no promise and no timer. */
export class KvService {
  readonly #context: CallContext;
  readonly #headers: Headers;
  readonly #slices: SlicesWorld;
  readonly #steps: StepQueue;
  #alarmRaised = false;

  constructor(context: CallContext, headers: Headers, answers: AnswerMemory) {
    this.#context = context;
    this.#headers = headers;
    this.#slices = { headers, clock: context.clock, answers };
    this.#steps = new StepQueue(context.clock, (isFull) => context.member.holdEntries(isFull));
  }

  register(server: Methods): void {
    server.unary(KVMethods.range, (call) => this.#guard(call, () => this.#range(call)));
    server.unary(KVMethods.put, (call) => this.#guard(call, () => this.#put(call)));
    server.unary(KVMethods.deleteRange, (call) => this.#guard(call, () => this.#deleteRange(call)));
    server.unary(KVMethods.txn, (call) => this.#guard(call, () => this.#txn(call)));
    server.unary(KVMethods.compact, (call) => this.#guard(call, () => this.#compact(call)));
  }

  #guard(call: ServerCall, action: () => void): void {
    try {
      action();
    } catch (error) {
      failCall(this.#context, call, error);
    }
  }

  /** Answers a write. The applier calls this, so an error here must not stop it. */
  settle(call: ServerCall, outcome: Outcome): void {
    this.#guard(call, () => this.answer(call, outcome, true));
  }

  fail(call: ServerCall, error: Error): void {
    failCall(this.#context, call, error);
  }

  #refuseFront(call: ServerCall, isSerializableRange = false): void {
    const refusal = frontRefusal(this.#context, call, isSerializableRange);
    if (refusal !== undefined) throw refusal;
  }

  /**
   * @param body only requests with simple fields may reach the log as the client has sent them. Deletions and
   *   transactions are encoded again, as etcd does. Otherwise members of etcd would apply some of them differently: they
   *   read an empty `range_end` as "all further keys", and etcd 3.7 merges repeated fields.
   */
  #propose(call: ServerCall, kind: number, body: Uint8Array = call.message): void {
    this.#context.member.propose(kind, body, new WriteCall(this, call), anonymous);
  }

  #range(call: ServerCall): void {
    const request = decodeRangeRequest(call.message);
    this.#refuseFront(call, request.serializable);
    const code = checkRange(request);
    if (code !== undefined) throw new KvError(code);
    if (request.serializable) this.read(call, request);
    else this.#context.member.linearizable(new ReadCall(this, call, request, undefined));
  }

  /** Reads at once and answers. A large response is built in slices. */
  read(call: ServerCall, request: RangeRequest): void {
    this.#guard(call, () => {
      const { member, metrics } = this.#context;
      const startedMs = performance.now();
      if (request.rangeEnd.length > 0 && this.#readInSlices(call, request, startedMs)) return;
      const outcome = member.machine.kv.range(request);
      metrics.onRange(performance.now() - startedMs, outcome.kind !== "refused");
      this.answer(call, outcome);
    });
  }

  #readInSlices(call: ServerCall, request: RangeRequest, startedMs: number): boolean {
    const { member, metrics } = this.#context;
    return sliceRange(call, request, member, this.#slices, {
      done: () => metrics.onRange(performance.now() - startedMs, true),
      fail: (error) => {
        metrics.onRange(performance.now() - startedMs, false);
        this.fail(call, error);
      },
    });
  }

  readTxn(call: ServerCall, request: TxnRequest): void {
    const begin = (): Steps<Outcome> => this.#context.member.machine.kv.readOnlyTxn(request);
    this.#inSteps(call, begin, (outcome) => this.answer(call, outcome));
  }

  /** Does large work in parts. */
  #inSteps<T>(call: ServerCall, begin: () => Steps<T>, done: (result: T) => void): void {
    this.#steps.start(call, begin, done, (error) => failCall(this.#context, call, error));
  }

  /** Encodes and sends a large response. */
  #respondInSteps(call: ServerCall, steps: Steps<readonly Uint8Array[]>, isCommitted: boolean): void {
    const fail = (error: unknown): void => failCall(this.#context, call, error);
    this.#steps.encode(call, steps, isCommitted, (parts) => call.respond(parts), fail);
  }

  #put(call: ServerCall): void {
    this.#refuseFront(call);
    const request = decodePutRequest(call.message);
    this.checkQuota(putCost(request));
    const code = checkPut(request);
    if (code !== undefined) throw new KvError(code);
    this.#propose(call, RequestKind.put);
  }

  #deleteRange(call: ServerCall): void {
    this.#refuseFront(call);
    const request = decodeDeleteRangeRequest(call.message);
    const code = checkDeleteRange(request);
    if (code !== undefined) throw new KvError(code);
    this.#propose(call, RequestKind.deleteRange, encodeDeleteRangeRequest(request));
  }

  #txn(call: ServerCall): void {
    this.#refuseFront(call);
    const { message } = call;
    const begin = (): Steps<CheckedTxn> => this.#checkedTxn(message);
    this.#inSteps(call, begin, ({ request, body }) => {
      if (body !== undefined) this.#writeTxn(call, request, body);
      else if (isSerializableTxn(request)) this.readTxn(call, request);
      else this.#context.member.linearizable(new ReadCall(this, call, undefined, request));
    });
  }

  *#checkedTxn(message: Uint8Array): Steps<CheckedTxn> {
    const { txnOpsMax } = this.#context.member.options;
    const request = yield* decodeTxn(message, txnOpsMax);
    if (request === undefined) throw new KvError("tooManyOps");
    const cost = txnCost(request);
    if (cost > 0) this.checkQuota(cost);
    const code = yield* checkTxn(request, txnOpsMax);
    if (code !== undefined) throw new KvError(code);
    if (isReadOnlyTxn(request)) return { request, body: undefined };
    if (yield* readsTooMuch(request, this.#context.member.machine.store)) {
      const explanation =
        "The compares and nested ranges of this transaction would read millions of keys on all members. Use smaller ranges.";
      throw new KvError("tooManyOps", { explanation });
    }
    return { request, body: yield* encodeTxn(request, message.length) };
  }

  /**
   * Proposes a transaction. If a range in it names a revision, this member first checks that the revision can be read.
   */
  #writeTxn(call: ServerCall, request: TxnRequest, body: Uint8Array): void {
    if (!hasRangeRevision(request)) {
      this.#propose(call, RequestKind.txn, body);
      return;
    }
    this.#context.member.linearizable({
      ready: () => {
        const begin = (): Steps<KvErrorCode | undefined> => this.#context.member.machine.kv.unreadableRange(request);
        this.#inSteps(call, begin, (code) => {
          if (code !== undefined) throw new KvError(code);
          this.#propose(call, RequestKind.txn, body);
        });
      },
      fail: (error) => this.fail(call, error),
    });
  }

  #compact(call: ServerCall): void {
    this.#refuseFront(call);
    const request = decodeCompactionRequest(call.message);
    if (!request.physical) {
      this.#propose(call, RequestKind.compaction);
      return;
    }
    const { member } = this.#context;
    member.propose(
      RequestKind.compaction,
      call.message,
      {
        settle: (outcome) => {
          member.storage.whenCompacted().then(
            () => this.answer(call, outcome),
            (error: unknown) => this.fail(call, error instanceof Error ? error : new Error(String(error))),
          );
        },
        fail: (error) => this.fail(call, error),
      },
      anonymous,
    );
  }

  /** Refuses a write that would exceed the quota, and raises the NOSPACE alarm. */
  checkQuota(cost: number): void {
    const { member } = this.#context;
    if (member.machine.store.index.arena.isNearlyFull) {
      throw new KvError("noSpace", {
        reason: "INDEX_FULL",
        explanation:
          "The index has no room for further keys. Delete some, and compact up to the revision of the deletion.",
      });
    }
    // With this alarm, the applier refuses the request.
    if (member.machine.alarms.corrupt || !member.machine.overQuota(cost)) return;
    this.raiseNoSpace();
    throw new KvError("noSpace");
  }

  /**
   * Raises the NOSPACE alarm for this member. It does not repeat the request until the alarm is active or has failed.
   */
  raiseNoSpace(): void {
    const { member } = this.#context;
    if (this.#alarmRaised || member.machine.alarms.noSpace) return;
    this.#alarmRaised = true;
    const request: AlarmRequest = { action: AlarmAction.ACTIVATE, memberId: member.id, alarm: AlarmType.NOSPACE };
    const done = (): void => {
      this.#alarmRaised = false;
    };
    member.propose(RequestKind.alarm, encodeAlarmRequest(request), { settle: done, fail: done }, anonymous);
  }

  answer(call: ServerCall, outcome: Outcome, isCommitted = false): void {
    const header = this.#headers.at(outcome.revision);
    switch (outcome.kind) {
      case "put":
        call.respond(encodePutResponse({ header, prevKv: outcome.response.prevKv }));
        return;
      case "range":
        call.respond(encodeRangeResponse({ ...outcome.response, header }));
        return;
      case "deleteRange": {
        const response = { ...outcome.response, header };
        if (isLarge(response.prevKvs)) this.#respondInSteps(call, deleteRangeParts(response), isCommitted);
        else call.respond(encodeDeleteRangeResponse(response));
        return;
      }
      case "txn": {
        const response = { ...outcome.response, header };
        if (areLarge(response.responses)) this.#respondInSteps(call, txnParts(response), isCommitted);
        else call.respond(encodeTxnResponse(response));
        return;
      }
      case "compaction":
        call.respond(encodeCompactionResponse({ header }));
        return;
      case "refused":
        this.fail(call, new KvError(outcome.code));
        return;
      default:
        this.fail(call, new Error(`a KV call came to an outcome of kind ${outcome.kind}`));
    }
  }
}
