/** The defaults of the URL flags of `quorate join` and `quorate start`. */
import { createSocket } from "node:dgram";
import { isIP } from "node:net";
import type { Endpoint } from "@quorate/client";
import { storedMember } from "@quorate/datadir";
import { hostLookups, NodeClock, NodeDisk } from "@quorate/platform";
import {
  type CompleteFlags,
  type GivenFlags,
  type MemberUrl,
  parseInitialCluster,
  type ServerConfig,
  withoutStart,
} from "@quorate/config";
import { urlText } from "./url-text.ts";

/** Stands for the address of this machine until it is known. */
export const unknownHost = "unknown.invalid";

/** Returns the address from which this machine reaches an endpoint. Nothing is sent. Undefined if there is no route. */
export async function localAddressTo({
  host,
  port,
  unix,
}: Pick<Endpoint, "host" | "port" | "unix">): Promise<string | undefined> {
  const addresses = unix ? [] : await hostLookups.addressesOf(host).catch(() => []);
  const target = addresses.find(({ family }) => family === 4) ?? addresses[0];
  if (target === undefined) return undefined;
  const socket = createSocket(target.family === 4 ? "udp4" : "udp6");
  return await new Promise<string | undefined>((resolve) => {
    socket.once("error", () => resolve(undefined));
    socket.once("connect", () => resolve(socket.address().address));
    socket.connect(port || 2379, target.address);
  }).finally(() => socket.close());
}

const isSocketFile = ({ scheme }: MemberUrl): boolean => scheme.startsWith("unix");
const isWildcard = ({ host }: MemberUrl): boolean => host === "0.0.0.0" || host === "::" || host === "";

/** Returns the stored URLs that have a host and a port. */
export function tcpUrlsOf(urls: readonly string[] = []): MemberUrl[] {
  try {
    const parsed = urls.flatMap((url) => parseInitialCluster(`own=${url}`).get("own") ?? []);
    return parsed.filter((url) => !isSocketFile(url));
  } catch {
    return [];
  }
}

/** Returns a peer URL of the member in the data directory. Undefined if the directory is empty or cannot be read. */
export async function storedPeerUrl({ dataDir, walDir }: ServerConfig): Promise<MemberUrl | undefined> {
  const ports = { disk: new NodeDisk(), clock: new NodeClock() };
  return tcpUrlsOf((await storedMember({ dataDir, walDir: walDir || undefined }, ports))?.peerUrls)[0];
}

/** A server listens only at IP addresses. */
const listenAt = (url: MemberUrl): string =>
  isSocketFile(url) || url.host === "localhost" || isIP(url.host) !== 0
    ? url.text
    : urlText(url.scheme, "0.0.0.0", url.port);

/** Completes one pair of flags. @returns false if that needs the address of this machine, which is unknown. */
function completePair(
  flags: GivenFlags,
  [advertise, listen]: readonly [
    advertise: "initial-advertise-peer-urls" | "advertise-client-urls",
    listen: "listen-peer-urls" | "listen-client-urls",
  ],
  fallback: { scheme: string; host: string | undefined; port: number },
): boolean {
  if (!flags.isGiven(advertise)) {
    const { scheme, host, port } = fallback;
    const listened = flags.isGiven(listen) ? flags.get(listen) : [];
    if (host === undefined && (listened.length === 0 || listened.some(isWildcard))) return false;
    const urls = listened.map((url) => (isWildcard(url) ? urlText(url.scheme, host ?? "", url.port) : url.text));
    flags.set(advertise, urls.length > 0 ? urls.join() : urlText(scheme, host ?? "", port));
  }
  if (!flags.isGiven(listen)) flags.set(listen, [...new Set(flags.get(advertise).map(listenAt))].join());
  return true;
}

/** Lets a member listen at the URLs that it advertises, unless flags name others. */
export function listenAsAdvertised(flags: GivenFlags): ReturnType<CompleteFlags> {
  const unused = { scheme: "http", host: undefined, port: 0 };
  completePair(flags, ["initial-advertise-peer-urls", "listen-peer-urls"], unused);
  completePair(flags, ["advertise-client-urls", "listen-client-urls"], unused);
  return withoutStart(flags);
}

/**
 * Sets the URL flags that are not given.
 *
 * @param address of the peer URL, if it is known.
 */
export function completeUrls(
  flags: GivenFlags,
  address: { readonly host: string; readonly port: number } | undefined,
  isClientTls: boolean,
): ReturnType<CompleteFlags> {
  const missing = (flag: string): ReturnType<CompleteFlags> => ({
    flag: `--${flag}`,
    message: `cannot tell at which address the cluster reaches this machine; check the URL of the cluster, or set --${flag}`,
  });
  const hasPeerTls = flags.peerCertFile + flags.clusterKey !== "" || flags.peerAutoTls;
  const scheme = hasPeerTls ? "https" : "http";
  if (
    !completePair(flags, ["initial-advertise-peer-urls", "listen-peer-urls"], {
      scheme,
      host: address?.host,
      port: address?.port ?? 2380,
    })
  ) {
    return missing("initial-advertise-peer-urls");
  }
  const peerUrls = flags.initialAdvertisePeerUrls;
  const peer = peerUrls.find((url) => !isSocketFile(url));
  const peerPort = flags.listenPeerUrls.find((url) => !isSocketFile(url))?.port ?? 2380;
  const client = { scheme: isClientTls ? "https" : "http", host: peer?.host, port: Math.max(1, peerPort - 1) };
  if (!completePair(flags, ["advertise-client-urls", "listen-client-urls"], client))
    return missing("advertise-client-urls");
  return undefined;
}
