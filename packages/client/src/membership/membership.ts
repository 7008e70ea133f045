/** Plans, executes and follows membership changes. */
import {
  type ApplyRequest,
  decodeHistoryResponse,
  decodeOperation,
  decodePlan,
  decodeSettingsResponse,
  encodeApplyRequest,
  encodeCheckPeerRequest,
  encodeGetSettingsRequest,
  encodeHistoryRequest,
  encodeOperationRequest,
  encodePlanRequest,
  encodeSetSettingsRequest,
  isRunning,
  KvError,
  type MemberEdit,
  MembershipMethods,
  newApplyRequest,
  newMemberEdit,
  type Operation,
  type Plan,
  type Setting,
  Status,
} from "@quorate/api";
import type { Caller } from "../caller.ts";
import type { RequestOptions } from "../calling/options.ts";
import { ClientError } from "../errors.ts";
import { watchOperation } from "./operation-watch.ts";
import { planSingleSteps, SingleSteps } from "./single-steps.ts";

/** `member` is the name of a new member, or the name or hexadecimal ID of a present one. */
export type Edit =
  | {
      readonly action: "add" | "add-learner";
      readonly member: string;
      readonly peerUrls: readonly string[];
      readonly zone?: string;
    }
  | { readonly action: "remove" | "promote" | "demote"; readonly member: string };

/** Without an `id`, the client chooses a random one. */
export type ChangeRequest = Partial<Omit<ApplyRequest, "edits">> & { readonly edits: readonly Edit[] };

const toMessages = (edits: readonly Edit[]): MemberEdit[] =>
  edits.map((edit) => ({
    ...newMemberEdit(),
    action: edit.action,
    member: edit.member,
    ...("peerUrls" in edit && { peerUrls: [...edit.peerUrls], zone: edit.zone ?? "" }),
  }));

const toRequest = (request: ChangeRequest): ApplyRequest => ({
  ...newApplyRequest(),
  ...request,
  edits: toMessages(request.edits),
});

const randomId = (): string =>
  Math.floor(Math.random() * 2 ** 48)
    .toString(16)
    .padStart(12, "0");

/** Tells whether a call failed because members run etcd or a version of Quorate that lacks it. */
export function isUnsupported(error: unknown): boolean {
  if (error instanceof KvError) return error.reason === "OPERATIONS_UNSUPPORTED";
  return error instanceof ClientError && error.status === Status.unimplemented;
}

/**
 * `Client.membership`. A cluster of Quorate stores an operation and drives it to its end. Against etcd, and next to members
 * of etcd, `plan` and `change` still work: the client then takes single steps itself.
 */
export class Membership {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Returns the steps, and what the cluster survives after each. Changes nothing. */
  async plan(edits: readonly Edit[], options?: RequestOptions): Promise<Plan> {
    const message = encodePlanRequest({ edits: toMessages(edits) });
    try {
      return decodePlan(await this.#caller.call(MembershipMethods.plan, message, "read", options));
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      return await planSingleSteps(this.#caller, toMessages(edits), "", options);
    }
  }

  /** Starts an operation, and returns when the cluster has stored it. A repeated `id` returns the first operation. */
  async apply(request: ChangeRequest, options?: RequestOptions): Promise<Operation> {
    const message = encodeApplyRequest({ ...toRequest(request), id: request.id || randomId() });
    return decodeOperation(await this.#caller.call(MembershipMethods.apply, message, "read", options));
  }

  /**
   * Yields an operation after each change, and ends with it. If its member stops, the watch goes on at another one.
   *
   * @param id empty for the last operation.
   */
  watch(id = "", options: Pick<RequestOptions, "signal"> = {}): AsyncGenerator<Operation, void, undefined> {
    return watchOperation(this.#caller, id, options.signal);
  }

  /**
   * Applies and watches. Check the `state` of the last operation.
   *
   * If the client takes the steps, the operations have an empty `id`, and the steps stop with your loop. The signal then
   * cancels the change. Otherwise it only ends the watch.
   */
  async *change(
    request: ChangeRequest,
    options: Pick<RequestOptions, "signal"> = {},
  ): AsyncGenerator<Operation, void, undefined> {
    let operation: Operation;
    try {
      operation = await this.apply(request, options);
    } catch (error) {
      // Only the cluster could remember an ID.
      if (!isUnsupported(error) || (request.id ?? "") !== "") throw error;
      return yield* new SingleSteps(this.#caller, toRequest(request), options.signal).run();
    }
    yield operation;
    if (isRunning(operation)) yield* this.watch(operation.id, options);
  }

  /** Ends an operation, and returns when its learners are removed. @param id empty for the running one. */
  async cancel(id = "", options?: RequestOptions): Promise<Operation> {
    return decodeOperation(
      await this.#caller.call(MembershipMethods.cancel, encodeOperationRequest({ id }), "write", options),
    );
  }

  /** Returns the last operations and the last changes through etcd's API, oldest first. */
  async history(options?: RequestOptions): Promise<Operation[]> {
    const answer = await this.#caller.call(MembershipMethods.history, encodeHistoryRequest({}), "read", options);
    return decodeHistoryResponse(answer).operations;
  }

  /** Returns the settings by which the cluster chooses its voters and its leader. */
  async getSettings(options?: RequestOptions): Promise<Setting[]> {
    const answer = await this.#caller.call(
      MembershipMethods.getSettings,
      encodeGetSettingsRequest({}),
      "read",
      options,
    );
    return decodeSettingsResponse(answer).settings;
  }

  /** Stores all of these settings or none. Returns all that the cluster has afterwards. */
  async setSettings(settings: readonly Setting[], options?: RequestOptions): Promise<Setting[]> {
    const message = encodeSetSettingsRequest({ settings: [...settings] });
    return decodeSettingsResponse(await this.#caller.call(MembershipMethods.setSettings, message, "write", options))
      .settings;
  }

  /** Rejects unless the running members reach a process at `peerUrls` that answers with `token`. For `quorate join`. */
  async checkPeer(peerUrls: readonly string[], token: string, options?: RequestOptions): Promise<void> {
    await this.#caller.call(
      MembershipMethods.checkPeer,
      encodeCheckPeerRequest({ peerUrls: [...peerUrls], token }),
      "read",
      options,
    );
  }
}
