import { createPrivateKey, X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { makeDurableFolder, replaceFile } from "../small-files.ts";

/** A self-signed certificate of this member. */
export interface OwnCertificate {
  readonly certFile: string;
  readonly keyFile: string;
  /** False if the certificate existed already. */
  readonly isNew: boolean;
  readonly notAfter: Date;
}

const yearMs = 365 * 24 * 3_600_000;

/**
 * Returns the certificate in `folder` (`cert.pem` and `key.pem`). Creates a new one if there is none, or if it is damaged
 * or has expired.
 *
 * @param hosts names and addresses for a new certificate.
 * @throws the system's error if the folder cannot be written.
 */
export async function ownCertificate(
  folder: string,
  hosts: readonly string[],
  validityYears: number,
): Promise<OwnCertificate> {
  const files = { certFile: join(folder, "cert.pem"), keyFile: join(folder, "key.pem") };
  const known = expiryOf(files);
  if (known !== undefined && known.getTime() > Date.now()) return { ...files, isNew: false, notAfter: known };
  const { createSelfSigned } = await import("./self-signed.ts");
  const notBefore = new Date();
  const notAfter = new Date(notBefore.getTime() + validityYears * yearMs);
  const { cert, key } = await createSelfSigned(hosts, { notBefore, notAfter });
  await makeDurableFolder(folder);
  await replaceFile(files.keyFile, key, 0o600);
  await replaceFile(files.certFile, cert, 0o644);
  return { ...files, isNew: true, notAfter };
}

/** Returns when the certificate expires. Undefined if a file is missing or damaged, for example after a power cut. */
function expiryOf({ certFile, keyFile }: Pick<OwnCertificate, "certFile" | "keyFile">): Date | undefined {
  if (!existsSync(certFile) || !existsSync(keyFile)) return undefined;
  const cert = readFileSync(certFile);
  const key = readFileSync(keyFile);
  try {
    const certificate = new X509Certificate(cert);
    return certificate.checkPrivateKey(createPrivateKey(key)) ? new Date(certificate.validTo) : undefined;
  } catch {
    return undefined;
  }
}
