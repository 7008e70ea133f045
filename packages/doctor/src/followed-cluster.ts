/** Lets a program that runs for long observe one cluster, also after its endpoints have failed or have got a new owner. */
import type { Caller, Endpoint } from "@quorate/client";

/** A client that follows the members, and stays with one cluster. Its login reaches no other one. */
export type FollowedCluster = Pick<Caller, "clusterId" | "knownAddresses" | "logIn" | "metadataWith">;

/** A client that was told to use TLS must not send its credentials in the clear. @param given from the user. */
export const keepsTls = (endpoint: Endpoint, given: readonly Endpoint[]): boolean =>
  endpoint.tls || given.some(({ tls }) => !tls);
