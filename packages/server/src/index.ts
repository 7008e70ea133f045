export { AuditOutput } from "./audit/audit-output.ts";
export { runJob } from "./auth/bcrypt.ts";
export { servePasswords, startPasswordThread } from "./auth/passwords.ts";
export { authVariableIn, checkRequiredAuth } from "./auth/required-auth.ts";
export { openTokens } from "./auth/token-opening.ts";
export { warnOfNoFlock } from "./boot/directory-warnings.ts";
export { hasWalFiles, memberOptions } from "./boot/member-options.ts";
export type { ServerOverrides } from "./boot/overrides.ts";
export { ownMetrics } from "./metrics/own-metrics.ts";
export { checkAddresses, isLocalSocket } from "./network/listen-addresses.ts";
export { localAddress } from "./network/local-address.ts";
export { createPeerQueries } from "./network/peer-queries.ts";
export {
  completeUrls,
  listenAsAdvertised,
  localAddressTo,
  storedPeerUrl,
  tcpUrlsOf,
  unknownHost,
} from "./network/url-defaults.ts";
export { urlText } from "./network/url-text.ts";
export { QuorateServer } from "./server.ts";
export { openTlsPolicies, type TlsPolicies, tlsVersionsOf } from "./tls/policies.ts";
