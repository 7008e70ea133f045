/**
 * The command's part of `quorate recover` (ADR 14):
 *
 * ```
 *   1. each survivor notes from whom the cluster continues, so that a second command chooses nobody else
 *   2. that member restarts, and appends the decision to its log in one write
 *   3. the copies that are needed for a quorum restart, and trust their directories
 * ```
 *
 * Raft does the rest. So a command that is interrupted has either changed nothing, or can be retried.
 */
import { memberText } from "@quorate/api";
import { compareIds, invariant, sleepOn } from "@quorate/base";
import { type ReportFromUrl, isEmpty, ofKind, type AdminResponse, discoverPeers } from "@quorate/member";
import { allSeedPeers, withoutNeighbours } from "./belonging.ts";
import { decideRecovery, type RecoverDecision, type RecoveryPlan, type Survivor } from "./recover-decision.ts";
import { serves, whenAll } from "./wait-until-serving.ts";
import { LifecycleError, callAdmin, type CommandContext, commandContextOf, type ToolPorts } from "./command-context.ts";
import { silenceText } from "./waiting-text.ts";

const retryMs = 250;
/** Time for a restart, and for the transfer of the database to the other survivors. */
export const servingMs = 120_000;

export const unchangedError = (message: string, advice: string): LifecycleError =>
  new LifecycleError(message, `Nothing was changed. ${advice}`);

const timelineText = (members: readonly Survivor[]): string =>
  `${members.map(({ handshake }) => handshake.name).join(", ")} at revision ${members[0]?.handshake.revision}`;

export function recoveryErrorOf(
  decision: Exclude<RecoverDecision, RecoveryPlan>,
  reports: readonly ReportFromUrl[],
): LifecycleError {
  switch (decision.kind) {
    case "has-quorum":
      return unchangedError(
        `the cluster has a quorum, as ${memberText(decision.witness.handshake)} confirms`,
        "`quoratectl member status` tells what it still needs.",
      );
    case "electing":
      return unchangedError(
        "enough voters for a quorum run",
        "If they elect no leader, check the network between their peer URLs, and their logs.",
      );
    case "etcd":
      return unchangedError(
        `the members at ${decision.urls.join(", ")} run etcd`,
        "Start this release on their directories, or take the steps that `quoratectl doctor` prints.",
      );
    case "other-key":
      return unchangedError(
        `a quorum may run at ${decision.urls.join(", ")}, where the certificates do not fit those of this command`,
        "Give this command and all members the newest cluster key, or current certificates, and check the clocks. If these addresses belong to another cluster now, block them in the firewall of this machine, and run this command again.",
      );
    case "hidden":
      return unchangedError(
        `${memberText(decision.member)} does not answer here, but other members hear it`,
        "Run this command on a machine that reaches all members, or stop that member.",
      );
    case "running":
      return unchangedError(
        `an earlier quorate recover continues from ${memberText(decision.member)}, which does not answer`,
        "Wait until it has started. If it is lost too, stop it for good, and restart the other members.",
      );
    case "choose":
      return unchangedError(
        `${decision.timelines.length > 1 ? "the members have different timelines" : "these members have stopped for another branch"}: ${decision.timelines.map(timelineText).join(", and ")}`,
        "Only you know which writes to keep. Add --keep with a member of the branch that goes on. The command then shows the writes that only each branch has, and asks.",
      );
    case "no-data":
      if (ofKind(reports, "silent").some(({ isUnknown }) => isUnknown)) {
        const advice =
          "These machines may have data. If they run, check the network and the key, or raise --timeout. If they are gone for good, `quorate init --from` restores a backup on empty machines.";
        return unchangedError(`no answer from ${silenceText(reports)}`, advice);
      }
      return ofKind(reports, "silent").length === reports.length
        ? unchangedError(
            `no answer from ${silenceText(reports)}`,
            "Start the survivors, and check --peers and the key.",
          )
        : unchangedError(
            "no member that answers has data from which the cluster can continue",
            "If other machines have replaced these, put those into --peers. `quorateutl doctor DIR` tells what the directories still hold. `quorate init --from` restores a backup on empty ones.",
          );
  }
}

/**
 * Checks in advance that all `members` accept admin calls, so that the command does not stop halfway.
 *
 * @throws LifecycleError
 */
export function checkRights(members: readonly Survivor[]): void {
  const refusing = members.find((one) => one.refusal !== undefined);
  if (refusing === undefined) return;
  throw unchangedError(
    `${memberText(refusing.handshake)} refuses this command: ${refusing.refusal}`,
    "Give the other certificate to --peer-cert-file and --peer-key-file.",
  );
}

async function ownReports(context: CommandContext, leftMs: number): Promise<ReportFromUrl[]> {
  const seedPeers = await context.seedPeers();
  const reports = await discoverPeers(context.rpc, seedPeers, { confirm: true }, { leftMs });
  return withoutNeighbours([{ peers: allSeedPeers(seedPeers, reports) }], reports);
}

/**
 * Asks all machines, and changes nothing.
 *
 * @param timeoutMs how long it waits for machines that do not answer, an election, a restart, or the end of a connection.
 * @param onSilence called once, when it begins to wait for the machines in the text.
 * @throws LifecycleError if the cluster needs no recovery, or if none is safe.
 */
export async function planRecovery(
  ports: ToolPorts,
  timeoutMs: number,
  onSilence?: (text: string) => void,
): Promise<RecoveryPlan> {
  const { clock } = ports;
  const context = commandContextOf(ports, timeoutMs);
  let hasTold = false;
  for (const endMs = clock.nowMs() + timeoutMs; ; await sleepOn(clock, retryMs)) {
    const reports = await ownReports(context, endMs - clock.nowMs());
    const decision = decideRecovery(reports);
    if ("from" in decision) checkRights(decision.survivors);
    const unknown = ofKind(reports, "silent").filter(({ isUnknown }) => isUnknown);
    // A machine that has not answered yet may have the newest log.
    const restsOnSilence = unknown.length > 0 && ("from" in decision || decision.kind === "no-data");
    const mayPass = restsOnSilence || ["electing", "hidden", "running"].includes(decision.kind);
    if (!mayPass || clock.nowMs() >= endMs) {
      if ("from" in decision) return decision;
      throw recoveryErrorOf(decision, reports);
    }
    if (restsOnSilence && !hasTold) onSilence?.(silenceText(unknown));
    hasTold ||= restsOnSilence;
  }
}

const overtaken = (message: string): LifecycleError => unchangedError(message, "Run this command again.");

/**
 * Carries out a plan, unless a member has returned while the operator read it.
 *
 * @returns the new revision, when all survivors serve. @throws LifecycleError
 */
export async function recoverCluster(ports: ToolPorts, plan: RecoveryPlan, timeoutMs: number): Promise<number> {
  const context = commandContextOf(ports, timeoutMs);
  const isBack = ({ handshake }: Survivor): boolean =>
    plan.missing.some(({ id }) => id === handshake.id) && !plan.runIds.includes(handshake.runId) && !isEmpty(handshake);
  const back = ofKind(await ownReports(context, timeoutMs), "member").find(isBack);
  if (back !== undefined) throw overtaken(`${memberText(back.handshake)}: a missing member is back`);
  return await carryOut(context, plan, overtaken);
}

/**
 * Makes the admin calls of a plan, and returns the new revision when all survivors serve.
 *
 * @param errorOf makes the error for a member that refuses, for example because it has changed since the plan.
 */
export async function carryOut(
  context: CommandContext,
  plan: RecoveryPlan,
  errorOf: typeof overtaken,
): Promise<number> {
  const checkReply = (reply: AdminResponse, { handshake }: Survivor): void => {
    if (reply.kind !== "done") throw errorOf(`${memberText(handshake)}: ${reply.why}`);
  };
  const { from, survivors, trusted, missing, dropped } = plan;
  invariant(survivors.includes(from), "a recovery continues from a member that is no survivor");
  const evictsSurvivor = missing.some(({ id }) => survivors.some(({ handshake }) => handshake.id === id));
  invariant(!evictsSurvivor, "a recovery evicts a survivor");
  const seen = ({ handshake: { runId, lastTerm, lastIndex } }: Survivor) => {
    return { runId, lastTerm, lastIndex, from: from.handshake.id, missing: missing.map(({ id }) => id) };
  };
  for (const one of survivors.toSorted((a, b) => compareIds(a.handshake.id, b.handshake.id)))
    checkReply(await callAdmin(context, one.url, "hold", { ...seen(one), replaces: one.recoversFrom }), one);

  const ids = survivors.map(({ handshake }) => handshake.id);
  const staying = from.members.flatMap(({ id }) => (missing.some((one) => one.id === id) ? [] : id));
  const kept = plan.kind === "force" ? [...new Set([...ids, ...staying])] : undefined;
  const recovery = {
    kept,
    term: Math.max(...survivors.map(({ handshake }) => handshake.term)),
    survivors: ids,
    dropped,
  };
  const reply = await callAdmin(context, from.url, "recover", { ...seen(from), recovery });
  // The member may have closed its port before its answer.
  if (reply.kind !== "unknown") checkReply(reply, from);
  const hasRecovered = (report: ReportFromUrl): boolean =>
    report.kind === "member" && report.handshake.bootstrapIndex > from.handshake.lastIndex;
  const copies = trusted.filter((one) => one !== from);
  // The copies restart after `from`. Otherwise they could elect a leader that has not raised the revision.
  const [source] = copies.length === 0 ? [] : await whenAll(context, [from.url], hasRecovered, servingMs);
  if (source !== undefined && hasRecovered(source))
    await Promise.all(copies.map((one) => callAdmin(context, one.url, "recover", seen(one))));

  const voters = from.handshake.voters.filter(
    (id) => from.handshake.laterVoters.includes(id) && !from.handshake.isJoint,
  );
  const hasVote = ({ handshake, isPendingVoter }: Survivor): boolean =>
    handshake.voters.includes(handshake.id) || (!voters.includes(handshake.id) && !isPendingVoter);
  const isBack = (one: ReportFromUrl): boolean =>
    one.kind === "member" && hasRecovered(one) && serves(one) && hasVote(one);
  const urls = survivors.map(({ url }) => url);
  const reports = await whenAll(context, urls, isBack, servingMs);
  const late = survivors.filter((_one, at) => !isBack(reports[at] as ReportFromUrl));
  if (late.length === 0) return Math.max(...ofKind(reports, "member").map(({ handshake }) => handshake.revision));
  throw new LifecycleError(
    `these members do not serve yet: ${late.map(({ handshake }) => memberText(handshake)).join(", ")}`,
    "Their logs say why. It is safe to run this command again.",
  );
}
