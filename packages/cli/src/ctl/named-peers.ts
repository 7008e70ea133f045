/** Asks the machines of `--peers` or `QUORATE_PEERS` for their members. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { text as readText } from "node:stream/consumers";
import type { SecureContext } from "node:tls";
import { isLoopbackUrl } from "@quorate/base";
import { hostLookups } from "@quorate/platform/names";
import { isOnThisMachine, parseSeedPeers, resolveSeedPeers, type SeedPeerAddress } from "@quorate/daemon/seed-peers";
import type { PeerMemberList } from "./local-decision.ts";

export interface NamedPeers {
  readonly urls: readonly string[];
  /** Returns the answers when `isEnough` holds for them, or when no further one can come in time. */
  ask(isEnough: (answers: readonly PeerMemberList[]) => boolean): Promise<PeerMemberList[]>;
}

/** Node's `URL` would refuse a name that ends in a number. */
const addressOf = (url: string): SeedPeerAddress => parseSeedPeers(url, url.startsWith("https:"))[0] as SeedPeerAddress;

async function membersAt(
  url: string,
  secureContext: SecureContext | undefined,
  signal: AbortSignal,
): Promise<PeerMemberList> {
  const { scheme, host, port } = addressOf(url);
  const { get } = scheme === "https" ? await import("node:https") : await import("node:http");
  // Skip the check of the host name: members with the same cluster key trust each other at any address.
  const options = {
    host,
    port,
    path: "/members",
    signal,
    agent: false,
    lookup: hostLookups.forSocket().lookup,
    ...(secureContext && { secureContext, checkServerIdentity: () => undefined }),
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(options, resolve).on("error", reject);
  });
  const listed = JSON.parse(await readText(response)) as { peerURLs?: string[]; clientURLs?: string[] }[];
  return {
    clusterId: String(response.headers["x-etcd-cluster-id"]),
    members: listed.map((one) => ({ peerUrls: [...(one.peerURLs ?? [])], clientUrls: [...(one.clientURLs ?? [])] })),
  };
}

async function peerContextOf(file: string): Promise<SecureContext> {
  const { materialFor, readClusterKey } = await import("@quorate/platform/cluster-key");
  const versions = { minVersion: "TLSv1.2", maxVersion: undefined, ciphers: undefined } as const;
  return (await materialFor(readClusterKey(file), "members", { file, name: "operator", hosts: [], versions }))
    .clientContext;
}

/** Tells whether the certificate at a URL lacks the address at which it answers, so that only its name can be called. */
async function needsName(url: string, timeoutMs: number): Promise<boolean> {
  const { connect, checkServerIdentity } = await import("node:tls");
  const { host, port } = addressOf(url);
  const { lookup } = hostLookups.forSocket();
  // Nothing is sent, and the client checks the certificate when it connects.
  const socket = connect({ host, servername: host, port, lookup, rejectUnauthorized: false });
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(timeoutMs) });
    return checkServerIdentity(socket.remoteAddress ?? "", socket.getPeerCertificate()) !== undefined;
  } finally {
    socket.destroy();
  }
}

/** @param keyPath empty without a cluster key. @throws if the list or the key is invalid. */
export async function namedPeers(
  list: string,
  isTls: boolean,
  keyPath: string,
  timeoutMs: number,
): Promise<NamedPeers> {
  const seedPeers = parseSeedPeers(list, isTls);
  const context = keyPath === "" ? undefined : await peerContextOf(keyPath);
  // The credentials of a client do not open the peer port.
  const canAsk = !isTls || context !== undefined;
  const isOneMachine = async (url: string): Promise<boolean> => {
    // The only name in a list usually stands for all members, and they would log each of these connections.
    if (!canAsk) return seedPeers.length > 1 && (await needsName(url, timeoutMs));
    const { members } = await membersAt(url, context, AbortSignal.timeout(timeoutMs));
    return members.some(({ peerUrls }) => peerUrls.includes(url));
  };
  const urls = await resolveSeedPeers(seedPeers, (url) => isOneMachine(url).catch(() => false), timeoutMs);
  const asked = canAsk ? urls : [];
  const ask: NamedPeers["ask"] = (isEnough) =>
    new Promise((resolve, reject) => {
      const answers: PeerMemberList[] = [];
      const questions = asked.map(async (url) => {
        answers.push(await membersAt(url, context, AbortSignal.timeout(timeoutMs)));
        if (isEnough(answers)) resolve([...answers]);
      });
      Promise.allSettled(questions).then(() => resolve(answers), reject);
    });
  return { urls, ask };
}

/** Returns the default client URL of `quorate start`, whose port is the peer port minus one. */
export const defaultClientUrl = (peerUrl: string): string =>
  peerUrl.replace(/\d+$/, (port) => String(Number(port) - 1));

/** @param withLocal adds the members on this machine, so that a health check fails while one of them is down. */
export async function clientUrlsOf(peers: NamedPeers, withLocal: boolean): Promise<string[]> {
  const members = (await peers.ask(() => true))[0]?.members ?? [];
  const local = withLocal ? members.filter(({ peerUrls }) => peerUrls.some(isOnThisMachine)) : [];
  const listed = peers.urls.map((url) => {
    const advertised = members.find(({ peerUrls }) => peerUrls.includes(url))?.clientUrls ?? [];
    // The loopback URL of another machine would lead to a process on this machine.
    const isHere = isLoopbackUrl(url) || isOnThisMachine(url);
    return advertised.find((one) => isHere || !isLoopbackUrl(one)) ?? defaultClientUrl(url);
  });
  return [...new Set([...listed, ...local.flatMap(({ clientUrls }) => clientUrls[0] ?? [])])];
}
