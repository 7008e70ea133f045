/** `--rejoin` of a member without a log: asks the cluster whether it has lost a disk, and lets the cluster replace it. */
import { hexId, toClusterId } from "@quorate/base";
import { Fields, toJson } from "../identity/card.ts";
import { type Applicant, type Decision, type Finding, readDecision, readFinding } from "../identity/rejoin-messages.ts";
import type { ClusterDirectory, MemberOptions, MemberPorts } from "../options.ts";
import { BootError, type BootstrapPlan } from "./bootstrap.ts";

type Urls = readonly string[];

/** Time for an answer that needs no quorum. */
const findMs = 1000;
/** Time for a replacement, which is several changes. */
const decideMs = 30_000;
const retryMs = 250;
const warnMs = 10_000;

/** Returns what the member at `urls` knows about an applicant. Undefined if it does not say. */
export async function askFinding(
  directory: ClusterDirectory,
  urls: Urls,
  find: Applicant,
): Promise<Finding | undefined> {
  const answer = await directory.identity(urls, toJson({ find }), findMs);
  return answer.kind === "answer" ? Fields.parse(answer.body, readFinding) : undefined;
}

/** Asks all members, and lets the best one decide. @param witnesses those that have last said that the disk is lost. */
async function askOnce(
  applicant: Applicant,
  ports: MemberPorts,
  members: readonly Urls[],
  witnesses: Set<Urls>,
): Promise<Decision | undefined> {
  const findings = await Promise.all(
    members.map(async (urls) => ({ urls, ...(await askFinding(ports.directory, urls, applicant)) })),
  );
  for (const { urls, state } of findings) {
    if (state === "lost") witnesses.add(urls);
    else if (state !== undefined) witnesses.delete(urls);
  }
  const best = findings.find(({ isLeader }) => isLeader) ?? findings.find(({ hasLeader }) => hasLeader);
  if (best !== undefined) {
    const answer = await ports.directory.identity(best.urls, toJson({ rejoin: applicant }), decideMs);
    const decision = answer.kind === "answer" ? Fields.parse(answer.body, readDecision) : undefined;
    return decision ?? { kind: "wait", reason: `${best.urls.join(",")} has not answered` };
  }
  if (witnesses.size === 0) return undefined;
  const reason =
    "the cluster knows another disk for this member, but has no quorum; start its other members, and if they are lost " +
    "for good, start the one with the newest data once with --force-new-cluster";
  return { kind: "wait", reason };
}

/**
 * Waits while the cluster knows another disk for this member, and cannot replace it yet.
 *
 * @param contacts members that have said so to a directory that is discarded now.
 * @returns undefined if the start is an ordinary one.
 * @throws BootError if the old member runs.
 */
export async function planRejoin(
  options: MemberOptions,
  ports: MemberPorts,
  contacts: readonly Urls[],
): Promise<BootstrapPlan | undefined> {
  const { clock, logger } = ports;
  const applicant: Applicant = { name: options.name, peerUrls: options.advertisePeerUrls };
  const listed = [...options.initialCluster].flatMap(([name, urls]) => (name === options.name ? [] : [urls]));
  const members = [...contacts, ...listed.filter((urls) => !contacts.some((other) => other.join() === urls.join()))];
  const witnesses = new Set(contacts);
  let warned = { reason: "", atMs: 0 };
  for (;;) {
    const decision = await askOnce(applicant, ports, members, witnesses);
    if (decision === undefined || (decision.kind === "absent" && contacts.length === 0)) return undefined;
    if (decision.kind === "absent") {
      throw new BootError(
        "--rejoin: the cluster has no member with this name or peer URL; add one with 'quoratectl member add'",
      );
    }
    if (decision.kind === "join") {
      logger.log("info", "--rejoin: joining the running cluster", { "local-member-id": hexId(decision.id) });
      const remotes = decision.members.filter(({ id }) => id !== decision.id);
      return { kind: "join", memberId: decision.id, clusterId: toClusterId(decision.clusterId), remotes };
    }
    if (decision.kind === "refused") {
      throw new BootError(`--rejoin: ${decision.reason}; stop it first, or give this member another name and peer URL`);
    }
    if (decision.reason !== warned.reason || clock.nowMs() - warned.atMs >= warnMs) {
      warned = { reason: decision.reason, atMs: clock.nowMs() };
      logger.log("warn", "--rejoin: waiting before this member is replaced", { reason: decision.reason });
    }
    await new Promise<void>((resolve) => clock.startTimer(retryMs, resolve));
  }
}
