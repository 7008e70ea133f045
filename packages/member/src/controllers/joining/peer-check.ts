/** Checks that the members reach a machine that wants to join, before anything is changed for it. */
import { memberText } from "@quorate/api";
import { answered } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { checkedPeerUrls } from "@quorate/datadir";
import type { ReachabilityResult } from "../../peer-rpc/methods.ts";
import { reach, unreachableError } from "../../peer-rpc/reach.ts";
import type { MemberContext } from "../../context.ts";
import { badUrls, toChangeError } from "../../membership/2-decision/change-refusals.ts";

/** Lets this member and all connected ones call the machine. Members of etcd cannot. @throws KvError */
export async function checkPeer(context: MemberContext, given: readonly string[], token: string): Promise<void> {
  const { clusterId, identity, link, localId, rpc, membership } = context;
  const urls = checkedPeerUrls(given);
  if (urls === undefined) throw toChangeError(badUrls(given));
  const failuresOf = async (member: MemberRecord): Promise<ReachabilityResult[]> => {
    // After a move of several members, only their handshakes have their addresses.
    const at = [...new Set([...member.peerUrls, ...(identity.peer(member.id).handshake?.peerUrls ?? [])])];
    const result =
      member.id === localId
        ? answered(await reach(rpc, urls, token))
        : await rpc.call(at, "reach", { clusterId, urls, token }, { workMs: rpc.deadlines.lastMs });
    if (result.kind === "unimplemented" || result.kind === "closed") return [];
    if (result.kind === "unknown")
      return [{ why: `It is unknown whether ${memberText(member)} reaches it (${result.why})`, isLate: true }];
    const { why, isLate } = result.value;
    return why === "" ? [] : [{ why: `${memberText(member)} cannot reach ${why}`, isLate }];
  };
  const callers = membership.list().filter(({ id }) => id === localId || link.activeSince(id) > 0);
  const failures = (await Promise.all(callers.map(failuresOf))).flat();
  if (failures.length > 0) throw unreachableError(failures.slice(0, 5));
}
