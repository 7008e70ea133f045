export { listenAsApplicant } from "./applicant.ts";
export type { PeerTraffic } from "./context.ts";
export type { DialSettings } from "./dialer.ts";
export { type PeerAnswer, type PeerBinaryAnswer, type PeerHost, statusPath } from "./host.ts";
export { callIdentity } from "./identity-call.ts";
export { defaultLimits, type PeerLimits } from "./limits.ts";
export { LeaseQueries } from "./lease-queries.ts";
export type { Listening } from "./listener.ts";
export type { PeerMember } from "./members-json.ts";
export type { ProbeResult } from "./prober.ts";
export {
  fetchDowngradeEnabled,
  fetchHashKv,
  fetchMembers,
  fetchVersion,
  fetchVersions,
  findRunning,
  type PeerCluster,
  type PeerIdentity,
  type PeerVersions,
  postPromote,
  type QueryAnswer,
  type QueryOptions,
} from "./queries.ts";
export type { SnapshotDatabase } from "./snapshot-sender.ts";
export { PeerTransport, type PeerTransportOptions } from "./transport.ts";
export { sameUrls, type UrlsEqual, type UrlsEqualOptions } from "./url-equality.ts";
