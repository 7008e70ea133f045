/**
 * Decides whether an open connection has lost its trusted CA.
 *
 * OpenSSL has verified its chain in the handshake, and Node cannot repeat that. So this asks only whether signatures still
 * lead to the file. A CA that was renewed with its own key therefore counts as the same CA.
 */
import type { X509Certificate } from "node:crypto";

type Certificates = readonly X509Certificate[];

/** Tells whether `after` lacks one of the CAs. */
export function removesCa(before: Certificates, after: Certificates): boolean {
  const kept = new Set(after.map(({ fingerprint256 }) => fingerprint256));
  return before.some(({ fingerprint256 }) => !kept.has(fingerprint256));
}

/** Returns a certificate, and then all others that its client has sent, in any order. */
export function shownChain(certificate: X509Certificate): X509Certificate[] {
  const chain = new Set<X509Certificate>();
  for (let next: X509Certificate | undefined = certificate; next && !chain.has(next); next = next.issuerCertificate)
    chain.add(next);
  return [...chain];
}

/** OpenSSL ignores case and the number of spaces in names. */
const nameKey = (name: string | undefined): string => (name ?? "").replaceAll(/\\? /g, "").toLowerCase();

const hasSigned = (ca: X509Certificate, one: X509Certificate): boolean =>
  nameKey(one.issuer) === nameKey(ca.subject) && one.verify(ca.publicKey);

/**
 * Tells whether the file has the first certificate of a chain, or a CA that leads to it.
 *
 * @param chain from `shownChain`. Its CAs count only after a trusted one has signed them, because a client can send any.
 */
export function leadsToCa([own, ...others]: Certificates, cas: Certificates): boolean {
  if (own === undefined) return false;
  const untrusted = new Set(others.filter(({ ca }) => ca));
  const trusted = [...cas];
  for (const ca of trusted) {
    if (ca.fingerprint256 === own.fingerprint256 || hasSigned(ca, own)) return true;
    for (const one of untrusted) if (hasSigned(ca, one) && untrusted.delete(one)) trusted.push(one);
  }
  return false;
}
