/** Why a member does not serve clients. */
import type { ClusterStatusResponse } from "@quorate/api";
import { hexId } from "@quorate/base";

/** Returns one sentence about the member that has produced `status`, which is not ready. */
export function whyNotReady({ header, hasQuorum, members }: ClusterStatusResponse): string {
  const self = members.find(({ id }) => id === header?.memberId);
  if (self?.state === "fenced") return `this member is fenced: ${self.reason}`;
  if (!hasQuorum) {
    const missing = members.filter(({ role, state }) => role === "voter" && state !== "healthy");
    const names = missing.map(({ name, id, state }) => `${name || hexId(id)} (${state})`).join(", ");
    return `the cluster has no quorum${names === "" ? "" : `; missing: ${names}`}`;
  }
  if (self?.state === "unreachable") return "the leader has no contact with this member";
  return self?.role === "pending-voter" ? "this member waits for its vote" : "this member is still catching up";
}
