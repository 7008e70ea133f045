/** Changes members through etcd's API, one step at a time, where the cluster cannot drive an operation. */
import {
  type ApplyRequest,
  cancelledReason,
  checkConfiguration,
  checkTolerance,
  ClusterMethods,
  type ClusterStatusResponse,
  decodeMemberAddResponse,
  encodeMemberAddRequest,
  encodeMemberPromoteRequest,
  encodeMemberRemoveRequest,
  encodeMoveLeaderRequest,
  explainQuorum,
  foreignChange,
  foreignZonesNote,
  isAddition,
  type KnownPlan,
  KvError,
  layoutOfStatus,
  MaintenanceMethods,
  makePlan,
  type MemberEdit,
  newOperation,
  type Operation,
  type OperationState,
  stateOf,
  type PlannedStep,
  stepsDone,
  stepsFor,
  waitTimeoutMsDefault,
  withRemark,
} from "@quorate/api";
import { AbortError, hexId, type MemberId, noMember } from "@quorate/base";
import type { Caller } from "../caller.ts";
import type { RequestOptions } from "../calling/options.ts";
import { readClusterStatus } from "../cluster-status.ts";
import { ClientError, isTemporary } from "../errors.ts";
import { statusEndpoints } from "../etcd-status.ts";
import { withUsableUrls } from "../member-urls.ts";
import { throwIfAborted } from "../signals.ts";
import { StatusCalls } from "../status-calls.ts";

const pollMs = 100;
/** A member that answers may lack the last change for this time. */
const staleMs = 10_000;
const moveLeaderMs = 5000;
/** Time for removing the learners of a change that has failed. */
const undoMs = 15_000;

const takenByClient: readonly string[] = [
  "Members run etcd, which cannot apply a joint change. So the voters change one at a time.",
  "The client takes the steps, and they stop with it. The cluster does not store the change.",
];

/** See `Membership.plan`. @param configuration see `checkConfiguration`. */
export async function planSingleSteps(
  caller: Caller,
  edits: readonly MemberEdit[],
  configuration: string,
  options?: RequestOptions,
): Promise<KnownPlan> {
  const status = await readClusterStatus(caller, options);
  if (status.quorumDoubt !== "")
    throw new KvError("noLeader", { explanation: `The quorum is unknown (${status.quorumDoubt}).` });
  if (!status.hasQuorum) {
    throw new KvError("noLeader", explainQuorum(status.members, status.header?.memberId ?? noMember, caller.endpoints));
  }
  checkConfiguration(layoutOfStatus(status), configuration);
  const plan = makePlan(layoutOfStatus(status), edits);
  const hasUnknownZone = status.members.some(({ isForeign }) => isForeign);
  const zones = hasUnknownZone ? [foreignZonesNote] : [];
  return { ...plan, missingGuarantees: [...takenByClient, ...zones, ...plan.missingGuarantees] };
}

/** etcd refuses changes until its members have been connected for 5 s. */
function mayPassLater(error: unknown): error is KvError | ClientError {
  const codes = ["learnerNotReady", "notSupportedForLearner", "memberNotLearner", "memberNotFound"];
  return isTemporary(error) || (error instanceof KvError && codes.includes(error.code));
}

const textOf = (error: KvError | ClientError): string => error.explanation ?? error.message;

export class SingleSteps {
  readonly #caller: Caller;
  readonly #request: ApplyRequest;
  readonly #signal: AbortSignal | undefined;
  /** The last change that has succeeded, until a status shows it. */
  #unseen: { readonly isShown: (status: ClusterStatusResponse) => boolean; readonly atMs: number } | undefined;
  #status: ClusterStatusResponse | undefined;
  #movedFrom: MemberId = noMember;
  #hasChanged = false;

  constructor(caller: Caller, request: ApplyRequest, signal: AbortSignal | undefined) {
    this.#caller = caller;
    this.#request = request;
    this.#signal = signal;
  }

  /** Throws if the change is refused before anything has changed. */
  async *run(): AsyncGenerator<Operation, void, undefined> {
    const { edits, configuration, requestedBy, waitTimeoutMs } = this.#request;
    const plan = await planSingleSteps(this.#caller, edits, configuration, { signal: this.#signal });
    checkTolerance(plan, this.#request);
    const operation: Operation = {
      ...newOperation(),
      state: "running" satisfies OperationState,
      plan,
      requestedBy,
      startedAtMs: Date.now(),
      waitTimeoutMs: waitTimeoutMs || waitTimeoutMsDefault,
    };
    let end: { state: OperationState; reason: string } = { state: "succeeded", reason: "" };
    try {
      yield* this.#takeSteps(operation, plan);
    } catch (error) {
      if (error instanceof AbortError) end = { state: "cancelled", reason: cancelledReason };
      else if (!this.#hasChanged || !(error instanceof KvError || error instanceof ClientError)) throw error;
      else end = { state: "failed", reason: textOf(error).replace(/\.$/, "") };
      end.reason = withRemark(end.reason, await this.#removeLearners(plan));
    }
    const after = this.#status === undefined ? plan.before : stateOf(layoutOfStatus(this.#status).members);
    yield { ...operation, ...end, endedAtMs: Date.now(), plan: { ...plan, steps: [], after } };
  }

  async *#takeSteps(operation: Operation, plan: KnownPlan): AsyncGenerator<Operation, void, undefined> {
    const caller = this.#caller;
    let shown = operation;
    for (let sinceMs = caller.nowMs(); ;) {
      throwIfAborted(this.#signal);
      let news: Partial<Operation>;
      try {
        const steps = await this.#stepsLeft(plan);
        const isDone = ({ action, edits }: PlannedStep): boolean =>
          action === "catch-up" && this.#catchUp(edits) === undefined;
        if (steps?.every(isDone) === true) return;
        news = steps === undefined ? { waitingFor: "" } : await this.#takeNext(plan, steps);
      } catch (error) {
        if (!mayPassLater(error)) throw error;
        news = { waitingFor: textOf(error).replace(/\.$/, "") };
      }
      shown = {
        ...shown,
        catchUps: [],
        waitingFor: "",
        ...news,
        plan: { ...plan, edits: plan.edits.map((edit) => ({ ...edit })) },
      };
      yield shown;
      if (shown.waitingFor === "" || shown.catchUps.length > 0) sinceMs = caller.nowMs();
      else if (caller.nowMs() - sinceMs > operation.waitTimeoutMs) {
        const explanation = `${shown.waitingFor}, and the time limit of ${operation.waitTimeoutMs / 1000} s is over.`;
        throw new KvError("changeRefused", { explanation });
      }
      await caller.pause(pollMs, this.#signal);
    }
  }

  /** Returns undefined if the status is older than the last step. */
  async #stepsLeft(plan: KnownPlan): Promise<PlannedStep[] | undefined> {
    // The change may remove the only member that this client knows.
    await this.#caller.findMembers();
    const status = await readClusterStatus(this.#caller, { signal: this.#signal });
    if (!status.hasQuorum) throw new KvError("noLeader");
    if (this.#unseen?.isShown(status) === false && this.#caller.nowMs() - this.#unseen.atMs < staleMs) return undefined;
    this.#unseen = undefined;
    this.#status = status;
    const layout = layoutOfStatus({ ...status, leader: status.leader === this.#movedFrom ? noMember : status.leader });
    // An addition whose answer was lost.
    for (const edit of plan.edits.filter(({ id }) => id === noMember)) {
      const found = status.members.find(
        ({ id, peerUrls }) => peerUrls.join() === edit.peerUrls.join() && !plan.configuration.includes(`${hexId(id)}:`),
      );
      if (found === undefined) continue;
      edit.id = found.id;
      this.#hasChanged = true;
    }
    const change = foreignChange(
      layout,
      plan,
      (id) => id !== noMember && !layout.members.some((member) => member.id === id),
    );
    if (change === undefined) return stepsFor(layout, plan.edits);
    throw new KvError("changeRefused", {
      reason: "MEMBERS_CHANGED",
      explanation: `the members have changed: ${change}.`,
    });
  }

  async #takeNext(plan: KnownPlan, steps: readonly PlannedStep[]): Promise<Partial<Operation>> {
    const [first, second] = steps;
    const progress = { stepsDone: stepsDone(plan.steps, steps) };
    const wait = first?.action === "catch-up" ? this.#catchUp(first.edits) : undefined;
    if (wait !== undefined) return { ...progress, ...wait };
    const step = first?.action === "catch-up" ? second : first;
    const [edit] = step?.edits ?? [];
    if (step === undefined || edit === undefined) return progress;
    if (!step.keepsQuorum)
      return { ...progress, waitingFor: `too few voters are healthy for the step "${step.description}"` };
    await this.#take(step, edit, plan);
    return { stepsDone: Math.min(plan.steps.length, stepsDone(plan.steps, [step]) + 1) };
  }

  /** etcd would also promote a learner that has died. So each must answer at its client URL. */
  #catchUp(learners: readonly MemberEdit[]): Partial<Operation> | undefined {
    const { members = [], commitIndex: total = 0 } = this.#status ?? {};
    for (const { id, member, peerUrls } of learners) {
      const row = members.find((one) => one.id === id);
      if (row === undefined || row.state === "unstarted")
        return {
          waitingFor: `${member} has not started at ${(row?.peerUrls ?? peerUrls).join()}, or cannot be reached there`,
        };
      if (row.state === "healthy") continue;
      if (row.state !== "catching-up") return { waitingFor: `${member} is ${row.state}: ${row.reason}` };
      return {
        waitingFor: `${member} is catching up`,
        catchUps: [{ member, unit: "entries", done: Math.max(0, total - row.lagEntries), total, transfer: undefined }],
      };
    }
    return undefined;
  }

  async #take({ action }: PlannedStep, edit: MemberEdit, plan: KnownPlan): Promise<void> {
    if (action === "move-leader") return await this.#moveLeader(edit.id, plan);
    // A call that was cancelled could still take effect.
    const call = (path: string, message: Uint8Array): Promise<Uint8Array> => this.#caller.call(path, message, "write");
    if (action === "add-learner") {
      const answer = await call(
        ClusterMethods.memberAdd,
        encodeMemberAddRequest({ peerUrls: edit.peerUrls, isLearner: true }),
      );
      edit.id = decodeMemberAddResponse(answer).member?.id ?? noMember;
    } else if (action === "promote")
      await call(ClusterMethods.memberPromote, encodeMemberPromoteRequest({ id: edit.id }));
    else await call(ClusterMethods.memberRemove, encodeMemberRemoveRequest({ id: edit.id }));
    const role = action === "remove" ? undefined : action === "promote" ? "voter" : "learner";
    const isShown = ({ members }: ClusterStatusResponse): boolean =>
      members.find(({ id }) => id === edit.id)?.role === role;
    this.#unseen = { isShown, atMs: this.#caller.nowMs() };
    this.#hasChanged = true;
  }

  /** Only the leader accepts this call. If it cannot be reached from here, the members elect another after its removal. */
  async #moveLeader(leader: MemberId, { edits }: KnownPlan): Promise<void> {
    this.#movedFrom = leader;
    const members = this.#status?.members ?? [];
    const isLeaving = (id: MemberId): number =>
      Number(edits.some((edit) => edit.id === id && edit.action === "remove"));
    const [transferee] = members
      .filter(({ id, role, state }) => id !== leader && role === "voter" && state === "healthy")
      .sort((a, b) => isLeaving(a.id) - isLeaving(b.id));
    const calls = new StatusCalls(this.#caller, {}, this.#caller.nowMs() + moveLeaderMs);
    try {
      const [from] = calls.endpoints;
      if (transferee === undefined || from === undefined) return;
      const rows = (await withUsableUrls(calls, from, members)).filter(({ id }) => id === leader);
      for (const to of statusEndpoints(from, rows).reverse()) {
        if (
          (await calls.send(to, MaintenanceMethods.moveLeader, encodeMoveLeaderRequest({ targetId: transferee.id }))).ok
        )
          return;
      }
    } finally {
      calls.close();
    }
  }

  /** Removes the new members that have no vote. Returns what the reason of the failure must add. */
  async #removeLearners({ edits }: KnownPlan): Promise<string | undefined> {
    const caller = this.#caller;
    const added = edits.filter((edit) => isAddition(edit) && edit.id !== noMember);
    for (const deadlineMs = caller.nowMs() + undoMs; added.length > 0; await caller.pause(pollMs)) {
      try {
        this.#status = await readClusterStatus(caller);
        const isStale = this.#unseen?.isShown(this.#status) === false;
        const learner = this.#status.members.find(
          ({ id, role }) => role !== "voter" && added.some((edit) => edit.id === id),
        );
        if (learner === undefined && !isStale) break;
        if (learner !== undefined && !isStale) {
          await caller.call(ClusterMethods.memberRemove, encodeMemberRemoveRequest({ id: learner.id }), "write");
          this.#unseen = undefined;
        }
      } catch (error) {
        if (!(error instanceof KvError || error instanceof ClientError)) throw error;
      }
      if (caller.nowMs() > deadlineMs) return "its learners may be left, so look at `quoratectl member status`";
    }
    return undefined;
  }
}
