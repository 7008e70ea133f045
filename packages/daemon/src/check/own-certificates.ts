/** Judges the member's own certificates as the programs do that connect to it. A start accepts all that it can read. */
import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { listenHost } from "@quorate/base";
import { listensWithTls, type MemberUrl, type ServerConfig } from "@quorate/config";
import { hostName, isValidFor, localAddresses, namesAddress, subjectText } from "@quorate/platform";
import { type TlsPolicies, unknownHost } from "@quorate/server";
import { isLoopback } from "../start/own-address.ts";
import type { CheckFinding } from "./finding.ts";

const purposes = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" } as const;
const anyPurpose = "2.5.29.37.0";
/** Debian's hosts file gives this address to the names of the machine itself. */
const ownNameAddress = "127.0.1.1";

export interface OwnCertificateUse {
  /** The flag and its path. */
  readonly setting: string;
  readonly certificate: X509Certificate;
  /** The other certificates of its file, and the trusted CAs. */
  readonly issuers: readonly X509Certificate[];
  readonly purpose: keyof typeof purposes;
  /** The hosts of the advertised URLs with TLS. */
  readonly hosts: readonly string[];
  /** It is valid for some name or address at which its port can be reached. */
  readonly fitsMachine: boolean;
}

const isCurrent = ({ validFromDate, validToDate }: X509Certificate, nowMs: number): boolean =>
  validFromDate.getTime() <= nowMs && nowMs <= validToDate.getTime();

/**
 * Returns the certificate, or an intermediate CA above it, that is not valid now. A CA may be there twice after a
 * renewal. The other side has its own copy of the root, so that one does not count.
 */
function outdatedIn(one: X509Certificate, all: readonly X509Certificate[], nowMs: number): X509Certificate | undefined {
  if (!isCurrent(one, nowMs)) return one;
  const issuers = all.filter((ca) => one.checkIssued(ca));
  if (issuers.some((ca) => ca.checkIssued(ca))) return undefined;
  const rest = all.filter((ca) => !issuers.includes(ca));
  const outdated = issuers.map((ca) => outdatedIn(ca, rest, nowMs));
  return outdated.includes(undefined) ? undefined : outdated[0];
}

export function judgeCertificate(use: OwnCertificateUse, nowMs: number): CheckFinding[] {
  const { setting, certificate, issuers, purpose, hosts, fitsMachine } = use;
  const findings: CheckFinding[] = [];
  const outdated = outdatedIn(certificate, issuers, nowMs);
  if (outdated !== undefined) {
    const { validFromDate: from, validToDate: to } = outdated;
    findings.push({
      level: "error",
      title: to.getTime() < nowMs ? "a certificate has expired" : "a certificate is not valid yet",
      text: `${setting}: ${subjectText(outdated)} is valid from ${from.toISOString()} to ${to.toISOString()}; replace it, or correct the clock`,
    });
  }
  // Without this extension, a certificate serves each purpose. Node's type lacks that case.
  const allowed = certificate.keyUsage as readonly string[] | undefined;
  if (allowed?.every((one) => one !== purposes[purpose] && one !== anyPurpose) === true)
    findings.push({
      level: "error",
      title: "a certificate has another purpose",
      text: `${setting} is not valid for a ${purpose}; issue it again with the extended key usage ${purpose}Auth`,
    });
  const lacking = hosts.filter((host) => !isValidFor(certificate, host)).join(", ");
  if (lacking !== "") {
    const effect = fitsMachine ? "Only callers that use another name of this machine accept it" : "Callers refuse it";
    findings.push({
      level: fitsMachine ? "warn" : "error",
      title: "a certificate lacks an advertised address",
      text: `${setting} is valid for ${certificate.subjectAltName ?? "no host"}, and not for ${lacking}. ${effect}. Issue it again with that address, or advertise one that it has`,
    });
  }
  return findings;
}

const secureHostsOf = (urls: readonly MemberUrl[]): string[] =>
  urls.flatMap(({ scheme, host }) => (scheme === "https" && host !== unknownHost ? host : []));

/**
 * Tells whether a certificate names the machine. Each member's certificate may have `localhost`, so loopback counts only
 * if the member advertises nothing else.
 *
 * @param listened the addresses at which the port listens.
 */
export async function namesMachine(
  certificate: X509Certificate,
  advertised: readonly string[],
  listened: readonly string[],
): Promise<boolean> {
  const isLocal = advertised.every(isLoopback);
  const hosts = [...advertised, ...listened].filter((host) => isLocal || !isLoopback(host));
  const names = [hostName(), ...hosts.filter((host) => isIP(host) === 0)];
  // Programs with OpenSSL also accept the common name.
  if (names.some((name) => isValidFor(certificate, name) || certificate.checkHost(name) !== undefined)) return true;
  if (certificate.subjectAltName === undefined) return false;
  const addresses = [ownNameAddress, ...hosts.map((host) => (host === "localhost" ? "127.0.0.1" : host))];
  return (await Promise.all(addresses.map((address) => namesAddress(certificate, address)))).includes(true);
}

/** Returns the certificates of the ports that use TLS. A member issues those of a cluster key itself, so they are left out. */
export async function ownCertificateUses(config: ServerConfig, tls: TlsPolicies): Promise<OwnCertificateUse[]> {
  const { clientTls, peerTls, listenClientUrls, listenClientHttpUrls } = config;
  const client = {
    port: "client",
    advertised: config.advertiseClientUrls,
    listened: [...listenClientUrls, ...listenClientHttpUrls],
  } as const;
  const peer = { port: "peer", advertised: config.initialAdvertisePeerUrls, listened: config.listenPeerUrls } as const;
  const rows = [
    { ...client, flag: "--cert-file", file: clientTls.certFile, purpose: "server" },
    { ...peer, flag: "--peer-cert-file", file: peerTls.certFile, purpose: "server" },
    { ...peer, flag: "--peer-client-cert-file", file: peerTls.clientCertFile, purpose: "client" },
  ] as const;
  const uses: OwnCertificateUse[] = [];
  for (const { port, advertised, listened, flag, file, purpose } of rows) {
    const loaded = listensWithTls(config, port) ? (tls[port]?.material().certificates ?? []) : [];
    const certificate = loaded.find((one) => one.file === file)?.certificate;
    if (certificate === undefined) continue;
    const addresses = secureHostsOf(listened).flatMap((host) => listenHost(host) ?? localAddresses());
    // Without a listener for them, a proxy in front of the member serves the advertised URLs.
    const isCalled = purpose === "server" && addresses.length > 0;
    const hosts = isCalled ? secureHostsOf(advertised).filter((host) => listenHost(host) !== undefined) : [];
    const fitsMachine =
      hosts.every((host) => isValidFor(certificate, host)) || (await namesMachine(certificate, hosts, addresses));
    const issuers = loaded.map((one) => one.certificate).filter((one) => one !== certificate);
    uses.push({ setting: `${flag} ${file}`, certificate, issuers, purpose, hosts, fitsMachine });
  }
  return uses;
}
