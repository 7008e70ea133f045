import type { RpcTimeout } from "@quorate/base";
import { compareMinor, parseVersion, reportedVersion, type SemanticVersion } from "@quorate/state";
import type { MemberContext } from "./context.ts";

/** The first version that understands v3 requests for member attributes and the cluster version. */
const firstWithV3Requests: SemanticVersion = { major: 3, minor: 5, patch: 0 };

/** Returns the versions that the members report. A member that does not answer has the version undefined. */
export async function memberVersions(
  { localId, options, rpc, membership }: MemberContext,
  wait?: RpcTimeout,
): Promise<(SemanticVersion | undefined)[]> {
  return await Promise.all(
    membership.list().map(async ({ id, peerUrls }) => {
      if (id === localId) return parseVersion(reportedVersion(options.serverVersion, membership.clusterVersion));
      const versions = await rpc.versions(peerUrls, wait);
      return versions.kind === "answer" ? parseVersion(versions.value.server) : undefined;
    }),
  );
}

/** etcd 3.5 still writes the v2 form. etcd 3.7 crashes if the log has such a request. */
export const firstWithoutV2Requests: SemanticVersion = { major: 3, minor: 6, patch: 0 };

/** Tells whether the members of a new cluster have not all reported their versions yet. */
export const isProvisional = (clusterVersion: SemanticVersion): boolean => clusterVersion.minor === 0;

/**
 * Tells whether a member may run etcd 3.4. It would crash on the v3 form of these requests, so they must have the v2 form.
 *
 * A member that does not answer can be as old as the cluster version. In a new cluster it counts as newer, because etcd
 * 3.7 would crash on the v2 form.
 */
export function needsV2Requests(versions: readonly (SemanticVersion | undefined)[], clusterVersion: string): boolean {
  const cluster = parseVersion(clusterVersion);
  const assumed = cluster === undefined || isProvisional(cluster) ? firstWithV3Requests : cluster;
  return versions.some((version = assumed) => compareMinor(version, firstWithV3Requests) < 0);
}

/** Tells whether the cluster version excludes members of etcd 3.4. */
export function excludesV2Requests(clusterVersion: string): boolean {
  const version = parseVersion(clusterVersion);
  return version !== undefined && compareMinor(version, firstWithV3Requests) >= 0;
}
