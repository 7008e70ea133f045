/** Creates self-signed certificates. This module loads a library, so import it only when needed. */
import "reflect-metadata";
import { createPrivateKey, randomBytes, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import {
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  X509CertificateGenerator,
} from "@peculiar/x509";

/** A certificate and its key in PEM. */
export interface CertificatePair {
  readonly cert: string;
  readonly key: string;
}

/** The first bit is 0, so that the number is positive. */
export const randomSerial = (): string => `0${randomBytes(16).toString("hex").slice(1)}`;

/** @param hosts names and addresses, without ports. */
export function hostExtensions(hosts: readonly string[]): SubjectAlternativeNameExtension[] {
  const names = [...new Set(hosts)].map((value) => ({ type: isIP(value) === 0 ? "dns" : "ip", value }) as const);
  return names.length === 0 ? [] : [new SubjectAlternativeNameExtension(names)];
}

const algorithm = { name: "ECDSA", namedCurve: "P-521", hash: "SHA-512" };

/**
 * Creates a self-signed certificate like etcd: ECDSA over P-521, for servers.
 *
 * @param hosts names and addresses for which it is valid, without ports.
 */
export async function createSelfSigned(
  hosts: readonly string[],
  validity: { readonly notBefore: Date; readonly notAfter: Date },
): Promise<CertificatePair> {
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const usages = KeyUsageFlags.digitalSignature | KeyUsageFlags.keyEncipherment | KeyUsageFlags.cRLSign;
  const certificate = await X509CertificateGenerator.createSelfSigned(
    {
      serialNumber: randomSerial(),
      name: "O=etcd",
      ...validity,
      keys,
      signingAlgorithm: algorithm,
      extensions: [
        new KeyUsagesExtension(usages, true),
        new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth]),
        new BasicConstraintsExtension(true, undefined, true),
        ...hostExtensions(hosts),
      ],
    },
    webcrypto as never,
  );
  const pkcs8 = Buffer.from(await webcrypto.subtle.exportKey("pkcs8", keys.privateKey));
  const key = createPrivateKey({ key: pkcs8, format: "der", type: "pkcs8" });
  return { cert: `${certificate.toString("pem")}\n`, key: key.export({ type: "sec1", format: "pem" }) as string };
}
