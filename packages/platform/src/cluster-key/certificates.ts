/** Creates the CAs of a cluster key, and their certificates. This module loads a library. */
import "reflect-metadata";
import { generateKeyPairSync, type KeyObject, randomBytes, webcrypto, X509Certificate } from "node:crypto";
import * as x509 from "@peculiar/x509";
import { type CertificatePair, hostExtensions, randomSerial } from "../tls/self-signed.ts";
import { issueUnits } from "../tls/validity.ts";
import { type CaKeyPair, caName, type Generation, hasSigned, type CaRole } from "./key-file.ts";

const dayMs = 24 * 3_600_000;
/** Machines with a clock that is behind accept a new CA too. */
const backdatedMs = 365 * dayMs;
const caLifetimeMs = 100 * 365 * dayMs;

/** In the subject of each certificate that a cluster key issues. */
export const holderOrganization = "Quorate";

const curves: Readonly<Record<string, string>> = { prime256v1: "P-256", secp384r1: "P-384", secp521r1: "P-521" };

function algorithmOf({ asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject): webcrypto.Algorithm {
  const namedCurve = curves[details?.namedCurve ?? ""];
  const name = namedCurve === undefined ? { rsa: "RSASSA-PKCS1-v1_5", ed25519: "Ed25519" }[type as string] : "ECDSA";
  if (name === undefined)
    throw new Error(`a CA has a key of type ${details?.namedCurve ?? type}; use P-256, P-384, RSA or Ed25519`);
  const algorithm = { name, namedCurve, hash: "SHA-256" };
  return algorithm;
}

interface Content {
  readonly subject: x509.Name;
  readonly publicKey: KeyObject;
  readonly notAfter: Date;
  readonly extensions: readonly x509.Extension[];
}

const spkiOf = (key: KeyObject): Uint8Array<ArrayBuffer> => new Uint8Array(key.export({ type: "spki", format: "der" }));
const newKeys = (): Record<"publicKey" | "privateKey", KeyObject> => generateKeyPairSync("ec", { namedCurve: "P-256" });
const opened = ({ certificate }: CaKeyPair): x509.X509Certificate => new x509.X509Certificate(certificate.toString());

/** The explicit type keeps the library from reading escapes and hexadecimal values in a user's name. */
const nameOf = (organization: string, commonName: string, units: readonly string[] = []): x509.Name =>
  new x509.Name([
    { O: [organization] },
    ...units.map((unit) => ({ OU: [unit] })),
    ...(commonName === "" ? [] : [{ CN: [{ utf8String: commonName }] }]),
  ]);

async function sign(
  content: Content & { readonly issuer: x509.Name; readonly notBefore: Date },
  key: KeyObject,
): Promise<string> {
  const signingAlgorithm = algorithmOf(key);
  const pkcs8 = key.export({ type: "pkcs8", format: "der" });
  const certificate = await x509.X509CertificateGenerator.create(
    {
      ...content,
      serialNumber: randomSerial(),
      extensions: [...content.extensions],
      publicKey: spkiOf(content.publicKey),
      signingKey: await webcrypto.subtle.importKey("pkcs8", pkcs8, signingAlgorithm, false, ["sign"]),
      signingAlgorithm,
    },
    webcrypto as never,
  );
  return `${certificate.toString("pem")}\n`;
}

/** The certificate begins with its CA, so the clock of this machine does not matter. */
function signBy(ca: CaKeyPair, content: Content): Promise<string> {
  const issuer = opened(ca);
  const keyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const extensions = [...content.extensions, ...(keyId ? [new x509.AuthorityKeyIdentifierExtension(keyId)] : [])];
  return sign({ ...content, extensions, issuer: issuer.subjectName, notBefore: issuer.notBefore }, ca.key);
}

const caUsage = (): x509.Extension =>
  new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true);
const hasUsage = (ca: CaKeyPair): boolean => opened(ca).getExtension(x509.KeyUsagesExtension) !== null;

async function createCa(subject: x509.Name): Promise<CaKeyPair> {
  const { publicKey, privateKey: key } = newKeys();
  const extensions = [
    new x509.BasicConstraintsExtension(true, undefined, true),
    caUsage(),
    await x509.SubjectKeyIdentifierExtension.create(spkiOf(publicKey), false, webcrypto as never),
  ];
  const validity = { notBefore: new Date(Date.now() - backdatedMs), notAfter: new Date(Date.now() + caLifetimeMs) };
  return {
    key,
    certificate: new X509Certificate(await sign({ subject, issuer: subject, publicKey, extensions, ...validity }, key)),
  };
}

export async function createGeneration(number: number): Promise<Generation> {
  // With equal names, the key of another cluster would look like a damaged signature.
  const organization = `Quorate ${randomBytes(6).toString("hex")}`;
  const create = (role: CaRole): Promise<CaKeyPair> => createCa(nameOf(organization, caName(role, number)));
  return { number, members: await create("members"), clients: await create("clients"), revocations: [], chain: [] };
}

export interface CertificateSubject {
  /** Empty for none. */
  readonly commonName: string;
  readonly units?: readonly string[];
  readonly usages: readonly ("serverAuth" | "clientAuth")[];
  readonly hosts?: readonly string[];
  /** Default: as long as the CA. */
  readonly validDays?: number | undefined;
}

/** @throws Error if the CA has expired. */
export async function issue(ca: CaKeyPair, holder: CertificateSubject): Promise<CertificatePair> {
  const { commonName, usages, hosts = [], units = [], validDays = Number.POSITIVE_INFINITY } = holder;
  const endMs = Date.parse(ca.certificate.validTo);
  if (endMs <= Date.now())
    throw new Error(`a CA of the cluster key has expired at ${new Date(endMs).toISOString()}; rotate the key`);
  const { publicKey, privateKey } = newKeys();
  const notAfter = new Date(Math.min(endMs, Date.now() + validDays * dayMs));
  const cert = await signBy(ca, {
    subject: nameOf(holderOrganization, commonName, [...units, ...issueUnits(Date.now(), notAfter.getTime())]),
    publicKey,
    notAfter,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
      ...hostExtensions(hosts),
    ],
  });
  return { cert, key: privateKey.export({ type: "pkcs8", format: "pem" }) as string };
}

/** Returns a certificate of `newer` that `older` has signed. With it in the chain, either one suffices for a client. */
export function crossSign(newer: CaKeyPair, older: CaKeyPair): Promise<string> {
  const { subjectName: subject, notAfter, extensions: all } = opened(newer);
  const extensions = all.filter((one) => !(one instanceof x509.AuthorityKeyIdentifierExtension));
  if (!hasUsage(newer)) extensions.push(caUsage());
  return signBy(older, { subject, notAfter, extensions, publicKey: newer.certificate.publicKey });
}

/**
 * Returns the certificate that clients trust. Many clients, such as grpc-js, need a self-signed one, and Python 3.13 needs
 * a key usage. So a CA without these signs itself again. Its own root would admit the servers of others too.
 */
export async function anchorOf(ca: CaKeyPair): Promise<string> {
  const isUsable = hasSigned(ca, ca.certificate) && hasUsage(ca);
  return isUsable ? ca.certificate.toString() : await crossSign(ca, ca);
}
