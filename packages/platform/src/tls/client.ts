import { X509Certificate } from "node:crypto";
import type { ConnectionOptions } from "node:tls";
import { isValidFor, mismatchText } from "./names.ts";
import { refusedCertificate, type TlsPolicy } from "./policy.ts";

/**
 * Returns the options of an outgoing connection. The server's certificate must be valid for the host, and the policy
 * must accept it.
 *
 * Do not resume a TLS session with these options, because Node then checks no certificate.
 */
export function clientTlsOptions(policy: TlsPolicy): ConnectionOptions {
  return {
    secureContext: policy.material().clientContext,
    rejectUnauthorized: !policy.trustAnyServer,
    checkServerIdentity: (host, { raw }) => {
      const certificate = new X509Certificate(raw);
      const refusal =
        policy.ignoresServerName === true || isValidFor(certificate, host)
          ? refusedCertificate(policy, certificate)
          : mismatchText(certificate, host);
      return refusal === undefined ? undefined : new Error(refusal);
    },
  };
}
