/** Why a member does not serve clients. */
import { type ClusterStatusResponse, connectionErrorOf } from "@quorate/api";
import { hexId } from "@quorate/base";

/**
 * Returns one sentence about the member that has produced `status`, which is not ready.
 *
 * @param fence its own fence, which can be newer than the status.
 */
export function whyNotReady(
  { header, hasQuorum, quorumDoubt, choice, members }: ClusterStatusResponse,
  fence?: string,
): string {
  const self = members.find(({ id }) => id === header?.memberId);
  const reason = fence ?? (self?.state === "fenced" ? self.reason : undefined);
  if (choice && !hasQuorum) return choice;
  if (reason !== undefined) return `this member is fenced: ${reason}`;
  if (quorumDoubt !== "") return `the quorum is unknown; ${quorumDoubt}`;
  if (!hasQuorum) {
    const missing = members.filter(({ role, state }) => role === "voter" && state !== "healthy");
    const names = missing
      .map((row) => `${row.name || hexId(row.id)} (${connectionErrorOf(row) ?? row.state})`)
      .join(", ");
    return `the cluster has no quorum${names === "" ? "" : `; missing: ${names}`}`;
  }
  if (self?.state === "unreachable") return "the leader has no contact with this member";
  if (self?.isSpare === true && !self.isStandby && self.state === "healthy")
    return "this spare waits until the leader has given out the votes; `quoratectl member status` shows the policy";
  return self?.role === "pending-voter" ? "this member waits for its vote" : "this member is still catching up";
}
