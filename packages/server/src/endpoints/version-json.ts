import { type Member, provisionalVersion } from "@quorate/member";

/**
 * The body of `GET /version`.
 *
 * Until all members of a new cluster have answered, it has no version or the provisional one. Peers decide by that
 * whether they can join. But clients such as Patroni choose their API by it, and never ask again. So they get the
 * version of the API that this member serves.
 */
export function versionJsonOf(member: Member, reader: "client" | "peer"): string {
  const { membership, appliedState } = member.stateMachine;
  const stored = membership.clusterVersion || "not_decided";
  const isOpen = stored === "not_decided" || stored === provisionalVersion;
  return JSON.stringify({
    etcdserver: member.version,
    etcdcluster: isOpen && reader === "client" ? member.version.replace(/\d+$/, "0") : stored,
    storage: appliedState.knownStorageVersion || "unknown",
  });
}
