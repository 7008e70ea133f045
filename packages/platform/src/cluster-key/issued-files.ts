/** Recognises the files that a cluster key has issued. */
import type { X509Certificate } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { parsed } from "../tls/files.ts";
import { subjectValues } from "../tls/names.ts";
import { keyPairProblem, parseCertificates, pemText } from "../tls/pem.ts";
import { holderOrganization } from "./certificates.ts";
import type { PemCredentials } from "./credentials.ts";
import { casOf, type ClusterKey, hasSigned, parseCaName } from "./key-file.ts";
import { userOf, withoutPassword } from "./revocations.ts";
import { type CredentialPaths, credentialPaths } from "./saving.ts";

const isFrom = (key: ClusterKey, certificate: X509Certificate): boolean =>
  casOf(key).some((one) => hasSigned(one, certificate) || certificate.checkPrivateKey(one.key));

/** A dropped generation has left no key to check with. A CA from another tool is the first generation. */
const mayBeDropped = (key: ClusterKey, { issuer }: X509Certificate): boolean =>
  key.every(({ number }) => number > (parseCaName(issuer).number ?? 1));

/** Empty if the text has anything else that could be lost. */
function certificatesIn(text: string): X509Certificate[] {
  try {
    return text.includes("PRIVATE KEY") ? [] : parseCertificates(text);
  } catch {
    return [];
  }
}

/** @param found the texts of the files, which are empty for missing ones. */
function foreignPart(key: ClusterKey, found: PemCredentials): keyof PemCredentials | undefined {
  const isOwn = (one: X509Certificate): boolean => isFrom(key, one) || mayBeDropped(key, one);
  const [own] = certificatesIn(found.cert);
  const cas = certificatesIn(found.ca);
  const isIssued = own !== undefined && isOwn(own) && subjectValues(own, "O").includes(holderOrganization);
  if (found.cert !== "" && !isIssued) return "cert";
  if (found.key !== "" && keyPairProblem(found.cert, found.key) !== undefined) return "key";
  const belongs = (one: X509Certificate): boolean =>
    isFrom(key, one) || (own !== undefined && cas.length <= 2 && isOwn(one));
  return found.ca === "" || (cas.length > 0 && cas.every(belongs)) ? undefined : "ca";
}

export interface Overwrite {
  /** False for the credentials of another holder, which this key can issue again. */
  readonly isForeign: boolean;
  readonly text: string;
}

/** Returns what new credentials would overwrite. Undefined if the files are missing, empty, or of the same holder. */
export function overwriteOf(key: ClusterKey, holder: string, paths: CredentialPaths): Overwrite | undefined {
  const read = (path: string): string => (existsSync(path) ? parsed(path, pemText) : "");
  const found = { ca: read(paths.ca), cert: read(paths.cert), key: read(paths.key) };
  const part = foreignPart(key, found);
  if (part !== undefined) return { isForeign: true, text: `${paths[part]} is not from this cluster key` };
  const [name = holder] = certificatesIn(found.cert).map(userOf);
  if (name === holder) return undefined;
  const owner = name === "" ? "a client without a user" : JSON.stringify(withoutPassword(name));
  return { isForeign: false, text: `${paths.cert} belongs to ${owner}` };
}

/**
 * Reads a certificate, or those in a folder of credentials.
 *
 * @throws Error if this key has not issued them.
 */
export function readIssued(key: ClusterKey, path: string): X509Certificate[] {
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  const files = isFolder
    ? [credentialPaths(path).cert, ...[credentialPaths(path, "peer-").cert].filter(existsSync)]
    : [path];
  return files.flatMap((file) =>
    parsed(file, (bytes) => {
      const found = parseCertificates(pemText(bytes)).filter(({ ca }) => !ca);
      if (found.length === 0) throw new Error("it has only CAs; name the cert.pem of the credentials");
      if (found.every((one) => isFrom(key, one))) return found;
      throw new Error("this cluster key has not issued it, or its generation was dropped");
    }),
  );
}
