/**
 * The command's part of `quorate recover --keep` (ADR 19):
 *
 * ```
 *   1. the operator sees the writes that only each branch has, and agrees
 *   2. the other branch stops serving, so that its log is final
 *   3. the kept branch stores the end of that log. If it must raise its revision, it pauses and is recovered
 *   4. each member whose writes are all in that log quarantines its files, and joins
 * ```
 *
 * Nothing is dropped before step 3, and step 4 needs no command. So an interrupted command can be retried.
 */
import { invariant, sleepOn, type Timer } from "@quorate/base";
import {
  fetchReport,
  type ReportFromUrl,
  byNewestLog,
  covers,
  type DivergentWrites,
  type Handshake,
  haveDiverged,
  ofKind,
  type AdminResponse,
  runsStart,
  discoverPeers,
} from "@quorate/member";
import type { RemoteMember } from "@quorate/datadir";
import { decideKeep, type KeepPlan, type KeepDecision, type LeavingMember } from "./keep-decision.ts";
import type { Survivor } from "./recover-decision.ts";
import { carryOut, checkRights, unchangedError, recoveryErrorOf, servingMs } from "./recover.ts";
import { serves, whenAll } from "./wait-until-serving.ts";
import { LifecycleError, callAdmin, type CommandContext, commandContextOf, type ToolPorts } from "./command-context.ts";
import { silenceText } from "./waiting-text.ts";

const retryMs = 250;

/** What the operator sees. */
export interface Choice extends KeepPlan {
  /** The writes that only the kept branch has. Undefined if no other branch is known. */
  readonly divergentWrites: DivergentWrites | undefined;
}

export interface KeepOptions {
  /** The name, the ID or a peer URL of a member of the branch that goes on. */
  readonly member: string;
  readonly timeoutMs: number;
  /** Rejects unless the operator agrees. @param isRepeated the other branch has taken writes since it was first asked. */
  agree(choice: Choice, isRepeated: boolean): Promise<void>;
}

export interface KeepResult {
  readonly revision: number;
  /** The members of the dropped branch, as they were after they had stopped. */
  readonly leaving: readonly LeavingMember[];
}

const listText = (members: readonly Survivor[]): string =>
  members.map(({ handshake }) => `${handshake.name} at ${handshake.peerUrls.join()}`).join(", ");

function refusalOfKeep(
  decision: Exclude<KeepDecision, KeepPlan>,
  member: string,
  reports: readonly ReportFromUrl[],
): LifecycleError {
  const silence = silenceText(reports) === "" ? "" : ` No answer from ${silenceText(reports)}.`;
  switch (decision.kind) {
    case "hidden":
      return recoveryErrorOf(decision, reports);
    case "unknown-member":
      return unchangedError(
        `--keep ${member} is no member that answers`,
        `Start it, add it to --peers, or correct the name. These answer: ${listText(decision.members) || "none"}.${silence}`,
      );
    case "ambiguous":
      return unchangedError(
        `both branches have a member ${member}: ${listText(decision.members)}`,
        "Give its peer URL to --keep.",
      );
    case "no-data":
      return unchangedError(
        `${member} has no data from which the cluster can continue`,
        "Name another member of its branch.",
      );
    case "no-choice":
      return unchangedError(
        `${member} knows no other branch, so there is nothing to choose`,
        `If another branch runs, add one of its members to --peers. For a lost quorum, leave out --keep.${silence}`,
      );
  }
}

/** Surveys the machines twice: to find the kept branch, and then to ask each member which writes that branch lacks. */
async function poll(
  context: CommandContext,
  member: string,
  leftMs: number,
): Promise<{ decision: KeepDecision; reports: ReportFromUrl[] }> {
  const seedPeers = await context.seedPeers();
  const first = await discoverPeers(context.rpc, seedPeers, { confirm: true }, { leftMs });
  checkRights(ofKind(first, "member"));
  const draft = decideKeep(member, first);
  if (draft.kind !== "keep") return { decision: draft, reports: first };
  const request = { confirm: true, against: draft.kept[0].handshake };
  const reports = await Promise.all(
    first.map(async (one) => (one.kind === "member" ? await fetchReport(context.rpc, one.url, request) : one)),
  );
  return { decision: decideKeep(member, reports), reports };
}

/** @param timeoutMs how long it waits for machines that do not answer. */
async function planChoice(context: CommandContext, member: string, timeoutMs: number): Promise<Choice> {
  const { clock, rpc } = context;
  for (const endMs = clock.nowMs() + timeoutMs; ; await sleepOn(clock, retryMs)) {
    const { decision, reports } = await poll(context, member, endMs - clock.nowMs());
    const mayPass = decision.kind === "hidden" || ofKind(reports, "silent").some(({ isUnknown }) => isUnknown);
    if (mayPass && clock.nowMs() < endMs) continue;
    if (decision.kind !== "keep") throw refusalOfKeep(decision, member, reports);
    const [against] = decision.leaving.map(({ handshake }) => handshake).toSorted(byNewestLog);
    const report = against && (await fetchReport(rpc, decision.kept[0].url, { against }));
    return { ...decision, divergentWrites: report?.kind === "member" ? report.divergentWrites : undefined };
  }
}

/** Tells whether `now` drops a write, or evicts a member, that `shown` does not. */
function exceeds(now: KeepPlan, shown: KeepPlan): boolean {
  const isNew = ({ handshake }: LeavingMember): boolean => !shown.dropped.some((log) => covers(log, handshake));
  const wasEvicted = ({ id }: RemoteMember): boolean => shown.recovery?.missing.some((one) => one.id === id) === true;
  return now.leaving.some(isNew) || now.recovery?.missing.every(wasEvicted) === false;
}

const answering = (leaving: readonly LeavingMember[]): string[] => leaving.flatMap(({ url }) => url ?? []);

const interrupted = (message: string): LifecycleError =>
  new LifecycleError(
    message,
    "Nothing was dropped, but the other branch may have stopped serving. Run this command again, for either branch.",
  );

/** Tells whether a machine may still take writes that the branch of `kept` lacks. */
const mayWriteApart = (one: ReportFromUrl, kept: Handshake): boolean =>
  one.kind === "member" ? !one.handshake.branch.isStopped && haveDiverged(one.handshake, kept) : one.kind !== "waiting";

/**
 * Stops the members of the other branch, and returns their reports. One round must show all of them stopped, because a
 * member resumes while its branch has a quorum.
 */
async function stopOthers(
  context: CommandContext,
  { kept: [{ handshake: kept }], leaving }: KeepPlan,
): Promise<ReportFromUrl[]> {
  const { clock, rpc } = context;
  const stop = async ({ url }: ReportFromUrl): Promise<void> => {
    const reply = await callAdmin(context, url, "stop", { kept });
    if (reply.kind === "refused") throw interrupted(`the member at ${url} cannot stop serving: ${reply.why}`);
  };
  for (const endMs = clock.nowMs() + servingMs; ; await sleepOn(clock, retryMs)) {
    const reports = await Promise.all(answering(leaving).map((url) => fetchReport(rpc, url, { against: kept })));
    const [first, ...more] = reports.filter((one) => mayWriteApart(one, kept));
    if (first === undefined) return reports;
    if (clock.nowMs() >= endMs) throw interrupted(`the member at ${first.url} has not stopped serving`);
    await Promise.all(ofKind([first, ...more], "member").map(stop));
  }
}

/** Runs `work` while the members take no part in Raft. */
async function whilePaused<T>(
  context: CommandContext,
  members: readonly Survivor[],
  work: () => Promise<T>,
): Promise<T> {
  const term = Math.max(...members.map(({ handshake }) => handshake.term));
  const pause = ({ url, handshake: { runId } }: Survivor): Promise<AdminResponse> =>
    callAdmin(context, url, "pause", { runId, term });
  const replies = await Promise.all(members.map(pause));
  for (const [at, reply] of replies.entries())
    if (reply.kind !== "done") throw interrupted(`${members[at]?.handshake.name}: ${reply.why}`);
  const renew = (): Timer =>
    context.clock.startTimer(context.rpc.deadlines.firstMs, () => {
      timer = renew();
      // A member that has its new leader refuses.
      for (const one of members) pause(one).catch(() => undefined);
    });
  let timer = renew();
  return await work().finally(() => timer.cancel());
}

/** Takes step 3, with the final logs of both branches. */
async function store(context: CommandContext, agreed: KeepPlan, others: readonly ReportFromUrl[]): Promise<KeepResult> {
  const areFinal = !others.some((one) => mayWriteApart(one, agreed.kept[0].handshake));
  invariant(areFinal, "a choice is stored while the other branch may still write");
  const request = { confirm: agreed.recovery === undefined };
  const kept = await Promise.all(agreed.kept.map(({ url }) => fetchReport(context.rpc, url, request)));
  const isSame = (one: ReportFromUrl, at: number): boolean =>
    one.kind === "member" && one.handshake.runId === agreed.kept[at]?.handshake.runId;
  const reports = ofKind(kept, "member").map((one) => ({ ...one, divergedMembers: agreed.leaving }));
  const plan = decideKeep(agreed.kept[0].handshake.peerUrls[0] ?? "", [...reports, ...others]);
  if (plan.kind !== "keep" || !kept.every(isSame) || (plan.recovery === undefined) !== request.confirm)
    throw interrupted("the kept branch has changed since the plan was made");
  const {
    kept: [{ url, handshake, compactRevision }],
    dropped: logs,
    leaving,
    recovery,
  } = plan;
  invariant(leaving.length === 0 || logs.length > 0, "a branch is dropped without the end of its log");
  if (recovery !== undefined) return { leaving, revision: await carryOut(context, recovery, interrupted) };
  const hasJumped = logs.every(({ revision }) => revision < compactRevision);
  invariant(hasJumped, "the revision would fall for the clients of the dropped branch");
  const reply = await callAdmin(context, url, "drop", { runId: handshake.runId, logs });
  if (reply.kind === "done") return { leaving, revision: handshake.revision };
  throw new LifecycleError(
    `${handshake.name} has not confirmed the choice: ${reply.why}`,
    "It is safe to run this command again.",
  );
}

/** Tells whether a member of the other branch returns automatically. One that an operator has removed stays out. */
export const joinsByItself = ({ handshake }: LeavingMember, { kept }: KeepPlan): boolean =>
  runsStart(handshake) && !kept.some((one) => one.handshake.branch.removedMembers.includes(handshake.id));

/**
 * Waits until the kept member serves, and returns its handshake. It fails if another operator has kept the other branch
 * meanwhile: the member has then stopped, or has joined with a new ID.
 */
async function confirmKept(context: CommandContext, { kept: [{ url, handshake }] }: KeepPlan): Promise<Handshake> {
  const hasLeft = (one: ReportFromUrl): boolean =>
    one.kind === "member" && (one.handshake.id !== handshake.id || one.handshake.branch.isStopped);
  const [report] = await whenAll(context, [url], (one) => serves(one) || hasLeft(one), servingMs);
  if (report?.kind === "member" && serves(report) && !hasLeft(report)) return report.handshake;
  throw new LifecycleError(
    `the choice was stored, but the branch of ${handshake.name} does not serve now`,
    "Another operator may have kept the other branch at the same time. `quoratectl member status` shows the branch that serves. No file was deleted, and `quorateutl salvage` reads those that were quarantined.",
  );
}

/** Resolves when the kept branch serves, and the members of the other one that answer have joined it. @throws LifecycleError */
export async function keepBranch(ports: ToolPorts, options: KeepOptions): Promise<KeepResult> {
  const { member, timeoutMs } = options;
  const context = commandContextOf(ports, options.timeoutMs);
  const shown = await planChoice(context, member, timeoutMs);
  await options.agree(shown, false);
  // Plan again, because the cluster may have changed while the operator read the plan.
  const agreed = await planChoice(context, member, 0);
  if (exceeds(agreed, shown)) await options.agree(agreed, true);
  const others = await stopOthers(context, agreed);
  const result = await whilePaused(context, agreed.recovery === undefined ? [] : agreed.kept, () =>
    store(context, agreed, others),
  );
  const joining = answering(agreed.leaving.filter((one) => joinsByItself(one, agreed)));
  const joined = await whenAll(context, joining, serves, servingMs);
  const kept = await confirmKept(context, agreed);
  const late = joined.filter((one) => !serves(one) || (one.kind === "member" && haveDiverged(one.handshake, kept)));
  if (late.length === 0) return result;
  throw new LifecycleError(
    `the kept branch serves, but these machines have not joined it yet: ${late.map(({ url }) => url).join(", ")}`,
    "Their logs say why. They go on without this command.",
  );
}
