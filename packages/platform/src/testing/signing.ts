/** Signs certificates and revocation lists. The generators of `@peculiar/x509` are asynchronous, so this fills its structures. */
import "reflect-metadata";
import { createHash, createPublicKey, type KeyObject, sign } from "node:crypto";
import { AsnConvert } from "@peculiar/asn1-schema";
import * as asn from "@peculiar/asn1-x509";
import * as x509 from "@peculiar/x509";
import { randomSerial } from "../tls/self-signed.ts";

/** A subject and its private key. */
export interface Signer {
  readonly name: x509.Name;
  readonly key: KeyObject;
  /** In hexadecimal. Default: a hash of the key. */
  readonly keyId?: string | undefined;
  /** The serial number of a root CA, if its certificates name it. */
  readonly serial?: string | undefined;
}

const signatureAlgorithms: Readonly<Record<string, Partial<asn.AlgorithmIdentifier>>> = {
  ec: { algorithm: "1.2.840.10045.4.3.2" },
  rsa: { algorithm: "1.2.840.113549.1.1.11", parameters: null },
  ed25519: { algorithm: "1.3.101.112" },
};

const algorithmOf = ({ key }: Signer) => new asn.AlgorithmIdentifier(signatureAlgorithms[key.asymmetricKeyType ?? ""]);
const nameOf = ({ name }: Signer) => AsnConvert.parse(name.toArrayBuffer(), asn.Name);
const publicKeyOf = ({ key }: Signer) => createPublicKey(key).export({ type: "spki", format: "der" });
const keyIdOf = (signer: Signer) => signer.keyId ?? createHash("sha1").update(publicKeyOf(signer)).digest("hex");
const toAsn = ({ rawData }: x509.Extension) => AsnConvert.parse(rawData, asn.Extension);
const fromHex = (hex: string) => Uint8Array.from(Buffer.from(hex, "hex")).buffer;

function signatureOf(content: object, { key }: Signer): ArrayBuffer {
  const hash = key.asymmetricKeyType === "ed25519" ? null : "sha256";
  return Uint8Array.from(sign(hash, Buffer.from(AsnConvert.serialize(content)), key)).buffer;
}

function authorityOf(issuer: Signer): x509.Extension {
  const { serial } = issuer;
  const authority = new asn.AuthorityKeyIdentifier({
    keyIdentifier: new asn.KeyIdentifier(fromHex(keyIdOf(issuer))),
    ...(serial !== undefined && {
      authorityCertIssuer: [new asn.GeneralName({ directoryName: nameOf(issuer) })],
      authorityCertSerialNumber: fromHex(serial),
    }),
  });
  return new x509.Extension(asn.id_ce_authorityKeyIdentifier, false, AsnConvert.serialize(authority));
}

export function nameConstraint(dNSName: string): x509.Extension {
  const permittedSubtrees = new asn.GeneralSubtrees([
    new asn.GeneralSubtree({ base: new asn.GeneralName({ dNSName }) }),
  ]);
  const constraints = new asn.NameConstraints({ permittedSubtrees });
  return new x509.Extension(asn.id_ce_nameConstraints, true, AsnConvert.serialize(constraints));
}

/** Returns a certificate in PEM. */
export function signCertificate(
  subject: Signer,
  issuer: Signer,
  validity: { readonly notBefore: Date; readonly notAfter: Date },
  extensions: readonly x509.Extension[],
  serial = `40${randomSerial()}`, // DER forbids a leading zero.
): string {
  const keyIds = [
    new x509.SubjectKeyIdentifierExtension(keyIdOf(subject)),
    // As in Go, equal names get no identifier.
    ...(subject.name.toString() === issuer.name.toString() ? [] : [authorityOf(issuer)]),
  ];
  const tbsCertificate = new asn.TBSCertificate({
    version: asn.Version.v3,
    serialNumber: fromHex(serial),
    signature: algorithmOf(issuer),
    issuer: nameOf(issuer),
    validity: new asn.Validity(validity),
    subject: nameOf(subject),
    subjectPublicKeyInfo: AsnConvert.parse(publicKeyOf(subject), asn.SubjectPublicKeyInfo),
    extensions: new asn.Extensions([...extensions, ...keyIds].map(toAsn)),
  });
  const signatureValue = signatureOf(tbsCertificate, issuer);
  const signed = new asn.Certificate({ tbsCertificate, signatureAlgorithm: algorithmOf(issuer), signatureValue });
  return `${x509.PemConverter.encode(AsnConvert.serialize(signed), "CERTIFICATE")}\n`;
}

/** Returns a revocation list in DER. Its time for the next update has passed. @param serials in hexadecimal. */
export function signRevocationList(issuer: Signer, serials: readonly string[]): Buffer {
  const revocationDate = new asn.Time(new Date("2020-01-01"));
  const revoked = serials.map((hex) => new asn.RevokedCertificate({ userCertificate: fromHex(hex), revocationDate }));
  const tbsCertList = new asn.TBSCertList({
    version: asn.Version.v2,
    signature: algorithmOf(issuer),
    issuer: nameOf(issuer),
    thisUpdate: revocationDate,
    nextUpdate: new asn.Time(new Date("2020-01-02")),
    ...(revoked.length > 0 && { revokedCertificates: revoked }),
    crlExtensions: [toAsn(new x509.AuthorityKeyIdentifierExtension(keyIdOf(issuer)))], // Go requires an extension.
  });
  const signature = signatureOf(tbsCertList, issuer);
  const signed = new asn.CertificateList({ tbsCertList, signatureAlgorithm: algorithmOf(issuer), signature });
  return Buffer.from(AsnConvert.serialize(signed));
}
