/** The members of the cluster, and changes of them. */
import {
  type ClusterStatusResponse,
  editActions,
  newOperation,
  type Operation,
  type Plan,
  stateOfOperation,
} from "@quorate/api";
import { within } from "../limits.ts";
import type { Edit } from "../membership/membership.ts";
import { throwIfAborted } from "../signals.ts";
import type { Calls } from "./calls.ts";
import { OperationError } from "./errors.ts";
import { type CallLimits, checkFunction, checkName, checkNames, checkOptions, demand, limitNames } from "./input.ts";

/** The options of a membership change. */
export interface ApplyOptions extends CallLimits {
  /** Limits the whole wait. Default: no limit. Quorate goes on with the change; with etcd, it is cancelled. */
  readonly timeoutMs?: number | undefined;
  /** A second call with the same ID follows the first change, instead of starting one. */
  readonly id?: string | undefined;
  /** Permits a change after which the cluster survives less than now. */
  readonly allowLowerTolerance?: boolean | undefined;
  readonly onProgress?: ((operation: Operation) => void) | undefined;
}

export interface NewMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly zone?: string | undefined;
}

function checkEdits(edits: readonly Edit[]): void {
  demand(Array.isArray(edits), "the edits", 'an array such as [{ action: "remove", member: "m3" }]', edits);
  for (const edit of edits as readonly Edit[]) {
    demand(
      editActions.includes(edit?.action),
      "the action of an edit",
      `one of ${editActions.join(", ")}`,
      edit?.action,
    );
    const adds = edit.action === "add" || edit.action === "add-learner";
    checkNames(`the edit ${edit.action}`, edit, ["action", "member", ...(adds ? ["peerUrls", "zone"] : [])]);
    checkName("the member of an edit", edit.member);
    if (adds) demand(Array.isArray(edit.peerUrls), "peerUrls", "an array of URLs", edit.peerUrls);
  }
}

/** `client.membership` also cancels a change, and returns the history. */
export class Members {
  readonly #calls: Calls;

  /** @internal */
  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns the health of each member, and what the cluster can lose now. It needs no quorum. */
  async status(options?: CallLimits): Promise<ClusterStatusResponse> {
    checkOptions("members.status", options);
    return await this.#calls.client.clusterStatus(options);
  }

  /** Returns the steps of a change, and what the cluster survives after each. Changes nothing. */
  async plan(edits: readonly Edit[], options?: CallLimits): Promise<Plan> {
    checkEdits(edits);
    checkOptions("members.plan", options);
    return await this.#calls.client.membership.plan(edits, options);
  }

  /**
   * Executes a change, and waits for its end. Start the new members meanwhile.
   *
   * @throws KvError if it is refused, OperationError if it fails or is cancelled.
   */
  async apply(edits: readonly Edit[], options: ApplyOptions = {}): Promise<Operation> {
    checkEdits(edits);
    checkOptions("members.apply", options, [...limitNames, "id", "allowLowerTolerance", "onProgress"]);
    const { id = "", allowLowerTolerance = false, onProgress } = options;
    checkFunction("onProgress", onProgress);
    return await within(this.#calls, options, async (signal) => {
      let last = newOperation();
      for await (last of this.#calls.client.membership.change({ edits, id, allowLowerTolerance }, { signal })) {
        onProgress?.(last);
      }
      if (stateOfOperation(last) === "succeeded") return last;
      throwIfAborted(signal);
      throw new OperationError(last);
    });
  }

  /** Swaps a member, given by name or ID, for a new one. See `apply`. */
  async replace(old: string, member: NewMember, options?: ApplyOptions): Promise<Operation> {
    checkNames("the new member", member, ["name", "peerUrls", "zone"]);
    const { name, peerUrls, zone = "" } = member;
    return await this.apply(
      [
        { action: "add", member: name, peerUrls, zone },
        { action: "remove", member: old },
      ],
      options,
    );
  }
}
