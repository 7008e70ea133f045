import { X509Certificate } from "node:crypto";
import { plainAddress } from "@quorate/base";
import type { Socket } from "node:net";
import type { SecureContext, SecureContextOptions, SecureVersion } from "node:tls";
import { alternativeNames, isValidFor, mismatchText, namesAddress, subjectValues } from "./names.ts";
import { type RevocationList, revokes, serialKey } from "./revocation-list.ts";

/** A certificate and its file. */
export interface CertificateInUse {
  readonly file: string;
  readonly certificate: X509Certificate;
}

/** The content of the file of trusted CAs. */
export interface TrustedCas {
  readonly certificates: readonly X509Certificate[];
  /** The `stampOf` the file before it was read. */
  readonly stamp: string;
  /** The file ends within a certificate, so it may lack CAs that its writer means to keep. */
  readonly isTruncated: boolean;
}

/** The certificates, keys and revocation list that are in force. */
export interface TlsMaterial {
  /** Certificate, key and CAs for listeners. */
  readonly server: SecureContextOptions;
  readonly serverContext: SecureContext;
  /** The same for outgoing connections. */
  readonly clientContext: SecureContext;
  readonly revoked: readonly RevocationList[];
  /**
   * The revocation list cannot be read, so `revoked` is from an earlier file. As in etcd, listeners then refuse all
   * certificates. Outgoing connections use `revoked`, so that the member can still call the others.
   */
  readonly isListUnusable?: boolean;
  /** Returns why a verified certificate is refused, for other causes than `revoked`. */
  refusalOf?(certificate: X509Certificate): string | undefined;
  /** All certificates of the configured files, without those of the operating system. */
  readonly certificates: readonly CertificateInUse[];
  /** Undefined without a file of trusted CAs. */
  readonly cas?: TrustedCas | undefined;
}

/** How the client ports or the peer ports authenticate themselves, and which certificates they accept. */
export interface TlsPolicy {
  /** Called for each connection, so that new files take effect. Returns the same object until a file changes. */
  material(): TlsMaterial;
  /** See `TlsFiles.isRefused`. */
  areFilesRefused?(): boolean;
  /** Accept only clients with a certificate from a trusted CA. */
  readonly requireClientCertificate: boolean;
  /** The other side's certificate must have one of these common names. Empty allows all. */
  readonly allowedCommonNames: readonly string[];
  /** The other side's certificate must be valid for one of these host names or addresses. Empty allows all. */
  readonly allowedHostnames: readonly string[];
  /** A client's certificate must contain the address of the client, unless it contains no names. */
  readonly checkClientAddress: boolean;
  /** Accept every server certificate. For members with self-signed certificates. */
  readonly trustAnyServer: boolean;
  /** A server's certificate from a trusted CA need not be valid for its host. */
  readonly ignoresServerName?: boolean;
  /** Learns of each new connection, and dismisses it when it no longer trusts the certificate. */
  follow?(connection: SecureConnection): void;
  /** Learns of each handshake at a listener in which a certificate has expired, or is not trusted. */
  onDistrust?(address: string, error: string): void;
}

export interface SecureConnection {
  readonly socket: Socket;
  /** Of the other side. */
  readonly certificate: X509Certificate;
  /** The same with its issuers, if `certificate` lacks them. */
  readonly chain?: ChainLink;
  /** In force when the handshake began. */
  readonly material: TlsMaterial;
  readonly isDialled: boolean;
}

/** Node's TLS options for all connections of a policy. */
export interface TlsVersions {
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion | undefined;
  /** OpenSSL's names of the cipher suites for TLS 1.2, separated by colons. Undefined means OpenSSL's defaults. */
  readonly ciphers: string | undefined;
}

/** Returns the common name of a certificate. Undefined if it has none or several. */
export function commonName(certificate: X509Certificate): string | undefined {
  const names = subjectValues(certificate, "CN");
  return names.length === 1 ? names[0] : undefined;
}

/** A certificate, or the object in which Node shows it to `checkServerIdentity`. A root may be its own issuer. */
interface ChainLink {
  readonly raw: Buffer;
  readonly issuerCertificate?: ChainLink | undefined;
}

/** Returns why the policy refuses a verified certificate. Undefined if it accepts the certificate. */
export function refusedCertificate(
  policy: TlsPolicy,
  certificate: X509Certificate,
  shown: ChainLink = certificate,
): string | undefined {
  const material = policy.material();
  const refusal = material.refusalOf?.(certificate);
  if (refusal !== undefined) return refusal;
  const revoked = revokedInChain(shown, material);
  if (revoked !== undefined) return `transport: certificate serial ${revoked} revoked`;
  const { allowedCommonNames, allowedHostnames } = policy;
  // Reading the subject is slow.
  const name = allowedCommonNames.length > 0 ? commonName(certificate) : undefined;
  if (allowedCommonNames.length > 0 && (name === undefined || !allowedCommonNames.includes(name))) {
    const shown = `common name ${JSON.stringify(name ?? "")} is none of ${allowedCommonNames.join(", ")}`;
    return `client certificate authentication failed: ${shown}`;
  }
  if (allowedHostnames.length > 0 && !allowedHostnames.some((host) => isValidFor(certificate, host))) {
    return `client certificate authentication failed: it is valid for none of ${allowedHostnames.join(", ")}`;
  }
  return undefined;
}

/** Returns the first revoked serial number in the chain of a certificate and its issuers. */
export function revokedInChain(shown: ChainLink, { revoked, certificates }: TlsMaterial): string | undefined {
  if (revoked.length === 0) return undefined;
  const chain: X509Certificate[] = [];
  for (let next: ChainLink | undefined = shown; next !== undefined; next = next.issuerCertificate) {
    const one = next instanceof X509Certificate ? next : new X509Certificate(next.raw);
    if (chain.some(({ raw }) => raw.equals(one.raw))) break;
    chain.push(one);
  }
  if (!chain.some((one) => revoked.some(({ serials }) => serials.has(serialKey(one.serialNumber))))) return undefined;
  // More than one key fits a signature, so a CA that the other side shows counts only if a trusted one has signed it.
  const cas = certificates.map(({ certificate }) => certificate);
  for (const one of chain.toReversed()) if (cas.some((ca) => ca.ca && one.verify(ca.publicKey))) cas.push(one);
  // No list revokes a root. It has not got its serial number from the counter for the certificates that it issues.
  const isRoot = (one: X509Certificate): boolean => one !== chain[0] && one.verify(one.publicKey);
  const found = chain.find((one) => revoked.some((list) => revokes(list, one, cas)) && !isRoot(one));
  return found && serialKey(found.serialNumber).toLowerCase();
}

/** Returns why a certificate is refused for a client that connected from `address`. */
export async function refusedAddress(
  policy: TlsPolicy,
  certificate: X509Certificate,
  address: string,
): Promise<string | undefined> {
  if (!policy.checkClientAddress) return undefined;
  const remote = plainAddress(address);
  if (await namesAddress(certificate, remote)) return undefined;
  const { dnsNames } = alternativeNames(certificate);
  if (dnsNames.length === 0) return mismatchText(certificate, remote);
  return `tls: ${JSON.stringify(remote)} does not match any of DNSNames ${JSON.stringify(dnsNames)}`;
}
