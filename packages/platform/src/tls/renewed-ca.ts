/**
 * Finds certificates that OpenSSL refuses after their CA was renewed with the same key.
 *
 * A certificate can name the serial number or the key identifier of its CA's certificate. Go needs only the subject and
 * the key, but OpenSSL needs a CA with these values. These checks only choose files and messages, and never grant trust.
 */
import type { X509Certificate } from "node:crypto";

type Certificates = readonly X509Certificate[];

/** Tells whether a CA has signed a part of the chain. A root in the chain does not count, because it grants no trust. */
function hasSigner(
  chain: Certificates,
  cas: Certificates,
  fits: (certificate: X509Certificate, ca: X509Certificate) => boolean,
): boolean {
  const issued = chain.filter((one) => one.subject !== one.issuer);
  return issued.some((one) => cas.some((ca) => fits(one, ca) && one.verify(ca.publicKey)));
}

const hasIssuer = (chain: Certificates, cas: Certificates): boolean =>
  hasSigner(chain, cas, (one, ca) => one.checkIssued(ca));

/** Tells whether `cas` has the CA of a chain, but not the certificate of it that the chain names. */
export const lacksNamedCa = (chain: Certificates, cas: Certificates): boolean =>
  !hasIssuer(chain, cas) && hasSigner(chain, cas, (one, ca) => one.issuer === ca.subject);

/** Tells whether a change of the CAs removes that certificate. Only then do the previous files work better. */
export function dropsNamedCa(chain: Certificates, cas: Readonly<Record<"before" | "after", Certificates>>): boolean {
  const valid = cas.before.filter((ca) => Date.parse(ca.validTo) > Date.now());
  return lacksNamedCa(chain, cas.after) && hasIssuer(chain, valid);
}

export const missingCaText = (certFile: string, caFile: string): string =>
  `${certFile} names another serial number or key identifier than its CA in ${caFile} has, so OpenSSL refuses it; after a renewal of the CA, keep both the old and the new CA in that file`;
