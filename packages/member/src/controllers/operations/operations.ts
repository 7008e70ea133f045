import {
  type ApplyRequest,
  decodeApplyRequest,
  decodeOperation,
  decodeOperationRequest,
  decodePlan,
  decodePlanRequest,
  encodeApplyRequest,
  encodeOperation,
  encodeOperationRequest,
  encodePlan,
  encodePlanRequest,
  errorTable,
  isByPolicy,
  isRunning,
  KvError,
  type MemberEdit,
  nameOrId,
  type Operation,
  type Plan,
} from "@quorate/api";
import { AbortError, fromHex, noMember, type Signal, sleepOn } from "@quorate/base";
import { allOperations, explainedHistory, findOperation, runningOperation, storedOperations } from "@quorate/datadir";
import type { ForwardedAnswer, OperationCall } from "../../peer-rpc/methods.ts";
import type { MemberContext } from "../../context.ts";
import type { Leadership } from "../../elections/leadership.ts";
import { changesMax } from "../../membership/3-proposal/change-queue.ts";
import { toChangeError } from "../../membership/2-decision/change-refusals.ts";
import { supports } from "../../membership/facts/support.ts";
import type { Requests } from "../../requests/requests.ts";
import { type OperationRequestParts, type OperationRequestHandler, operationsUnsupported } from "./request-handler.ts";

type Parts = Pick<OperationRequestParts, "driver" | "log"> & {
  readonly requestHandler: OperationRequestHandler;
  readonly leadership: Pick<Leadership, "untilChange">;
};

const pollMs = 10;
const retryMs = 50;

/**
 * The calls about operations. The leader answers them, and other members forward them over the peer port. Each can be
 * retried. All reject with a `KvError` that explains itself, or with an `AbortError` if the signal fired.
 */
export class MemberOperations {
  readonly #context: MemberContext;
  readonly #parts: Parts;
  readonly #requests: Pick<Requests, "isServing" | "whenLinearizable">;
  readonly #requestHandler: OperationRequestHandler;
  #waiting = 0;

  constructor(context: MemberContext, parts: Parts, requests: Pick<Requests, "isServing" | "whenLinearizable">) {
    this.#context = context;
    this.#parts = parts;
    this.#requests = requests;
    this.#requestHandler = parts.requestHandler;
  }

  /** The running operation, as applied here. */
  get running(): Operation | undefined {
    return runningOperation(this.#context.storage.stateMachine.extension);
  }

  /** The last operations as applied here, oldest first. */
  get stored(): Operation[] {
    return storedOperations(this.#context.storage.stateMachine.extension);
  }

  /** Returns the operation or the single change that began with the entry at `index`, as applied here. */
  startedAt(index: number): Operation | undefined {
    return allOperations(this.#context.storage.stateMachine.extension).find((operation) => operation.index === index);
  }

  async plan(edits: readonly MemberEdit[], signal?: Signal): Promise<Plan> {
    return decodePlan(await this.#call("plan", encodePlanRequest({ edits: [...edits] }), signal));
  }

  /** Resolves when the cluster has stored the operation. */
  async apply(request: ApplyRequest, signal?: Signal): Promise<Operation> {
    const first = this.#requestHandler.repeated(request);
    if (first !== undefined && !isRunning(first)) return first;
    return decodeOperation(await this.#call("apply", encodeApplyRequest(request), signal));
  }

  /** Resolves when the operation has ended. @param id empty for the running one. */
  async cancel(id: string, signal?: Signal): Promise<Operation> {
    let operation = decodeOperation(await this.#call("cancel", encodeOperationRequest({ id }), signal));
    while (isRunning(operation)) {
      // Retry, because a new leader may lack the entry of the cancellation.
      await this.#pause(retryMs, signal);
      operation = decodeOperation(await this.#call("cancel", encodeOperationRequest({ id: operation.id }), signal));
    }
    return operation;
  }

  /** Returns an operation with its progress. Without a leader, it returns what is applied here. */
  async get(id: string, signal?: Signal): Promise<Operation> {
    const known = findOperation(this.#context.storage.stateMachine.extension, id);
    if (known !== undefined && !isRunning(known) && id !== "") return known;
    const request = encodeOperationRequest({ id });
    if (known === undefined) return decodeOperation(await this.#call("get", request, signal));
    const response = this.#leaderRunsEtcd ? undefined : await this.#attempt("get", request, signal);
    return response === undefined
      ? { ...known, waitingFor: "this member does not reach a leader" }
      : decodeOperation(response);
  }

  /** Returns the last operations and other changes, oldest first. Without a leader, it returns what is applied here. */
  async history(): Promise<Operation[]> {
    if (this.#context.lead !== noMember) await this.#requests.whenLinearizable();
    return explainedHistory(this.#context.storage.stateMachine);
  }

  /** Answers a call that another member has forwarded. */
  async answer(call: OperationCall, request: Uint8Array): Promise<ForwardedAnswer> {
    try {
      const response = await this.#counted(() => this.#decide(call, request, undefined));
      return response === undefined ? {} : { response: response.toHex() };
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      const { code, reason, details, explanation = "" } = error;
      return code === "stopped" ? {} : { refusal: { code, reason, details, explanation } };
    }
  }

  async #counted<T>(wait: () => Promise<T>): Promise<T> {
    if (this.#waiting >= changesMax) throw new KvError("tooManyRequests", { reason: "TOO_MANY_CHANGES" });
    this.#waiting += 1;
    try {
      return await wait();
    } finally {
      this.#waiting -= 1;
    }
  }

  get #leaderRunsEtcd(): boolean {
    const { identity, lead } = this.#context;
    return lead !== noMember && identity.peer(lead).trust !== "unknown" && !supports(this.#context, lead, "operations");
  }

  #call(call: OperationCall, request: Uint8Array, signal: Signal | undefined): Promise<Uint8Array> {
    const { clock, requestTimeoutMs } = this.#context;
    const deadlineMs = clock.nowMs() + requestTimeoutMs;
    return this.#counted(async () => {
      for (; ; await this.#pause(retryMs, signal)) {
        const leader = this.#context.membership.get(this.#context.lead);
        // During an operation, a member that can drive it claims the leadership.
        if (leader !== undefined && this.#leaderRunsEtcd && this.running === undefined) {
          throw call === "plan" || call === "apply"
            ? operationsUnsupported([nameOrId(leader)])
            : this.#requestHandler.notFound(decodeOperationRequest(request).id);
        }
        const response = await this.#attempt(call, request, signal);
        if (response !== undefined) return response;
        if (clock.nowMs() >= deadlineMs) throw new KvError(leader === undefined ? "noLeader" : "timeout");
      }
    });
  }

  /** Makes one attempt to get the leader's answer. Returns undefined if no leader has answered. */
  async #attempt(
    call: OperationCall,
    request: Uint8Array,
    signal: Signal | undefined,
  ): Promise<Uint8Array | undefined> {
    const { clusterId, lead, localId, rpc, membership } = this.#context;
    if (lead === localId) return await this.#decide(call, request, signal);
    const leader = membership.get(lead);
    if (leader === undefined) return undefined;
    const forwarded = { clusterId, call, request: request.toHex() };
    const asked = rpc.call(leader.peerUrls, "operation", forwarded, { workMs: rpc.deadlines.firstMs });
    const result = await this.#parts.leadership.untilChange(asked);
    if (result?.kind !== "answer") return undefined;
    const { refusal, response } = result.value;
    if (refusal !== undefined && Object.hasOwn(errorTable, refusal.code)) {
      throw refusal.explanation === "" ? new KvError(refusal.code, { reason: refusal.reason }) : toChangeError(refusal);
    }
    return response === undefined ? undefined : fromHex(response);
  }

  /**
   * Answers a call as the leader. Returns undefined if this member does not lead, or cannot decide within an election
   * timeout.
   */
  async #decide(call: OperationCall, request: Uint8Array, signal: Signal | undefined): Promise<Uint8Array | undefined> {
    const { clock, node, options } = this.#context;
    const deadlineMs = clock.nowMs() + options.electionMs;
    for (; node.role === "leader" && clock.nowMs() < deadlineMs; await this.#pause(pollMs, signal)) {
      const response = this.#decideNow(call, request);
      if (response !== undefined) return response;
    }
    return undefined;
  }

  #decideNow(call: OperationCall, request: Uint8Array): Uint8Array | undefined {
    const { driver, log } = this.#parts;
    const requestHandler = this.#requestHandler;
    if (!log.isCurrent) return undefined;
    if (call === "get") {
      const { id } = decodeOperationRequest(request);
      const operation = findOperation(this.#context.storage.stateMachine.extension, id);
      if (operation === undefined) throw requestHandler.notFound(id);
      return encodeOperation(requestHandler.withProgress(operation));
    }
    // An action of the policy ends soon, so an operator waits for it and is not refused.
    if (call !== "cancel" && this.running !== undefined && isByPolicy(this.running)) return undefined;
    if (call === "apply") {
      const apply = decodeApplyRequest(request);
      const first = requestHandler.repeated(apply);
      if (first === undefined && driver.mayDecide) requestHandler.start(apply);
      if (first === undefined) return undefined;
      driver.advance();
      return encodeOperation(requestHandler.withProgress(first));
    }
    if (!driver.mayDecide) return undefined;
    if (call === "plan") return encodePlan(requestHandler.plan(decodePlanRequest(request).edits));
    return encodeOperation(requestHandler.cancel(decodeOperationRequest(request).id));
  }

  async #pause(ms: number, signal: Signal | undefined): Promise<void> {
    await sleepOn(this.#context.clock, ms);
    if (!this.#requests.isServing) throw new KvError("stopped");
    if (signal?.aborted === true) throw new AbortError("the request was cancelled");
  }
}
