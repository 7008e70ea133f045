import type { MemberId } from "@quorate/base";
import type { MemberOptions } from "../../options.ts";
import type { MemberContext } from "../../context.ts";

/** Returns how long a removal waits for open calls. A paused client uses all of that, and etcdctl waits for only 5 s. */
export const drainLimitMs = ({ electionMs }: Pick<MemberOptions, "electionMs">): number => Math.min(electionMs, 1000);

/**
 * Asks a member to drain its clients, directly before its removal is proposed. After the removal, its open calls would
 * get no answer.
 *
 * Resolves when these calls have ended, or after `drainLimitMs`. The removal does not depend on the answer, because the
 * member may be dead or silent, or run etcd.
 */
export async function announceRemoval(context: MemberContext, id: MemberId): Promise<void> {
  const { clusterId, link, localId, rpc, membership, options } = context;
  if (id === localId) return await context.drainClients();
  const member = membership.get(id);
  if (member === undefined || link.activeSince(id) === 0) return;
  await rpc.call(member.peerUrls, "leave", { clusterId, id }, { onceMs: drainLimitMs(options) });
}
