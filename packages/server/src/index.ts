export { AuditOutput } from "./audit/audit-output.ts";
export { runJob } from "./auth/bcrypt.ts";
export { servePasswords, startPasswordThread } from "./auth/passwords.ts";
export { authVariableIn } from "./auth/required-auth.ts";
export { warnOfNoFlock } from "./boot/directory-warnings.ts";
export { hasWalFiles } from "./boot/member-options.ts";
export type { ServerOverrides } from "./boot/overrides.ts";
export { ownMetrics } from "./metrics/own-metrics.ts";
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
export { type TlsPolicies, tlsVersionsOf } from "./tls/policies.ts";
