export { type JoinerRoutes, listenAsJoiner } from "./serving/joiner.ts";
export type { PeerTraffic } from "./context.ts";
export type { DialSettings } from "./dialing/dialer.ts";
export { type PeerAnswer, type PeerBinaryAnswer, type PeerHost } from "./host.ts";
export { keptConnections, statusCaller } from "./queries/ask.ts";
export { raceUrls } from "./queries/url-race.ts";
export { checkConnection } from "./queries/connection-check.ts";
export { callIdentity, identityPath } from "./queries/identity-call.ts";
export { defaultLimits, type PeerLimits } from "./limits.ts";
export { LeaseQueries } from "./queries/lease-queries.ts";
export type { Listening } from "./serving/listener.ts";
export type { PeerMember } from "./queries/members-json.ts";
export type { ProbeResult } from "./dialing/prober.ts";
export {
  fetchDowngradeEnabled,
  fetchHashKv,
  fetchMembers,
  fetchVersions,
  findRunning,
  type PeerCluster,
  type PeerIdentity,
  type PeerVersions,
  postPromote,
  type QueryAnswer,
  type QueryOptions,
} from "./queries/queries.ts";
export type { SnapshotDatabase } from "./snapshots/snapshot-sender.ts";
export { PeerTransport, type PeerTransportOptions } from "./transport.ts";
export { sameUrls, type UrlsEqual, type UrlsEqualOptions } from "./dialing/url-equality.ts";
export { peerMemory } from "./limits.ts";
