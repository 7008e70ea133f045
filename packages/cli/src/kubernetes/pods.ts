/** Asks pods at their metrics ports. That needs no DNS, no key and no password, which an upgrade may be about to change. */
import { isIPv6 } from "node:net";
import { errorText } from "@quorate/base";
import type { Io } from "../io.ts";
import { hasCondition, type KubernetesObject } from "./api.ts";
import type { PodHealth } from "./decisions.ts";

const metricsPort = 2381;
/** The same timeout as that of the readiness probe. */
const timeoutMs = 10_000;

export const isPodRunning = ({ metadata, status }: KubernetesObject): boolean =>
  status?.phase === "Running" && status.podIP !== undefined && metadata.deletionTimestamp === undefined;

/** Fetches `path` from the metrics port of a pod. Returns undefined if the pod does not answer. */
async function ask(io: Io, { metadata, status }: KubernetesObject, path: string): Promise<string | undefined> {
  const address = status?.podIP ?? "";
  const url = `http://${isIPv6(address) ? `[${address}]` : address}:${metricsPort}${path}`;
  try {
    return await (await fetch(url, { signal: AbortSignal.timeout(timeoutMs) })).text();
  } catch (error) {
    io.err(`${metadata.name} did not answer at ${url}: ${errorText((error as Error).cause ?? error)}\n`);
    return undefined;
  }
}

/**
 * Returns the health of a pod. Kubernetes reports a pod as ready for up to a minute after its node has failed, so this
 * function asks the pod too.
 */
export async function healthOf(io: Io, name: string, pod: KubernetesObject | undefined): Promise<PodHealth> {
  if (pod === undefined || !isPodRunning(pod) || !hasCondition(pod, "Ready"))
    return { name, state: "not-ready", seesNoReserve: false };
  const [ready, metrics] = await Promise.all([ask(io, pod, "/readyz"), ask(io, pod, "/metrics")]);
  if (ready === undefined || metrics === undefined) return { name, state: "unknown", seesNoReserve: false };
  const seesNoReserve =
    /^etcd_server_is_leader 1$/m.test(metrics) && /^quorate_cluster_can_lose_members 0$/m.test(metrics);
  return { name, state: ready === "ok\n" ? "ready" : "not-ready", seesNoReserve };
}

/** Tells whether a pod has shown a member, with or without a quorum. False does not prove that the volumes are empty. */
export async function showsMember(io: Io, pods: readonly KubernetesObject[]): Promise<boolean> {
  const answers = await Promise.all(pods.filter(isPodRunning).map((pod) => ask(io, pod, "/metrics")));
  return answers.some((metrics) => /^etcd_server_is_leader /m.test(metrics ?? ""));
}
