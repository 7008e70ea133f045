/** Tells what the removal of a member leaves on its machine. */
import { type MemberHealth, podAt, usesClusterKey, usesQuorateStart } from "@quorate/api";
import type { Context } from "./context.ts";

const keptService =
  "Disable the service on each removed machine before you delete its data, for example with `systemctl disable --now quorate`.\n" +
  "A process that starts there with an empty directory joins as a new member.\n";

const keptKey =
  "Warning: a removed machine still has the cluster key, which is root access to the cluster. Delete the file there.\n" +
  "If you no longer trust the machine, rotate the key. Begin with `quorateutl cluster-key rotate FILE --step trust`.\n";

/** @param members the members before the removal. @param hasKey whether the caller has used a cluster key. */
export function removalWarnings(members: readonly MemberHealth[], hasKey = false): string {
  const isService =
    (hasKey || usesQuorateStart(members)) && members.every(({ peerUrls }) => podAt(peerUrls) === undefined);
  return (isService ? keptService : "") + (hasKey || usesClusterKey(members) ? keptKey : "");
}

/**
 * Reads the members before a removal, which may stop the only endpoint. Returns none for a plain etcdctl command line,
 * so that such a line sends only the requests of etcdctl.
 */
export async function membersBeforeRemoval(c: Context): Promise<readonly MemberHealth[]> {
  const hasFlag = c.options.firstGiven("cluster-key", "cert", "credentials", "peers") !== undefined;
  if (!hasFlag && c.io.variables["QUORATE_PEERS"] === undefined) return [];
  // The removal itself reports a cluster that does not answer.
  return (await (await c.client()).clusterStatus().catch(() => undefined))?.members ?? [];
}
