import { X509Certificate } from "node:crypto";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { RefusedServerError } from "./handshake-errors.ts";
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
    checkServerIdentity: (host, shown) => {
      const certificate = new X509Certificate(shown.raw);
      const refusal =
        policy.ignoresServerName === true || isValidFor(certificate, host)
          ? refusedCertificate(policy, certificate, shown)
          : mismatchText(certificate, host);
      return refusal === undefined ? undefined : new RefusedServerError(refusal);
    },
  };
}

/** Opens a connection with the certificates that are in force now. The policy may dismiss it later. */
export function connectSecurely(policy: TlsPolicy | undefined, options: ConnectionOptions): TLSSocket {
  if (policy === undefined) return connect(options);
  const material = policy.material();
  const socket = connect({ ...options, ...clientTlsOptions(policy) });
  return socket.once("secureConnect", () => {
    if (policy.follow === undefined) return;
    const chain = socket.getPeerCertificate(true);
    policy.follow({ socket, certificate: new X509Certificate(chain.raw), chain, material, isDialled: true });
  });
}
