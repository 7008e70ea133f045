/**
 * Tells a name for several machines from the name of one machine with several addresses.
 *
 * Suppose that `m2` resolves to two addresses, of which the others reach only one, and that its certificate has only the
 * name. If each address counted as a machine, `quorate init` would wait for ever for machines that do not exist. DNS cannot
 * tell the two cases apart, so the machine that answers at the name is asked.
 */
import { deadlinesFor } from "@quorate/base";
import { fetchReport, PeerRpcClient, type MemberPorts, type Report } from "@quorate/member";

/** @param report the answer at `url`. @param addressUrls that URL with each address of its host. */
export function isNameOfOneMachine(report: Report, url: string, addressUrls: readonly string[]): boolean {
  if (report.kind === "silent") return false;
  if (report.kind !== "waiting") return report.members.some(({ peerUrls }) => peerUrls.includes(url));
  // By mistake, several machines may advertise their common name. Each then counts the addresses as machines itself.
  return report.peerUrls.includes(url) && !report.peers.some((one) => addressUrls.includes(one));
}

/** Returns a function that asks the machine at a name. That function never rejects. */
export function nameAsker(
  ports: Pick<MemberPorts, "clock" | "peerRpc">,
): (url: string, addressUrls: readonly string[]) => Promise<boolean> {
  const rpc = new PeerRpcClient(ports, deadlinesFor({}));
  return async (url, addressUrls) => isNameOfOneMachine(await fetchReport(rpc, url), url, addressUrls);
}
