import type { X509Certificate } from "node:crypto";

/** The object identifier 2.5.29.35 in DER. Node does not show this extension. */
const authorityKeyIdentifier = Buffer.from("0603551d23", "hex");

/**
 * Tells whether OpenSSL takes a certificate of `ca` for self-signed, and so refuses it. This is only for messages.
 *
 * Go leaves out the authority key identifier if both subjects are equal, so cfssl creates such certificates.
 */
export const looksSelfSigned = (certificate: X509Certificate, ca: X509Certificate): boolean =>
  certificate.subject === ca.subject &&
  certificate.publicKey.asymmetricKeyType === ca.publicKey.asymmetricKeyType &&
  !certificate.publicKey.equals(ca.publicKey) &&
  !certificate.raw.includes(authorityKeyIdentifier) &&
  certificate.verify(ca.publicKey);
