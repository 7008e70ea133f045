import { createSecureContext } from "node:tls";
import type { TlsMaterial, TlsPolicy } from "./policy.ts";

const dayMs = 24 * 3_600_000;

/** Creates a self-signed certificate that exists only in memory, and the policy of a listener that shows it. */
export async function temporaryPolicy(
  hosts: readonly string[],
): Promise<{ readonly policy: TlsPolicy; readonly cert: string }> {
  const { createSelfSigned } = await import("./self-signed.ts");
  const nowMs = Date.now();
  const server = await createSelfSigned(hosts, {
    notBefore: new Date(nowMs - dayMs),
    notAfter: new Date(nowMs + 365 * dayMs),
  });
  const context = createSecureContext(server);
  const material: TlsMaterial = {
    server,
    serverContext: context,
    clientContext: context,
    revoked: [],
    certificates: [],
  };
  const policy: TlsPolicy = {
    material: () => material,
    requireClientCertificate: false,
    allowedCommonNames: [],
    allowedHostnames: [],
    checkClientAddress: false,
    trustAnyServer: false,
  };
  return { policy, cert: server.cert };
}
