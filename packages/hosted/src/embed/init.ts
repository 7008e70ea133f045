/** `quorate init` for programs. */
import { checkName, checkNames, demand } from "@quorate/client/input";
import { Thread } from "../thread.ts";
import type { InitHost } from "./init-host.ts";
import { accessOf, type ClusterAccess, optionsIn, type UrlsSetting } from "./settings.ts";

export interface InitSettings extends ClusterAccess {
  /** Hosts, `host:port` or peer URLs of the first members. All of them must wait. */
  readonly peers: UrlsSetting;
  /** For members with etcd's TLS flags, in place of `clusterKey`: the files of a member. */
  readonly peerTls?: Readonly<Record<"certFile" | "keyFile" | "trustedCaFile", string>> | undefined;
  /** The file of a snapshot of Quorate or etcd, from which the cluster continues. */
  readonly from?: string;
  /** How long to wait for members that are still starting. Default: 10 s. */
  readonly timeoutMs?: number | undefined;
}

export interface FoundedCluster {
  /** False if the cluster existed already. Then nothing was changed, and `from` was not restored. */
  readonly isNew: boolean;
  /** IDs are hexadecimal, as in the tools. */
  readonly clusterId: string;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    readonly zone: string;
    readonly peerUrls: readonly string[];
    readonly clientUrls: readonly string[];
  }[];
}

/**
 * Bootstraps one cluster of the members that wait at `peers`. Calls that overlap or repeat never bootstrap two.
 *
 * @throws InputError for a wrong option, and Error if a member does not answer or refuses.
 */
export async function init(settings: InitSettings): Promise<FoundedCluster> {
  checkNames("init", settings, ["peers", "clusterKey", "insecure", "peerTls", "from", "timeoutMs"]);
  const { peerTls, from, timeoutMs = 10_000 } = settings;
  const noFiles = { certFile: "", keyFile: "", trustedCaFile: "" };
  if (peerTls !== undefined) checkNames("peerTls", peerTls, Object.keys(noFiles));
  // An unset variable must not bootstrap an empty cluster.
  if ("from" in settings) checkName("from", from);
  demand(Number.isFinite(timeoutMs) && timeoutMs >= 0, "timeoutMs", "a number of milliseconds", timeoutMs);
  const access = { ...accessOf(settings.peers, settings), ...noFiles, ...peerTls, isAutoTls: false };
  const thread = new Thread<InitHost>("init");
  try {
    const { isNew, clusterId, members } = await thread.call("init", access, from, timeoutMs);
    return { isNew, clusterId, members };
  } catch (error) {
    if (error instanceof Error) error.message += optionsIn(error.message, "init");
    throw error;
  } finally {
    await thread.close();
  }
}
