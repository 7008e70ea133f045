import { encodeLeaseGrantRequest } from "@quorate/api";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";

// etcd's Go client renews after a third of the TTL, and gives up a lease that nobody has confirmed for a whole TTL.
test.each([1, 2, 3])(
  "a lease of six election timeouts is renewed in time after the leader froze (seed %i)",
  async (seed) => {
    const cluster = await MemoryCluster.start(3, { seed, overrides: { electionMs: 5000, heartbeatMs: 250 } });
    const follower = cluster.up().find(({ isLeader }) => !isLeader);
    await cluster.settle(
      follower.whenProposed(RequestKind.leaseGrant, encodeLeaseGrantRequest({ id: 7n, ttl: 30 }), anonymous),
    );
    await cluster.clock.advance(10_000);
    cluster.isolate(cluster.nameOf(cluster.leader()));
    expect(await cluster.settle(follower.leases.keepAlive(7n), 20_000)).toBe(30);
  },
);
