/** What doctor learns about the clients of this member. */
import type { ClusterStatusResponse } from "@quorate/api";
import { clientOf } from "@quorate/calls";
import type { TlsPolicy } from "@quorate/platform";
import type { AuthStore, Requester } from "@quorate/state";
import type { ClientCertificates } from "../tls/client-certificates.ts";
import { shownUser } from "./key-status.ts";
import type { RefusedClients } from "./refused-clients.ts";

const certificatesMax = 100;

/**
 * Returns the policy of the client ports, which then reports their handshakes. A revoked certificate is refused on
 * purpose, and doctor itself connects without one, so neither counts.
 */
export const observedPolicy = (
  policy: TlsPolicy,
  refused: RefusedClients,
  certificates: ClientCertificates,
): TlsPolicy => ({
  ...policy,
  follow(connection) {
    policy.follow?.(connection);
    certificates.follow(connection);
  },
  onDistrust(address, cause) {
    refused.add({ client: clientOf({ address }), user: "", address, kind: "certificate", cause });
  },
});

/** Only root learns names and keys. */
export function clientStatus(
  refused: RefusedClients,
  certificates: ClientCertificates,
  auth: AuthStore,
  who: Requester,
): Partial<Pick<ClusterStatusResponse, "refusedClients" | "expiringCertificates">> {
  if (auth.checkAdmin(who) !== undefined) return {};
  return {
    refusedClients: refused.list(),
    expiringCertificates: certificates
      .list(true)
      .slice(0, certificatesMax)
      .map(({ user, address, endMs }) => ({ user: shownUser(auth, user), address, endMs: Math.max(0, endMs) })),
  };
}
