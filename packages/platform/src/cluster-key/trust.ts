/** What a machine with a cluster key refuses: certificates that its CAs have signed, and changed files. */
import type { X509Certificate } from "node:crypto";
import { subjectValues } from "../tls/names.ts";
import { holderOrganization } from "./certificates.ts";
import { type ClusterKey, fingerprintOf, revocationsOf, type CaRole } from "./key-file.ts";
import { revocationOf, revocationText, toRevocable } from "./revocations.ts";

const serverAuth = "1.3.6.1.5.5.7.3.1";

/** Node's `keyUsage` has the extended usages. */
const isOfClient = (certificate: X509Certificate): boolean =>
  certificate.keyUsage?.includes(serverAuth) !== true && subjectValues(certificate, "O").includes(holderOrganization);

/** Returns why a verified certificate is refused at the port of this role. */
export function certificateRefusal(key: ClusterKey, role: CaRole, certificate: X509Certificate): string | undefined {
  // The names of CAs from another tool may not show that they are swapped.
  if (role === "members" && isOfClient(certificate))
    return "this is the certificate of a client; the CAs in one copy of the cluster key are in the wrong order";
  const all = revocationsOf(key);
  const revocation = all.length === 0 ? undefined : revocationOf(all, toRevocable(certificate, role === "clients"));
  return revocation && `the certificate is revoked: the cluster key revokes ${revocationText(revocation)}`;
}

/** Returns why a running machine keeps the key in use instead of the changed one. */
export function changeRefusal(inUse: ClusterKey, changed: ClusterKey): string | undefined {
  const shared = inUse.filter((one) => changed.map(fingerprintOf).includes(fingerprintOf(one)));
  const advice = "put the right file back, or restart this member if it is right";
  if (shared.length === 0)
    return `it shares no generation with the key in use, so it may be the key of another cluster; ${advice}`;
  const kept = new Set(revocationsOf(changed).map(({ id }) => id));
  const lost = inUse
    .filter((one) => shared.some(({ number }) => number <= one.number))
    .flatMap(({ revocations }) => revocations)
    .find(({ id }) => !kept.has(id));
  return (
    lost &&
    `it lacks the revocation of ${revocationText(lost)}, so it is outdated, or an earlier release has written it; ${advice}`
  );
}
