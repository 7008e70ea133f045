/** Starts clusters for the faults, and finds their members. */
import type { MemberId } from "@quorate/base";
import {
  type ClusterOptions,
  type CtlOptions,
  PeerNetwork,
  type Scope,
  ServerCluster,
  type ServerMember,
  statuses,
} from "../../support/index.ts";

export const at = ({ clientUrl }: ServerMember): CtlOptions => ({ program: "etcdctl-3.7", endpoints: [clientUrl] });

export const idOf = async (member: ServerMember): Promise<MemberId> =>
  BigInt((await statuses(at(member)))[0]?.memberId ?? 0) as MemberId;

export async function byRole(cluster: ServerCluster): Promise<[leader: ServerMember, ServerMember, ServerMember]> {
  const leader = await cluster.leader();
  return [leader, ...(cluster.members.filter((member) => member !== leader) as [ServerMember, ServerMember])];
}

/** Starts three members that reach each other through relays. */
export async function startRelayed(
  scope: Scope,
  options: ClusterOptions,
): Promise<{ cluster: ServerCluster; network: PeerNetwork }> {
  const cluster = await ServerCluster.create(scope, options);
  const network = await PeerNetwork.between(scope, cluster);
  cluster.startAll();
  await cluster.ready(60_000);
  return { cluster, network };
}
