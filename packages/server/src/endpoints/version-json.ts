import type { Member } from "@quorate/member";

/** The body of `GET /version`, on the client port and on the peer port. */
export function versionJsonOf(member: Member): string {
  const { membership, appliedState } = member.stateMachine;
  const storageVersion = appliedState.knownStorageVersion;
  return JSON.stringify({
    etcdserver: member.version,
    etcdcluster: membership.clusterVersion === "" ? "not_decided" : membership.clusterVersion,
    storage: storageVersion === "" ? "unknown" : storageVersion,
  });
}
