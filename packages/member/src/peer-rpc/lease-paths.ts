import type { LeaseAnswer } from "../options.ts";

/** Paths for requests about leases to the leader, below its peer URLs. etcd lacks `renewBatch`. */
export const leasePaths = { renew: "/leases", renewBatch: "/leases/batch", timeToLive: "/leases/internal" } as const;

/**
 * Tells whether the server does not have these paths, which is true only of the release f625f28. An unknown lease has the
 * same status, but another text.
 */
export const lacksLeases = ({ status, body }: LeaseAnswer): boolean =>
  status === 404 && typeof body === "string" && body.trimEnd() === "404 page not found";
