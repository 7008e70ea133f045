import {
  type ApplyRequest,
  asRunning,
  cancelledReason,
  type CatchUp,
  checkConfiguration,
  checkTolerance,
  editText,
  isAddition,
  isRunning,
  knownEditsOf,
  type KnownOperation,
  type KnownPlan,
  KvError,
  makePlan,
  type MemberEdit,
  nameOrId,
  newOperation,
  type Operation,
  type Plan,
  resolveEdits,
  stateOfOperation,
  type PlannedStep,
  stepsDone,
  stepsFor,
  waitTimeoutMsDefault,
} from "@quorate/api";
import { parseHexId } from "@quorate/base";
import { checkedPeerUrls, findOperation, plannedZoneKey, recordedMembers, runningOperation } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import { checkRemovedCount, newMemberId } from "../../membership/2-decision/capacity.ts";
import { memberCommand } from "../../membership/advice.ts";
import { badUrls, refuseChange, toChangeError } from "../../membership/2-decision/change-refusals.ts";
import type { Readiness } from "../../membership/facts/readiness.ts";
import type { CatchUpTracker } from "../../snapshots/catch-up-tracker.ts";
import { lackingSupport, layoutOf } from "./cluster-layout.ts";
import type { OperationDriver } from "./driver.ts";
import type { LeaderLog } from "./leader-log.ts";

export interface OperationRequestParts {
  readonly driver: OperationDriver;
  readonly log: LeaderLog;
  readonly readiness: Readiness;
  readonly catchUps: Pick<CatchUpTracker, "progressOf" | "reportOn">;
}

const editsText = ({ plan }: Operation): string => (plan?.edits ?? []).map(editText).join(" ");

/** The refusal that lets a client execute single steps itself. */
export function operationsUnsupported(names: readonly string[]): KvError {
  return new KvError("changeRefused", {
    reason: "OPERATIONS_UNSUPPORTED",
    explanation: `The cluster cannot drive a change, because these members run etcd: ${names.join(", ")}. \`quoratectl member apply\` takes single steps instead.`,
    details: { members: names.join() },
  });
}

function isSameEdit(given: MemberEdit, stored: MemberEdit): boolean {
  const isMeant = given.member === stored.member || parseHexId(given.member) === stored.id;
  const urls = ({ peerUrls }: MemberEdit): string => [...new Set(peerUrls)].sort().join();
  return isMeant && given.action === stored.action && (!isAddition(given) || urls(given) === urls(stored));
}

/** The answers of the leader to requests about operations. Each is synchronous, so that no two interleave. */
export class OperationRequestHandler {
  readonly #context: MemberContext;
  readonly #parts: OperationRequestParts;

  constructor(context: MemberContext, parts: OperationRequestParts) {
    this.#context = context;
    this.#parts = parts;
  }

  #advice(verb: string): string {
    return memberCommand({ endpoint: this.#context.options.advertiseClientUrls[0] }, verb);
  }

  /** Plans the steps for some edits. Call this only if the driver's `mayDecide` is true. */
  plan(given: readonly MemberEdit[], configuration = ""): KnownPlan {
    const { membership, storage } = this.#context;
    const running = runningOperation(storage.stateMachine.extension);
    if (running !== undefined) {
      const waiting = this.#parts.driver.waitingFor(running);
      throw new KvError("operationRunning", {
        explanation: `Operation ${running.id} (${editsText(running)}) is running${waiting === "" ? "" : `, and waits: ${waiting}`}. Wait for its end, or run ${this.#advice("cancel")}.`,
        details: { operation: running.id },
      });
    }
    if (membership.joint !== undefined) throw new KvError("operationRunning");
    checkConfiguration(layoutOf(this.#context, this.#parts.readiness, []), configuration);
    const edits = resolveEdits(recordedMembers(storage.stateMachine), given);
    const lacking = lackingSupport(this.#context, edits);
    if (lacking.length > 0) throw operationsUnsupported(lacking.map(nameOrId));
    for (const { peerUrls } of edits.filter(isAddition)) {
      if (checkedPeerUrls(peerUrls) === undefined) throw toChangeError(badUrls(peerUrls));
      refuseChange(checkRemovedCount(membership.removedCount));
    }
    return makePlan(layoutOf(this.#context, this.#parts.readiness, edits), given);
  }

  /** Returns the operation that an earlier request with this ID has started. */
  repeated({ id, edits }: ApplyRequest): Operation | undefined {
    if (!/^[\w.:/-]{1,100}$/.test(id)) {
      const explanation = 'The ID of an operation has 1 to 100 letters, digits and the signs "_.:/-". Choose another.';
      throw new KvError("badEdits", { explanation });
    }
    const first = findOperation(this.#context.storage.stateMachine.extension, id);
    const stored = first?.plan?.edits ?? [];
    if (first === undefined) return undefined;
    if (edits.length === stored.length && edits.every((edit) => stored.some((one) => isSameEdit(edit, one))))
      return first;
    const explanation = `Operation ${id} had other edits: ${editsText(first)}. Give this change an ID of its own.`;
    throw new KvError("changeRefused", { reason: "OPERATION_ID_REUSED", explanation });
  }

  /** Appends a new operation to the log. Needs `mayDecide`. */
  start(request: ApplyRequest): void {
    const plan = this.plan(request.edits, request.configuration);
    checkTolerance(plan, request);
    const known = plan.edits.map(({ id }) => id);
    const edits = plan.edits.map((edit) =>
      isAddition(edit) ? { ...edit, id: newMemberId(this.#context, edit.peerUrls, known) } : edit,
    );
    this.begin({ ...plan, edits }, { ...request, reason: "" });
  }

  /** Like `start`, for a plan that the caller has checked. */
  begin(plan: Plan, request: Omit<ApplyRequest, "edits" | "configuration"> & Pick<Operation, "reason">): void {
    const { clock, logger, node } = this.#context;
    const operation: KnownOperation = {
      ...newOperation(),
      id: request.id,
      index: node.lastIndex + 1,
      state: "running",
      ending: "",
      plan,
      reason: request.reason,
      requestedBy: request.requestedBy,
      startedAtMs: Math.max(0, Math.floor(clock.wallMs())),
      allowLowerTolerance: request.allowLowerTolerance,
      waitTimeoutMs: request.waitTimeoutMs || waitTimeoutMsDefault,
    };
    const zones = plan.edits.flatMap(({ id, zone }) => (zone === "" ? [] : { key: plannedZoneKey(id), value: zone }));
    this.#parts.log.store(operation, zones);
    logger.log("info", "a change of members starts", {
      "operation-id": operation.id,
      edits: editsText(operation),
      "requested-by": operation.requestedBy,
      ...(operation.reason !== "" && { reason: operation.reason }),
    });
  }

  /** Cancels an operation. Does nothing if it is already ending. Needs `mayDecide`. */
  cancel(id: string): Operation {
    const { membership, storage } = this.#context;
    const operation =
      id === "" ? runningOperation(storage.stateMachine.extension) : findOperation(storage.stateMachine.extension, id);
    if (operation === undefined) throw this.notFound(id);
    if (operation.ending !== "" || stateOfOperation(operation) === "cancelled") return operation;
    const running = asRunning(operation);
    if (running !== undefined && membership.joint === undefined && this.#stepsLeft(operation).length > 0) {
      this.#parts.driver.end(running, "cancelled", cancelledReason);
      return operation;
    }
    const what = running !== undefined ? "is changing the voters already, and will finish" : `has ${operation.state}`;
    const explanation = `Operation ${operation.id} ${what}. To go back, apply the opposite change; ${this.#advice("history")} shows its edits.`;
    throw new KvError("changeRefused", { reason: "TOO_LATE_TO_CANCEL", explanation });
  }

  notFound(id: string): KvError {
    const what =
      id === "" ? "No operation is running" : `The cluster knows no operation ${JSON.stringify(id.slice(0, 100))}`;
    return new KvError("operationNotFound", {
      explanation: `${what}. ${this.#advice("history")} shows the last ones.`,
    });
  }

  #stepsLeft(operation: Operation): PlannedStep[] {
    const edits = knownEditsOf(operation);
    return stepsFor(layoutOf(this.#context, this.#parts.readiness, edits), edits);
  }

  /** Returns the operation with its progress, which only the leader knows. */
  withProgress(operation: Operation): Operation {
    if (!isRunning(operation) || operation.ending !== "") return operation;
    const left = this.#stepsLeft(operation);
    const learners = left[0]?.action === "catch-up" ? left[0].edits : [];
    return {
      ...operation,
      stepsDone: stepsDone(operation.plan?.steps ?? [], left),
      waitingFor: this.#parts.driver.waitingFor(operation),
      catchUps: learners.flatMap((edit) => this.#catchUpOf(edit) ?? []),
    };
  }

  #catchUpOf({ id, member }: MemberEdit): CatchUp | undefined {
    const { link, node } = this.#context;
    if (link.activeSince(id) === 0) return undefined;
    const transfer = this.#parts.catchUps.reportOn(id);
    const sent = this.#parts.catchUps.progressOf(id);
    if (sent !== undefined) return { member, unit: "bytes", ...sent, transfer };
    const match = node.status().progress.find((progress) => progress.id === id)?.match ?? 0;
    return { member, unit: "entries", done: Math.min(match, node.commit), total: node.commit, transfer };
  }
}
