/** Tells an operator what a machine with `quorate start` waits for. */
import { podAt, shellCommand } from "@quorate/api";
import { hexId } from "@quorate/base";
import { type ReportFromUrl, loopbackAdvice, type MemberOptions, ofKind, type SeenCluster } from "@quorate/member";
import { formerCluster } from "./belonging.ts";
import { outdatedKeyText } from "./cluster-key-check.ts";
import type { WaitReason } from "./peers-decision.ts";

export const clustersText = (clusters: readonly SeenCluster[]): string =>
  clusters.map(({ clusterId, urls }) => `${hexId(clusterId)} at ${urls.join(", ")}`).join(", and ");

export const silenceText = (reports: readonly ReportFromUrl[]): string =>
  ofKind(reports, "silent")
    .map(({ url, why }) => `${url} (${why})`)
    .join(", ");

export const formerClusterAdvice = (url: string): string =>
  `To join it, add a member to --peers on each machine that waits, such as ${url}. For another cluster, first stop that one, or correct its --peers.`;

const doctorCommand = ({ dataDir, walDir }: MemberOptions): string =>
  shellCommand("quorateutl", "doctor", dataDir, ...(walDir === undefined ? [] : ["--wal-dir", walDir]));

function noClusterText(peerUrls: readonly string[], reports: readonly ReportFromUrl[]): string {
  const caller = formerCluster(peerUrls, reports);
  if (caller !== undefined)
    return `No seed peer knows a cluster, but one has this machine in its --peers. ${formerClusterAdvice(caller.url)}`;
  if (podAt(peerUrls) !== undefined)
    return "No seed peer knows a cluster. Pods that do not run yet may have its data, so start all pods first. With the Helm chart, only its job bootstraps or restores a cluster; read the log of that job. Without the chart, run `quorate init` once, with the name of each pod in --peers.";
  return "No seed peer knows a cluster. If this machine has data on a volume, mount it. If its cluster runs elsewhere, add a member to --peers. If a member runs at a seed peer that does not answer, check its --initial-advertise-peer-urls. To bootstrap a new cluster, run `quorate init` once, with the same --peers.";
}

function needText(options: MemberOptions, need: WaitReason, reports: readonly ReportFromUrl[]): string {
  const { name, advertisePeerUrls } = options;
  const urls = advertisePeerUrls.join();
  switch (need.kind) {
    case "init":
      return noClusterText(advertisePeerUrls, reports);
    case "election":
      return "No seed peer has a leader yet. It asks them again.";
    case "quorum":
      return "No seed peer has a quorum. Start the missing members. If other machines have replaced them, add one of those to --peers. If they are lost for good, run `quorate recover` with the same --peers.";
    case "current-peers": {
      const where =
        need.urls.length === 0 ? "No member answers at its --peers." : `Its cluster runs at ${need.urls.join()}.`;
      return `This member was removed, and stays out. ${where} If the machine is retired, disable its service. To use it again, put the current members into --peers.`;
    }
    case "newer-key":
      return outdatedKeyText(options, need);
    case "peer-url":
      return loopbackAdvice(need.url);
    case "answer":
      return "It asks the other branch of its cluster to admit it.";
    case "salvage":
      return "This member was removed, but its files hold writes that the cluster lacks. `quorateutl salvage` makes a backup of them. To join without them, move the data directory away.";
    case "salvage-damaged":
      return `This member had stopped serving in a split brain, so its damaged files may hold writes that the cluster lacks. \`${doctorCommand(options)}\` shows what can be saved. To join without them, move the data directory away.`;
    case "one-cluster":
      return `The seed peers belong to ${need.clusters.length} clusters: ${clustersText(need.clusters)}. Stop the one that you do not want, or correct --peers.`;
    case "own-member":
      return `All members that answer run etcd, which adds no machine automatically. Upgrade one of them, or run \`${shellCommand("quoratectl", "member", "add", name, `--peer-urls=${urls}`)}\` for an empty directory. If it replaces a dead member, remove that one first.`;
    case "operator":
      return `This member was removed, and stays out. To add it again, run \`${shellCommand("quoratectl", "member", "apply", "--add", `${name}=${urls}`)}\`. Otherwise disable its service, because a new process with an empty directory joins.`;
  }
}

export function waitingText(options: MemberOptions, need: WaitReason, reports: readonly ReportFromUrl[]): string {
  const silence = ["init", "election", "quorum", "answer"].includes(need.kind) ? silenceText(reports) : "";
  return `${needText(options, need, reports)}${silence === "" ? "" : ` No answer from ${silence}.`}`;
}

/** Tells whether an operator may end this wait with a recovery or a restore. */
export const mayLeadToRecovery = ({ kind }: WaitReason): boolean =>
  kind === "election" || kind === "quorum" || kind === "one-cluster";

/** Warns that damaged files may hold writes which both `quorate recover` and a restore would leave out. */
export const damageText = (options: MemberOptions): string =>
  `Its files are damaged, but may hold the newest writes. Before you recover or restore, run \`${doctorCommand(options)}\` on this machine, and take its steps.`;
