/**
 * Holds `/readyz` of a pod back until the other members reach it. A pod has a new address after each restart, and DNS may
 * give the old one for half a minute. The pod serves meanwhile over the connections that it has dialled. But if it were
 * ready, Kubernetes would stop the next pod, and two such pods may have no connection to each other.
 */
import { type ClusterStatusResponse, type MemberHealth, nameOrId, podAt } from "@quorate/api";
import type { PeerTransport } from "@quorate/peer";

/** Returns a check that tells why the pod must wait. After one success it always succeeds, as it does outside of pods. */
export function podArrival(
  peerUrls: readonly string[],
  status: { read(): Promise<Pick<ClusterStatusResponse, "header" | "members">> },
  transport: Pick<PeerTransport, "activeSince" | "isReachedBy">,
): () => Promise<string | undefined> {
  let hasArrived = podAt(peerUrls) === undefined;
  const runs = ({ id, state }: MemberHealth): boolean =>
    state === "healthy" || state === "catching-up" || (state !== "fenced" && transport.activeSince(id) > 0);
  return async () => {
    if (hasArrived) return undefined;
    const { header, members } = await status.read();
    const others = members.filter((one) => one.id !== header?.memberId && !one.isStandby && runs(one));
    const late = others.filter(({ id }) => !transport.isReachedBy(id)).map(nameOrId);
    hasArrived ||= late.length === 0;
    return hasArrived ? undefined : `these members do not reach ${peerUrls.join()} yet: ${late.join(", ")}`;
  };
}
