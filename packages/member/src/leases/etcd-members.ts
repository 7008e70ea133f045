/**
 * Tells whether etcd may have to renew the leases of this cluster.
 *
 * Suppose that m1 stores a checkpoint of 10 s for a lease of an hour, and then m2 leads, which runs etcd with its default
 * flags. m2 reports an hour for each renewal, but gives the lease only those 10 s. It does not clear the checkpoint either,
 * so a later leader would end the lease early too. No member can learn the flags of etcd. So by default, a cluster has no
 * checkpoints next to etcd. The price is that each election there gives a lease its whole time again.
 */
import { profileOf } from "@quorate/datadir";
import type { MemberContext } from "../context.ts";

export function mayEtcdLead({ identity, localId, membership, storage }: MemberContext): boolean {
  const { stateMachine } = storage;
  if (stateMachine.downgrade.isEnabled) return true;
  return membership.list().some(({ id, name }) => {
    if (id === localId) return false;
    const { trust, handshake } = identity.peer(id);
    if (trust === "etcd") return true;
    // For a member that is down, its last start counts. One without a name has never started.
    return handshake === undefined && name !== "" && profileOf(stateMachine, id) === undefined;
  });
}
