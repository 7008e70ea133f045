/** The command's part of `quorate init`. `init-plan.ts` has the protocol. */
import { type DiskFile, errorText, hexId, sleepOn } from "@quorate/base";
import {
  type ReportFromUrl,
  backupPath,
  chunkBytesMax,
  chunkHeadBytes,
  clusterOf,
  done,
  type InitialMember,
  type InitPlan,
  isLed,
  ofKind,
  type AdminResponse,
  discoverPeers,
  type WaitingReport,
} from "@quorate/member";
import type { Sha256 } from "@quorate/datadir";
import { allSeedPeers } from "./belonging.ts";
import { decideInit, type InitDecision, mayPass } from "./init-decision.ts";
import { serves, whenAll } from "./wait-until-serving.ts";
import { LifecycleError, callAdmin, type CommandContext, commandContextOf, type ToolPorts } from "./command-context.ts";
import { clustersText, formerClusterAdvice, silenceText } from "./waiting-text.ts";

/** A backup that the caller has verified. */
export interface InitBackup {
  readonly file: Pick<DiskFile, "size" | "readAt">;
  /** The revision rises by this number. */
  readonly bump: number;
  sha256(): Sha256;
  onSent?(doneBytes: number, allBytes: number): void;
}

export interface InitOptions {
  /** How long the command waits for seed peers that are still starting, and for another init. */
  readonly timeoutMs: number;
  readonly backup?: InitBackup | undefined;
  /** Runs just before the request that decides. If it rejects, no cluster is bootstrapped. */
  readonly beforeBootstrap?: (() => Promise<void>) | undefined;
}

export interface InitResult {
  /** False if the cluster has existed before, so that nothing was changed. */
  readonly isNew: boolean;
  /** Hexadecimal. */
  readonly clusterId: string;
  /** False if no member of Quorate has a leader. */
  readonly hasLeader: boolean;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    readonly zone: string;
    /** False for spares, standbys and other learners. */
    readonly isVoter: boolean;
    readonly peerUrls: readonly string[];
    readonly clientUrls: readonly string[];
  }[];
}

type Machine = ReportFromUrl<WaitingReport>;

const retryMs = 250;
/** Time for the start of the members, and for each step with a backup. It grows with the size of the backup. */
const stepMs = (bytes = 0): number => 30_000 + bytes / 10_000;
const unchanged = "No cluster was bootstrapped.";

const machinesText = (machines: readonly Machine[]): string =>
  machines.map(({ name, url }) => `${name} at ${url}`).join(", ");

function refusalOf(decision: Exclude<InitDecision, { kind: "bootstrap" | "exists" }>): LifecycleError {
  const refusal = (message: string, advice: string) => new LifecycleError(message, `${unchanged} ${advice}`);
  switch (decision.kind) {
    case "starting":
      return new LifecycleError(
        "another quorate init has bootstrapped a cluster, which is still starting",
        "Try again.",
      );
    case "two-clusters":
      return refusal(
        `the seed peers belong to several clusters: ${clustersText(decision.clusters)}`,
        "Correct --peers.",
      );
    case "silent":
      return refusal(
        `no answer from ${silenceText(decision.reports)}`,
        "Every seed peer must answer, because a silent one may have the data of a cluster. Run `quorate start` there, with the same cluster key or CA, or correct --peers. If a member runs there, check its --initial-advertise-peer-urls. The seed peers of the waiting machines count too. If a machine is gone for good, name it in --without.",
      );
    case "former-cluster":
      return refusal(
        `the cluster at ${decision.url} has these machines in its --peers`,
        formerClusterAdvice(decision.url),
      );
    case "not-empty":
      return refusal(
        `these machines have the files of an earlier member: ${machinesText(decision.machines)}`,
        "`quorateutl doctor DIR` tells what they still hold. For a new cluster, move their data directories away, and restart them.",
      );
    case "same-name":
      return refusal(`machines have the same name: ${machinesText(decision.machines)}`, "Give each its own --name.");
    case "same-url":
      return refusal(
        `machines advertise the same peer URL: ${machinesText(decision.machines)}`,
        "Give each its own --initial-advertise-peer-urls.",
      );
    case "only-standbys":
      return refusal("all machines run with --standby, so none would vote", "Leave this flag out at the main site.");
    case "undecided":
      return refusal(
        `an earlier quorate init was interrupted, and only ${decision.name} knows whether it has bootstrapped a cluster`,
        "Start that machine. If it is gone for good, remove the folder founding from the other data directories, and restart their processes.",
      );
  }
}

/** @returns why the attempt must be retried, or undefined. @throws LifecycleError if the machine refuses. */
function obstacleIn(reply: AdminResponse, machine: Machine): LifecycleError | undefined {
  if (reply.kind === "done") return undefined;
  const message = `${machinesText([machine])}: ${reply.why}`;
  if (reply.kind === "refused") throw new LifecycleError(message, unchanged);
  return new LifecycleError(message, "Run this command again. It never bootstraps a second cluster.");
}

async function sendChunk({ peerRpc }: ToolPorts, { url }: Machine, chunk: Uint8Array): Promise<AdminResponse> {
  try {
    const { status, body } = await peerRpc.lease([url], backupPath, chunk, stepMs());
    return status === 200 ? done : { kind: "overtaken", why: String(body) };
  } catch (error) {
    return { kind: "unknown", why: errorText(error) };
  }
}

async function sendBackup(
  context: CommandContext,
  machines: readonly Machine[],
  id: bigint,
  backup: InitBackup,
): Promise<LifecycleError | undefined> {
  const atAll = async (send: (machine: Machine) => Promise<AdminResponse>): Promise<LifecycleError | undefined> =>
    (await Promise.all(machines.map(async (machine) => obstacleIn(await send(machine), machine)))).find(Boolean);
  const size = backup.file.size();
  const hash = backup.sha256();
  const buffer = new Uint8Array(Math.min(chunkBytesMax, chunkHeadBytes + size));
  const head = new DataView(buffer.buffer);
  head.setBigUint64(0, id);
  for (let at = 0; at < size;) {
    const count = backup.file.readAt(buffer.subarray(chunkHeadBytes), at);
    if (count === 0) throw new LifecycleError("the backup has become shorter while it was sent", unchanged);
    const chunk = buffer.subarray(0, chunkHeadBytes + count);
    head.setBigUint64(8, BigInt(at));
    hash.update(chunk.subarray(chunkHeadBytes));
    const obstacle = await atAll((machine) => sendChunk(context, machine, chunk));
    if (obstacle !== undefined) return obstacle;
    at += count;
    backup.onSent?.(at, size);
  }
  const seal = { id, sha256: hash.digest().toHex() };
  return await atAll(({ url }) => callAdmin(context, url, "seal", seal, stepMs(size)));
}

/** @returns undefined if the bootstrap is decided. */
async function bootstrap(
  context: CommandContext,
  { machines, voters }: Extract<InitDecision, { kind: "bootstrap" }>,
  plan: InitPlan,
  { backup, beforeBootstrap }: InitOptions,
): Promise<LifecycleError | undefined> {
  const { id } = plan;
  for (const machine of machines) {
    const reservation = { ...plan, replaces: machine.reservation?.id ?? 0n };
    const obstacle = obstacleIn(
      await callAdmin(context, machine.url, "reservation", reservation, context.rpc.deadlines.lastMs),
      machine,
    );
    if (obstacle !== undefined) return obstacle;
  }
  const [decider, ...others] = voters as [Machine, ...Machine[]];
  const unsent = backup && (await sendBackup(context, voters, id, backup));
  if (unsent !== undefined) return unsent;
  await beforeBootstrap?.();
  const obstacle = obstacleIn(await callAdmin(context, decider.url, "bootstrap", { id }), decider);
  // Failures are ignored here, because the other voters also learn of the decision from their own polls.
  if (obstacle === undefined) await Promise.all(others.map(({ url }) => callAdmin(context, url, "bootstrap", { id })));
  return obstacle;
}

function resultOf(clusterId: bigint, reports: readonly ReportFromUrl[], isNew: boolean): InitResult {
  const own = ofKind(reports, "member").filter(({ handshake }) => handshake.clusterId === clusterId);
  const etcdMembers = ofKind(reports, "etcd").filter((one) => one.clusterId === clusterId);
  const [newest] = [...own.toSorted((a, b) => b.handshake.applied - a.handshake.applied), ...etcdMembers];
  const members = (newest?.members ?? []).map(({ id, name, isLearner, peerUrls, clientUrls }) => {
    const zone = own.find(({ handshake }) => handshake.id === id)?.handshake.zone ?? "";
    return { id: hexId(id), name, zone, isVoter: !isLearner, peerUrls, clientUrls };
  });
  members.sort((a, b) => (a.name < b.name ? -1 : 1));
  return { isNew, clusterId: hexId(clusterId), hasLeader: own.some(isLed), members };
}

async function whenServing(context: CommandContext, machines: readonly Machine[], plan: InitPlan): Promise<InitResult> {
  const urls = machines.map(({ url }) => url);
  const reports = await whenAll(context, urls, serves, stepMs(plan.backup?.bytes));
  const late = machines.filter((_machine, at) => !serves(reports[at] as ReportFromUrl));
  if (late.length === 0) return resultOf(clusterOf(plan).clusterId, reports, true);
  throw new LifecycleError(
    `the cluster is bootstrapped, but these members do not serve yet: ${machinesText(late)}`,
    "Their logs say why. They go on without this command.",
  );
}

async function poll(
  context: CommandContext,
  endMs: number,
): Promise<{ readonly reports: ReportFromUrl[]; readonly decision: InitDecision }> {
  const { clock, rpc, without = [] } = context;
  const seedPeers = await context.seedPeers(stepMs());
  const reports = await discoverPeers(rpc, seedPeers, {}, { leftMs: endMs - clock.nowMs() });
  const decision = decideInit(seedPeers, reports, (url) => without.some((host) => host.has(url)));
  const unused = without.find((host) => !allSeedPeers(seedPeers, reports).some((url) => host.has(url)));
  if (decision.kind === "bootstrap" && unused !== undefined)
    throw new LifecycleError(
      `--without ${unused.text} is no seed peer of the command or of a machine`,
      `${unchanged} Correct it, or leave it out.`,
    );
  return { reports, decision };
}

/** Returns the ID of the machines' cluster, or undefined if `initCluster` would bootstrap one. @throws LifecycleError */
export async function findCluster(ports: ToolPorts, timeoutMs: number): Promise<bigint | undefined> {
  const { clock } = ports;
  const context = commandContextOf(ports, timeoutMs);
  for (const endMs = clock.nowMs() + timeoutMs; ; await sleepOn(clock, 2 * retryMs)) {
    const { decision } = await poll(context, endMs);
    if (decision.kind === "exists") return decision.cluster.clusterId;
    if (decision.kind === "bootstrap") return undefined;
    if (!mayPass(decision) || clock.nowMs() >= endMs) throw refusalOf(decision);
  }
}

/** Bootstraps a cluster of the waiting machines, unless they have one. Resolves when it serves. @throws LifecycleError */
export async function initCluster(ports: ToolPorts, options: InitOptions): Promise<InitResult> {
  const { timeoutMs, backup } = options;
  const { clock, random } = ports;
  const context = commandContextOf(ports, timeoutMs);
  let last: { readonly machines: readonly Machine[]; readonly plan: InitPlan } | undefined;
  for (const endMs = clock.nowMs() + timeoutMs; ; await sleepOn(clock, retryMs + random.below(retryMs))) {
    const { reports, decision } = await poll(context, endMs);
    let obstacle: LifecycleError | undefined;
    if (decision.kind === "exists") {
      // If the cluster is that of the last attempt, this command has created it, and only the answer was lost.
      if (last === undefined || clusterOf(last.plan).clusterId !== decision.cluster.clusterId)
        return resultOf(decision.cluster.clusterId, reports, false);
    } else if (decision.kind === "bootstrap") {
      const { machines, voters } = decision;
      const toInitialMember = ({ name, zone, peerUrls, token }: Machine): InitialMember => ({
        name,
        zone,
        peerUrls,
        token,
      });
      const plan = {
        id: random.u64(),
        initialMembers: voters.map(toInitialMember),
        spares: machines.filter((one) => !voters.includes(one)).map(toInitialMember),
        evictedPeers: ofKind(reports, "silent").flatMap(({ url }) =>
          context.without?.some((host) => host.has(url)) ? url : [],
        ),
        backup: backup && { bytes: backup.file.size(), bump: backup.bump },
      };
      last = { machines, plan };
      obstacle = await bootstrap(context, decision, plan, options);
    } else {
      obstacle = refusalOf(decision);
      if (!mayPass(decision)) throw obstacle;
    }
    if (obstacle === undefined && last !== undefined) return await whenServing(context, last.machines, last.plan);
    if (obstacle !== undefined && clock.nowMs() >= endMs) throw obstacle;
  }
}
