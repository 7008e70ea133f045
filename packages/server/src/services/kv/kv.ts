import {
  type CompactionRequest,
  type DeleteRangeRequest,
  encodeCompactionResponse,
  encodeDeleteRangeRequest,
  encodeDeleteRangeResponse,
  encodePutResponse,
  encodeRangeResponse,
  encodeTxnResponse,
  KvError,
  type KvErrorCode,
  KVMethods,
  type PutRequest,
  type RangeRequest,
  type TxnRequest,
} from "@quorate/api";
import { AbortError, type ResponseLimiter, type Call, type Steps, type UnaryCall } from "@quorate/base";
import { failCall } from "@quorate/calls";
import type { ReadWaiter } from "@quorate/member";
import {
  type Requester,
  type AuthStore,
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  decodeTxn,
  type Denial,
  encodeTxn,
  hasRangeRevision,
  isReadOnlyTxn,
  isSerializableTxn,
  type ApplyResult,
  putCost,
  readsTooMuch,
  RequestKind,
  txnCost,
} from "@quorate/state";
import { refuse } from "../../auth/users.ts";
import { queueWrite } from "../../calls/client-write.ts";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { LargeCalls } from "./large-calls.ts";
import { sliceRange, type SlicesContext } from "./range-slices.ts";
import { ResponseBudget } from "./response-budget.ts";
import { areLarge, deleteRangeParts, isLarge, txnParts } from "./response-parts.ts";
import { expectedDeletionBytes, expectedOpsBytes } from "./response-size.ts";

/** A write whose response is expected to be larger reserves memory for it. */
const unreservedWriteBytesMax = 64 * 1024;

interface CheckedTxn {
  readonly request: TxnRequest;
  /** The request for the log. Undefined if it only reads. */
  readonly body: Uint8Array | undefined;
}

/** A read that waits for its read index. */
class ReadCall implements ReadWaiter {
  readonly #service: KvService;
  readonly #call: UnaryCall;
  readonly #who: Requester;
  readonly #range: RangeRequest | undefined;
  readonly #txn: TxnRequest | undefined;

  constructor(
    service: KvService,
    call: UnaryCall,
    who: Requester,
    range: RangeRequest | undefined,
    txn: TxnRequest | undefined,
  ) {
    this.#who = who;
    this.#service = service;
    this.#call = call;
    this.#range = range;
    this.#txn = txn;
  }

  ready(): void {
    if (this.#range !== undefined) this.#service.read(this.#call, this.#who, this.#range);
    else if (this.#txn !== undefined) this.#service.readTxn(this.#call, this.#who, this.#txn);
  }

  fail(error: KvError): void {
    if (this.#txn === undefined) this.#service.fail(this.#call, error);
    else this.#service.retryRead(this.#call, error, () => this.ready());
  }
}

/** `etcdserverpb.KV`. Each call creates only small objects, but no promise and no timer. */
export class KvService {
  readonly #context: CallContext;
  readonly #slices: SlicesContext;
  readonly #large: LargeCalls;
  /** The calls that have needed a reservation. */
  readonly #budgets: WeakMap<Call, ResponseBudget> = new WeakMap();

  constructor(context: CallContext, answers: ResponseLimiter) {
    this.#context = context;
    this.#slices = { headers: context.headers, scheduler: context.scheduler, answers };
    this.#large = new LargeCalls(
      context.scheduler.transactions,
      context.member.txnResponses,
      (call, error) => this.fail(call, error),
      (isFull) => context.member.holdEntries(isFull),
    );
  }

  register(routes: ServiceRoutes): void {
    routes.unary(KVMethods.range, (request, call, who) => this.#range(request, call, who));
    routes.unary(KVMethods.put, (request, call, who) => this.#put(request, call, who));
    routes.unary(KVMethods.deleteRange, (request, call, who) => this.#deleteRange(request, call, who));
    routes.rawUnary(KVMethods.txn, (call, who) => this.#txn(call, who));
    routes.unary(KVMethods.compact, (request, call, who) => this.#compact(request, call, who));
  }

  #guard(call: UnaryCall, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(call, error);
    }
  }

  /** Answers a write. The applier calls this, so an error here must not stop it. */
  readonly #settle = (call: UnaryCall, outcome: ApplyResult): void => {
    if (outcome.kind !== "refused") this.#context.onWrite?.(call);
    this.#guard(call, () => this.answer(call, outcome, true));
  };

  readonly fail = (call: Call, error: unknown): void => {
    this.#budgets.get(call)?.close();
    failCall(this.#context, call, error);
  };

  /** Handles the failed read of a transaction. Calls `ready` if a retry succeeds. */
  retryRead(call: Call, error: KvError, ready: () => void): void {
    this.#context.redirects
      .retryRead(call, error)
      .then(ready)
      .catch((last: unknown) => this.fail(call, last));
  }

  /**
   * @param body only requests with simple fields may reach the log as the client has sent them. Deletions and
   *   transactions are encoded again, as etcd does. Otherwise members of etcd would apply some of them differently: they
   *   read an empty `range_end` as "all further keys", and etcd 3.7 merges repeated fields.
   */
  #propose(call: UnaryCall, who: Requester, kind: number, body: Uint8Array = call.message): void {
    queueWrite(this.#context, { call, who, kind, body, answer: this.#settle, fail: this.fail });
  }

  /** Proposes a write when there is memory for its response, so that writes with large ones wait for each other. */
  #proposeWithRoom(call: UnaryCall, who: Requester, kind: number, body: Uint8Array, responseBytes: number): void {
    if (responseBytes <= unreservedWriteBytesMax) return this.#propose(call, who, kind, body);
    // A cancelled write keeps its place, because the server counts its request until it fails in the queue.
    const propose = (): void => this.#propose(call, who, kind, body);
    // The pairs are in memory twice while they are encoded.
    if (this.#openBudget(call, propose).admits(2 * responseBytes)) propose();
  }

  #openBudget(call: UnaryCall, resume: () => void): ResponseBudget {
    const budget = new ResponseBudget(call, this.#slices.answers, this.#context.scheduler.largeRanges, resume);
    this.#budgets.set(call, budget);
    return budget;
  }

  /** Checks a write before it is proposed, so that strangers cannot fill the log. All members check it again. */
  #ifPermitted(
    call: UnaryCall,
    who: Requester,
    check: (auth: AuthStore, who: Requester) => Denial,
    write: (who: Requester) => void,
  ): void {
    const { users } = this.#context;
    if (check(users.auth, who) === undefined) return write(who);
    users
      .permitted(call, check)
      .then((user) => {
        // The call has forgotten its message then.
        if (call.cancelled) throw new AbortError("the call was cancelled");
        write(user);
      })
      .catch((error: unknown) => failCall(this.#context, call, error));
  }

  #range(request: RangeRequest, call: UnaryCall, who: Requester): void {
    const code = checkRange(request);
    if (code !== undefined) throw new KvError(code);
    call.readType = "Range";
    if (request.serializable) this.read(call, who, request);
    else this.#context.member.linearizable(new ReadCall(this, call, who, request, undefined));
  }

  /** Reads at once and answers. A large response is built in slices. */
  read(call: UnaryCall, who: Requester, request: RangeRequest): void {
    this.#guard(call, () => {
      const { member, metrics, users } = this.#context;
      const { auth } = users;
      if (auth.isEnabled) refuse(auth.checkKeys(users.current(call, who), "read", request.key, request.rangeEnd));
      const startedMs = performance.now();
      if (request.rangeEnd.length > 0 && this.#readInSlices(call, request, startedMs))
        return this.#budgets.get(call)?.close();
      const outcome = member.stateMachine.kv.range(request);
      const bytes = outcome.kind === "range" ? (outcome.response.kvs?.[0]?.length ?? 0) : 0;
      if (!this.#admits(call, bytes, () => this.read(call, who, request))) return;
      metrics.onRange(performance.now() - startedMs, outcome.kind !== "refused", call);
      this.answer(call, outcome);
    });
  }

  /** @returns false if there is no memory for the response of a read. Then `readAgain` is called later. */
  #admits(call: UnaryCall, bytes: number, readAgain: () => void): boolean {
    let budget = this.#budgets.get(call);
    if (budget === undefined) {
      if (!this.#slices.answers.needsReservation(bytes)) return true;
      budget = this.#openBudget(call, () => {
        if (!call.cancelled) readAgain();
      });
      call.onCancel(() => budget?.close());
    }
    return !call.cancelled && budget.admits(bytes);
  }

  #respond(call: UnaryCall, message: Uint8Array | readonly Uint8Array[]): void {
    const budget = this.#budgets.get(call);
    budget?.close();
    call.respond(message, budget !== undefined);
  }

  #readInSlices(call: UnaryCall, request: RangeRequest, startedMs: number): boolean {
    const { member, metrics } = this.#context;
    return sliceRange(call, request, member, this.#slices, {
      done: () => metrics.onRange(performance.now() - startedMs, true, call),
      fail: (error) => {
        metrics.onRange(performance.now() - startedMs, false, call);
        this.fail(call, error);
      },
    });
  }

  readTxn(call: UnaryCall, who: Requester, request: TxnRequest): void {
    const { member, users } = this.#context;
    const begin = (): Steps<ApplyResult> => member.stateMachine.kv.readOnlyTxn(request);
    const readAgain = (): void => this.readTxn(call, who, request);
    this.#guard(call, () => {
      refuse(users.auth.checkTxn(users.current(call, who), request));
      this.#large.start("request", call, begin, (outcome) => {
        const bytes = outcome.kind === "txn" ? outcome.bytes : 0;
        if (this.#admits(call, bytes, readAgain)) this.answer(call, outcome);
      });
    });
  }

  /** Encodes and sends a large response. */
  #respondInSteps(call: UnaryCall, steps: Steps<readonly Uint8Array[]>, bytes: number, isCommitted: boolean): void {
    // The work for a cancelled call ends without a response.
    call.onCancel(() => this.#budgets.get(call)?.close());
    this.#large.start(
      isCommitted ? "outcome" : "response",
      call,
      () => steps,
      (parts) => this.#respond(call, parts),
      bytes,
    );
  }

  #put(request: PutRequest, call: UnaryCall, who: Requester): void {
    this.#context.quota.check(putCost(request));
    const code = checkPut(request);
    if (code !== undefined) throw new KvError(code);
    this.#ifPermitted(
      call,
      who,
      (auth, user) => auth.checkKeys(user, "write", request.key),
      (user) => this.#propose(call, user, RequestKind.put),
    );
  }

  #deleteRange(request: DeleteRangeRequest, call: UnaryCall, who: Requester): void {
    const code = checkDeleteRange(request);
    if (code !== undefined) throw new KvError(code);
    this.#ifPermitted(
      call,
      who,
      (auth, user) => auth.checkDelete(user, request),
      (user) => {
        const bytes = expectedDeletionBytes(request, this.#context.member.stateMachine.store);
        this.#proposeWithRoom(call, user, RequestKind.deleteRange, encodeDeleteRangeRequest(request), bytes);
      },
    );
  }

  #txn(call: UnaryCall, who: Requester): void {
    const { message } = call;
    const begin = (): Steps<CheckedTxn> => this.#checkedTxn(message);
    this.#large.start("request", call, begin, ({ request, body }) => {
      if (body !== undefined) {
        this.#ifPermitted(
          call,
          who,
          (auth, user) => auth.checkTxn(user, request),
          (user) => this.#writeTxn(call, user, request, body),
        );
        return;
      }
      call.readType = "ReadonlyTxn";
      if (isSerializableTxn(request)) this.readTxn(call, who, request);
      else this.#context.member.linearizable(new ReadCall(this, call, who, undefined, request));
    });
  }

  *#checkedTxn(message: Uint8Array): Steps<CheckedTxn> {
    const { txnOpsMax } = this.#context.member.options;
    const request = yield* decodeTxn(message, txnOpsMax);
    if (request === undefined) throw new KvError("tooManyOps");
    const cost = txnCost(request);
    if (cost > 0) this.#context.quota.check(cost);
    const code = yield* checkTxn(request, txnOpsMax);
    if (code !== undefined) throw new KvError(code);
    if (isReadOnlyTxn(request)) return { request, body: undefined };
    if (yield* readsTooMuch(request, this.#context.member.stateMachine.store)) {
      const explanation =
        "The compares and nested ranges of this transaction would read millions of keys on all members. Use smaller ranges.";
      throw new KvError("tooManyOps", { explanation });
    }
    return { request, body: yield* encodeTxn(request, message.length) };
  }

  /**
   * Proposes a transaction. If a range in it names a revision, this member first checks that the revision can be read.
   */
  #writeTxn(call: UnaryCall, who: Requester, request: TxnRequest, body: Uint8Array): void {
    const propose = (): void => {
      const { store } = this.#context.member.stateMachine;
      const bytes = Math.max(expectedOpsBytes(request.success, store), expectedOpsBytes(request.failure, store));
      this.#proposeWithRoom(call, who, RequestKind.txn, body, bytes);
    };
    if (!hasRangeRevision(request)) return propose();
    const ready = (): void => {
      const begin = (): Steps<KvErrorCode | undefined> => this.#context.member.stateMachine.kv.unreadableRange(request);
      this.#large.start("request", call, begin, (code) => {
        if (code !== undefined) throw new KvError(code);
        propose();
      });
    };
    this.#context.member.linearizable({ ready, fail: (error) => this.retryRead(call, error, ready) });
  }

  #compact(request: CompactionRequest, call: UnaryCall, who: Requester): void {
    if (!request.physical) {
      this.#propose(call, who, RequestKind.compaction);
      return;
    }
    const { member } = this.#context;
    member.propose(
      RequestKind.compaction,
      call.message,
      {
        caller: call,
        settle: (outcome) => {
          member.storage.whenCompacted().then(
            () => this.answer(call, outcome),
            (error: unknown) => this.fail(call, error instanceof Error ? error : new Error(String(error))),
          );
        },
        fail: (error) => this.fail(call, error),
      },
      who,
    );
  }

  answer(call: UnaryCall, outcome: ApplyResult, isCommitted = false): void {
    const header = this.#context.headers.at(outcome.revision);
    switch (outcome.kind) {
      case "put":
        call.respond(encodePutResponse({ header, prevKv: outcome.response.prevKv }));
        return;
      case "range":
        call.keyCount = outcome.response.count ?? 0;
        this.#respond(call, encodeRangeResponse({ ...outcome.response, header }));
        return;
      case "deleteRange": {
        call.keyCount = outcome.response.deleted ?? 0;
        const response = { ...outcome.response, header };
        if (isLarge(response.prevKvs))
          this.#respondInSteps(call, deleteRangeParts(response), outcome.bytes, isCommitted);
        else this.#respond(call, encodeDeleteRangeResponse(response));
        return;
      }
      case "txn": {
        const response = { ...outcome.response, header };
        if (areLarge(response.responses)) this.#respondInSteps(call, txnParts(response), outcome.bytes, isCommitted);
        else this.#respond(call, encodeTxnResponse(response));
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
