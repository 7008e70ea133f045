/** Paths for requests about leases to the leader, below its peer URLs. etcd lacks `renewBatch`. */
export const leasePaths = { renew: "/leases", renewBatch: "/leases/batch", timeToLive: "/leases/internal" } as const;
