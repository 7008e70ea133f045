/** Checks for which hosts a certificate is valid. */
import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { findFastest } from "@quorate/base";
import { HostLookups } from "../names/host-lookups.ts";

/** For the certificates of all clients. */
const lookups = new HostLookups(4096);

/** Tells whether a text is a host name or an address, without a port. */
export const isHost = (text: string): boolean => isIP(text) !== 0 || /^[\w-]+(\.[\w-]+)*\.?$/.test(text);

/** Reading a subject is slow, and a change of the cluster key checks all open connections in one turn. */
const subjects = new WeakMap<X509Certificate, PeerCertificate["subject"] | undefined>();

/** Returns all values of one attribute of the subject, without escapes. */
export function subjectValues(certificate: X509Certificate, attribute: "CN" | "O" | "OU"): string[] {
  if (!subjects.has(certificate)) subjects.set(certificate, certificate.toLegacyObject().subject);
  return [subjects.get(certificate)?.[attribute] ?? []].flat();
}

/** Returns the subject for a message or a label. If it is empty, as from cert-manager, the alternative names stand for it. */
export const subjectText = ({ subject, subjectAltName }: Partial<X509Certificate>): string =>
  // Node can give undefined for an empty subject, although its type says string.
  subject ? subject.replaceAll("\n", ", ") : (subjectAltName ?? "");

/** Subject alternative names. */
export interface AlternativeNames {
  readonly dnsNames: readonly string[];
  readonly addresses: readonly string[];
}

/**
 * Matches the items of `DNS:a, IP Address:::1`. Node writes names with commas or quotes as JSON strings, so that one
 * name cannot look like two.
 */
const alternativeName = /(?:^|, )([^:,"]+):("(?:[^"\\]|\\.)*"|[^,]*)/g;

export function alternativeNames(certificate: Pick<X509Certificate, "subjectAltName">): AlternativeNames {
  const dnsNames: string[] = [];
  const addresses: string[] = [];
  for (const [, kind, text = ""] of (certificate.subjectAltName ?? "").matchAll(alternativeName)) {
    const name = text.startsWith('"') ? (JSON.parse(text) as string) : text;
    if (kind === "DNS") dnsNames.push(name.toLowerCase());
    else if (kind === "IP Address") addresses.push(name);
  }
  return { dnsNames, addresses };
}

/**
 * Tells whether a wildcard name covers a host. The star stands for exactly one label, the first. Go accepts `*.etcd`
 * and names with an underscore, but OpenSSL refuses both, and Node the former.
 */
function hasWildcardFor({ dnsNames }: AlternativeNames, host: string): boolean {
  const name = host.toLowerCase().replace(/\.$/, "");
  const domain = /^\w[\w-]*((?:\.\w[\w-]*)+)$/.exec(name)?.[1];
  return domain !== undefined && isIP(name) === 0 && dnsNames.includes(`*${domain}`);
}

/** The option `checkServerIdentity` for tools and clients. It accepts what Node or Go accepts. */
export function checkServerName(host: string, certificate: Partial<PeerCertificate>): Error | undefined {
  const names = alternativeNames({ subjectAltName: certificate.subjectaltname });
  const name = host.toLowerCase().replace(/\.$/, "");
  // Node matches no name that ends in a number, such as `etcd.1`. No spelling of an IP address begins with a letter.
  const isListed = /^[a-z][\w.-]*$/.test(name) && names.dnsNames.includes(name);
  return isListed || hasWildcardFor(names, host)
    ? undefined
    : checkServerIdentity(host, certificate as PeerCertificate);
}

/** Tells whether a certificate is valid for a host name or an IP address. As in Go, its common name does not count. */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  const address = host.replace(/^\[(.*)\]$/, "$1");
  if (isIP(address) !== 0) return certificate.checkIP(address) !== undefined;
  const rules = { subject: "never", partialWildcards: false } as const;
  const names = alternativeNames(certificate);
  // A pattern such as `*.example.com` matches only the same pattern.
  if (host.includes("*")) return names.dnsNames.includes(host.toLowerCase());
  return hasWildcardFor(names, host) || certificate.checkHost(host.replace(/\.$/, ""), rules) !== undefined;
}

/** Returns Go's text for a certificate that is not valid for a host. */
export function mismatchText(certificate: X509Certificate, host: string): string {
  const { dnsNames, addresses } = alternativeNames(certificate);
  const valid = isIP(host) === 0 ? dnsNames : addresses;
  if (valid.length > 0) return `x509: certificate is valid for ${valid.join(", ")}, not ${host}`;
  return `x509: certificate is not valid for any names, but wanted to match ${host}`;
}

/**
 * Tells whether a certificate contains an address, or a host name that resolves to it. A certificate without names is
 * accepted for every address.
 */
export async function namesAddress(certificate: X509Certificate, address: string): Promise<boolean> {
  const { dnsNames, addresses } = alternativeNames(certificate);
  if (addresses.length === 0 && dnsNames.length === 0) return true;
  if (isIP(address) === 0) return false;
  if (certificate.checkIP(address) !== undefined) return true;
  return dnsNames.length > 0 && (await resolvesTo(dnsNames, address));
}

/** Asks for all names at once, because a certificate that members share also has the names of dead ones. */
async function resolvesTo(hosts: readonly string[], address: string): Promise<boolean> {
  const backward = async (): Promise<boolean> => {
    const name = (await lookups.nameOf(address)).replace(/\.$/, "").toLowerCase();
    return hosts.some((host) => (host.startsWith("*.") ? name.endsWith(host.slice(1)) : name === host));
  };
  const forward = async (host: string): Promise<boolean> =>
    (await lookups.addressesOf(host)).some((one) => isSourceFor(address, one.address));
  const checks = [backward(), ...hosts.filter((host) => !host.includes("*")).map(forward)];
  return (await findFastest(checks, (check) => check.catch(() => false))) !== undefined;
}

/**
 * Tells whether a connection from `source` comes from the host at `address`. Debian resolves the name of its own machine to
 * 127.0.1.1, and Linux connects to each loopback address from 127.0.0.1.
 */
export const isSourceFor = (source: string, address: string): boolean =>
  canonicalAddress(address) === canonicalAddress(source) || (source === "127.0.0.1" && address.startsWith("127."));

/** Returns the normalized form of an address. */
function canonicalAddress(address: string): string {
  return isIP(address) === 6 ? new URL(`http://[${address}]`).hostname : address;
}
