/** What `quorate start` requires of the flags, and its defaults. */
import { isIP } from "node:net";
import { settingItems } from "@quorate/base";
import { hostName, isHost, localNetworks } from "@quorate/platform";
import type { HostPort } from "@quorate/machine";
import { type CompleteFlags, type GivenFlags, type ServerFlagName, ValueError } from "@quorate/config";
import { completeUrls, urlText } from "@quorate/server";
import { isBehindNat, isLoopback, isPrivate } from "./own-address.ts";
import { parseSeedPeers } from "./seed-peers.ts";

type Problem = ReturnType<CompleteFlags>;

const byInit = "it finds its cluster through --peers, and `quorate init` bootstraps one";

/** The flags that `quorate start` refuses, each with the reason. */
const replaced: { readonly [Name in ServerFlagName]?: string } = {
  "initial-cluster": byInit,
  "initial-cluster-state": byInit,
  "initial-cluster-token": byInit,
  discovery: byInit,
  "discovery-srv": byInit,
  "discovery-endpoints": byInit,
  "force-new-cluster": "`quorate recover` continues a cluster that has lost its quorum",
  "addresses-changed": "it does that by itself",
};

/** How the members know each other. `init` and `recover` take the same flags. */
export interface Protection {
  readonly hasKey: boolean;
  readonly hasPeerTls: boolean;
  readonly isInsecure: boolean;
}

/** Returns why the flags do not say how the peer port is protected, or undefined. */
export function protectionProblem({ hasKey, hasPeerTls, isInsecure }: Protection): string | undefined {
  if (isInsecure && (hasKey || hasPeerTls))
    return `--insecure contradicts ${hasKey ? "--cluster-key" : "the TLS flags for peers"}; leave one out`;
  if (hasKey && hasPeerTls) return "--cluster-key replaces the TLS flags for peers; leave one out";
  if (isInsecure || hasKey || hasPeerTls) return undefined;
  return (
    "choose how the members know each other: --cluster-key FILE, which `quorateutl cluster-key new FILE` makes, or etcd's " +
    "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file. With --insecure, everyone who reaches the ports has all rights"
  );
}

const tlsFlags: readonly ServerFlagName[] = [
  ...(["cert-file", "key-file", "client-cert-file", "client-key-file", "trusted-ca-file", "auto-tls"] as const).flatMap(
    (name) => [name, `peer-${name}`] as const,
  ),
  ...(["crl-file", "cert-allowed-hostname"] as const).flatMap((name) => [`client-${name}`, `peer-${name}`] as const),
  "peer-cert-allowed-cn",
];

const urlFlags = [
  "listen-peer-urls",
  "initial-advertise-peer-urls",
  "listen-client-urls",
  "listen-client-http-urls",
  "advertise-client-urls",
] as const;

/** With a cluster key, only the port for metrics and health is open without a certificate. */
function keyProblem(flags: GivenFlags): Problem {
  const other = tlsFlags.find((name) => flags.isGiven(name));
  if (other !== undefined)
    return {
      flag: `--${other}`,
      message: `--${other} has no effect with --cluster-key, which issues all certificates; leave one out`,
    };
  for (const name of urlFlags.filter((one) => flags.isGiven(one))) {
    const plain = flags.get(name).find(({ scheme }) => scheme === "http" || scheme === "unix");
    if (plain === undefined) continue;
    const advice = `write ${plain.scheme}s://. For health checks without a certificate, set --listen-metrics-urls`;
    return {
      flag: `--${name}`,
      message: `--${name} ${plain.text} has no TLS, which --cluster-key requires; ${advice}`,
    };
  }
  return undefined;
}

const ports = [
  { name: "peer", prefix: "peer-", urls: ["listen-peer-urls", "initial-advertise-peer-urls"] },
  { name: "client", prefix: "", urls: ["listen-client-urls", "advertise-client-urls"] },
] as const;

/** With etcd's TLS flags, a port is open without a certificate only if the operator has written its URL. */
function openPortProblem(flags: GivenFlags): Problem {
  const isProtected = (prefix: "" | "peer-"): boolean =>
    flags.get(`${prefix}cert-file`) !== "" &&
    (flags.get(`${prefix}trusted-ca-file`) !== "" || flags.get(`${prefix}client-cert-auth`));
  const open = ports.find(({ prefix, urls }) => !isProtected(prefix) && !urls.some((name) => flags.isGiven(name)));
  if (open === undefined) return undefined;
  const { name, prefix, urls } = open;
  return {
    flag: `--${prefix}trusted-ca-file`,
    message:
      `the ${name} port would be open to everyone without a certificate; set --${prefix}cert-file, --${prefix}key-file and ` +
      `--${prefix}trusted-ca-file, or write --${urls[0]} if you want that`,
  };
}

function hostsProblem(flags: GivenFlags, hasKey: boolean): Problem {
  const flag = "--certificate-hosts";
  const hosts = settingItems(flags.certificateHosts);
  if (hosts.length > 0 && !hasKey) return { flag, message: `${flag} has no effect without --cluster-key` };
  const wrong = hosts.find((host) => !isHost(host));
  if (wrong === undefined) return undefined;
  return {
    flag,
    message: `${flag} has ${JSON.stringify(wrong)}; write host names or addresses, without ports or wildcards`,
  };
}

function peersProblem(flags: GivenFlags, isTls: boolean): Problem {
  try {
    const own = flags.advertiseClientUrls;
    const seedPeers = parseSeedPeers(flags.peers, isTls);
    const url = own.find((one) => seedPeers.some(({ host, port }) => host === one.host && port === one.port));
    return url && { flag: "--peers", message: `--peers has the client URL ${url.text}; write the peer ports` };
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return { flag: "--peers", message: error.message };
  }
}

/**
 * @param place where the others reach this machine.
 * @param isAbsent the machine does not have this address now. It listens at 127.0.0.1 instead, for probes and tools.
 */
export function completeStartFlags(flags: GivenFlags, address: HostPort, isAbsent = false): Problem {
  for (const [name, why] of Object.entries(replaced)) {
    if (flags.isGiven(name as ServerFlagName))
      return { flag: `--${name}`, message: `quorate start takes no --${name}, because ${why}; remove the setting` };
  }
  const hasKey = flags.clusterKey !== "";
  const hasPeerTls = flags.peerCertFile !== "" || flags.peerAutoTls;
  const message = protectionProblem({ hasKey, hasPeerTls, isInsecure: flags.insecure });
  if (message !== undefined) return { flag: "--insecure", message };
  if (!flags.isGiven("name") || flags.name === "") flags.set("name", hostName());
  const hasClientUrls = flags.isGiven("listen-client-urls") || flags.isGiven("advertise-client-urls");
  const defaults = (["listen-peer-urls", "listen-client-urls"] as const).filter((name) => !flags.isGiven(name));
  const typedUrls = flags.isGiven("initial-advertise-peer-urls") ? flags.initialAdvertisePeerUrls : [];
  const outer = typedUrls.map(({ host }) => host).filter((host) => isBehindNat(host, localNetworks()));
  const isClientTls = hasKey || flags.certFile !== "" || flags.autoTls;
  const problem =
    (hasKey ? keyProblem(flags) : undefined) ??
    (hasPeerTls ? openPortProblem(flags) : undefined) ??
    hostsProblem(flags, hasKey) ??
    completeUrls(flags, address, isClientTls) ??
    peersProblem(flags, hasKey || hasPeerTls);
  if (problem !== undefined) return problem;
  const [client] = flags.advertiseClientUrls;
  // The tools ask 127.0.0.1 by default. With a host name, the member listens at all addresses.
  if (!hasClientUrls && client !== undefined && isIP(client.host) !== 0 && !isLoopback(client.host))
    flags.set("listen-client-urls", `${client.text},${urlText(client.scheme, "127.0.0.1", client.port)}`);
  for (const name of defaults) {
    const url = flags.get(name).find(({ host }) => outer.includes(host));
    if (url === undefined) continue;
    const everywhere = urlText(url.scheme, isIP(url.host) === 6 ? "::" : "0.0.0.0", url.port);
    const absence = `${url.host} is in no network of this machine`;
    // The private network may be the only protection of the port, and may just be late in a boot.
    if (!hasKey && isPrivate(url.host)) flags.warn(`${absence}; behind NAT, add --${name} ${everywhere}`);
    else {
      flags.set(name, everywhere);
      flags.warn(`${absence}, as behind NAT, so port ${url.port} is open at all its addresses`);
    }
  }
  for (const name of isAbsent ? defaults : []) {
    const urls = flags.get(name).map(({ scheme, port }) => urlText(scheme, "127.0.0.1", port));
    flags.set(name, [...new Set(urls)].join());
  }
  if (!flags.isGiven("auto-defrag")) flags.set("auto-defrag", "true");
  flags.set("initial-cluster-state", "existing");
  return undefined;
}
