/** The decisions of the chart's jobs. */
import { cutLinksIn, halvesOf, type MemberHealth, nameOrId, toleranceOf } from "@quorate/api";

/** The values under `init`. They stay in a release, so they count only for the cluster that they name. */
export interface InitRequest {
  /** The lost cluster that the new one replaces, or empty. */
  readonly replaces: string;
  /** The backup with the flags that choose a state in it, or empty. */
  readonly source: string;
}

/**
 * The record of a release. `replaces` and `source` have led to `clusterId`. The first version of the chart did not
 * record them.
 */
export interface BootstrapRecord extends Partial<InitRequest> {
  readonly clusterId?: string;
  /**
   * The `requestText` of a later bootstrap that a job has begun. The job may have exited before it recorded the result.
   */
  readonly begun?: string;
  /** The number of replicas after Helm's last change. The members outlive `kubectl scale` and an uninstallation. */
  readonly replicas?: string;
  /** The `requestText` of Helm's last change. Helm leaves the job of a failed upgrade running. */
  readonly wanted?: string;
}

export const requestText = ({ replaces, source }: InitRequest): string => JSON.stringify([replaces, source]);

/** Decides whether pods that are all empty may bootstrap a cluster. */
export const mayBootstrap = ({ clusterId = "" }: BootstrapRecord, { replaces }: InitRequest): boolean =>
  replaces === clusterId;

/** Tells whether a later change has replaced the values of a job. */
export const isWithdrawn = ({ wanted }: BootstrapRecord, request: InitRequest): boolean =>
  wanted !== undefined && wanted !== requestText(request);

/** Tells whether the values ask for another cluster than the recorded one. */
export function asksForNew(record: BootstrapRecord, request: InitRequest): boolean {
  if (request.replaces === record.clusterId) return true;
  if (record.clusterId !== undefined && record.source === undefined) return false;
  return (["replaces", "source"] as const).some((field) => request[field] !== "" && request[field] !== record[field]);
}

/** Returns the record for a cluster that the pods have. Undefined if the values ask for another one. */
export function recordFor(
  clusterId: string,
  record: BootstrapRecord,
  request: InitRequest,
): BootstrapRecord | undefined {
  const isRecorded = clusterId === record.clusterId;
  if (!isRecorded && record.begun === requestText(request)) return { clusterId, ...request };
  if (request.replaces === clusterId || asksForNew(record, request)) return undefined;
  return { clusterId, replaces: record.replaces ?? request.replaces, source: record.source ?? request.source };
}

export type ReleaseMember = Pick<
  MemberHealth,
  "id" | "name" | "peerUrls" | "role" | "half" | "zone" | "state" | "cutFrom" | "isSpare" | "isStandby"
>;

export interface ShrinkFacts {
  /** The name of the StatefulSet. */
  readonly name: string;
  /** The host of a pod is `NAME-ORDINAL.DOMAIN`. */
  readonly domain: string;
  readonly replicas: number;
  /** The current number of replicas. Undefined before the installation. */
  readonly replicasNow: number | undefined;
  /** Undefined if no quorum has answered. */
  readonly members: readonly ReleaseMember[] | undefined;
}

export type ShrinkDecision =
  | { readonly kind: "nothing" | "no-quorum" }
  | { readonly kind: "apply"; readonly remove: readonly ReleaseMember[]; readonly promote: readonly ReleaseMember[] };

export function decideShrink({ name, domain, replicas, replicasNow = 0, members }: ShrinkFacts): ShrinkDecision {
  // Without a quorum, allow an upgrade that removes no pod, because it may be the repair.
  if (members === undefined) return { kind: replicas < replicasNow ? "no-quorum" : "nothing" };
  // A member that has never started has no name yet.
  const isSurplus = (url: string): boolean => {
    const [, set, ordinal, rest] = /\/\/([^.]+)-(\d+)\.(.+):\d+$/.exec(url) ?? [];
    return set === name && rest === domain && Number(ordinal) >= replicas;
  };
  const remove = members.filter(({ peerUrls }) => peerUrls.some(isSurplus));
  if (remove.length === 0) return { kind: "nothing" };
  const staying = members.filter((member) => !remove.includes(member));
  const votersIn = (some: readonly ReleaseMember[]): number => some.filter(({ role }) => role === "voter").length;
  const spares = staying.filter(({ isSpare, isStandby, state }) => isSpare && !isStandby && state === "healthy");
  // Spares take over the votes in the same change, up to an odd number.
  const possible = Math.min(votersIn(members), votersIn(staying) + spares.length);
  const wanted = possible % 2 === 1 ? possible : possible - 1;
  return { kind: "apply", remove, promote: spares.slice(0, Math.max(0, wanted - votersIn(staying))) };
}

export interface PodHealth {
  readonly name: string;
  /** `unknown`: Kubernetes reports the pod as ready, but it has not answered. */
  readonly state: "ready" | "not-ready" | "unknown";
  /** Whether the pod is the leader, and reports that the cluster tolerates no further failure. */
  readonly seesNoReserve: boolean;
}

export interface RestartFacts {
  /** The pods that stay, including missing ones. `restarts`: the pod differs from the new template. */
  readonly pods: readonly (PodHealth & { readonly restarts: boolean })[];
  /** Undefined if the cluster has not listed its members, for example for lack of a password. */
  readonly members: readonly ReleaseMember[] | undefined;
  readonly shrink: ShrinkDecision;
}

/**
 * Returns the faults because of which a rolling restart may take the quorum. Kubernetes begins with the last pod, and does
 * not look at the others. One or two voters never survive a restart, so they only need to be healthy.
 */
export function restartRisks({ pods, members, shrink }: RestartFacts): string[] {
  // Restarting only unready pods is safe. This allows the repair of a cluster that is down, and the rollback of a pod
  // that does not start.
  if (pods.every(({ restarts, state }) => !restarts || state === "not-ready")) return [];
  const faultOf = ({ name, state }: PodHealth): string[] =>
    state === "ready" ? [] : [`${name} ${state === "unknown" ? "did not answer" : "is not ready"}`];
  if (members === undefined) {
    const isTight = pods.length > 2 && pods.some(({ seesNoReserve }) => seesNoReserve);
    return [...pods.flatMap(faultOf), ...(isTight ? ["the cluster can lose no member"] : [])];
  }
  const edits = shrink.kind === "apply" ? shrink : undefined;
  const voters = members
    .filter((one) => (one.role === "voter" ? !edits?.remove.includes(one) : edits?.promote.includes(one)))
    .map((one) => {
      const pod = pods.find(({ name }) => name === one.name);
      const faults = pod ? faultOf(pod) : one.state === "healthy" ? [] : [`${nameOrId(one)} is ${one.state}`];
      return { ...one, role: "voter" as const, faults, isHealthy: faults.length === 0 };
    });
  if (toleranceOf(halvesOf(voters)).members > 0) return [];
  // A pod that is down may be the reason why fewer than three voters stay.
  const idle =
    pods.length > 2 && voters.length < 3 ? pods.filter(({ name }) => !voters.some((one) => one.name === name)) : [];
  return [...voters.flatMap(({ faults }) => faults), ...idle.flatMap(faultOf), ...cutLinksIn(voters)];
}
