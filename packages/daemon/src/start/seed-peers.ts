/** `--peers`: hosts, `host:port` or peer URLs. One name may stand for many machines. */
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { settingItems } from "@quorate/base";
import { hostLookups, hostName, localAddresses } from "@quorate/platform";
import { ValueError } from "@quorate/config";
import { urlText } from "@quorate/server";
import { isLoopback, isSameHost } from "./own-address.ts";

export interface SeedPeerAddress {
  readonly scheme: "http" | "https";
  readonly host: string;
  readonly port: number;
}

const clientPort = 2379;
const peerPort = 2380;
const pattern = /^(?:(?<scheme>https?):\/\/)?(?:\[(?<v6>[\da-f:.]+)\]|(?<name>\w[\w.-]*))(?::(?<port>\d{1,5}))?\/?$/;

/** Asks no resolver, so it does not know other names of this machine. */
export function isOnThisMachine(peerUrl: string): boolean {
  const { v6, name: host = v6 } = pattern.exec(peerUrl)?.groups ?? {};
  return host !== undefined && (localAddresses().includes(host) || isSameHost(hostName(), host));
}

function parseSeedPeer(text: string, isTls: boolean): SeedPeerAddress {
  const wanted = isTls ? "https" : "http";
  const refuse = (why: string): never => {
    throw new ValueError(`--peers has ${JSON.stringify(text)}, ${why}`);
  };
  if (text.includes("=")) refuse("but takes no names; write only the hosts or the peer URLs");
  const groups = pattern.exec(isIP(text) === 6 ? `[${text.toLowerCase()}]` : text.toLowerCase())?.groups;
  const host = groups?.["v6"] ?? groups?.["name"];
  const port = Number(groups?.["port"] ?? peerPort);
  if (host === undefined || port < 1 || port > 65_535) return refuse("which is no host, host:port or peer URL");
  if (port === clientPort)
    refuse(`but ${clientPort} is the port for clients; write the peer port, by default ${peerPort}`);
  if ((groups?.["scheme"] ?? wanted) !== wanted)
    refuse(isTls ? "but the members use TLS; write https://" : "but the members use no TLS; write http://");
  return { scheme: wanted, host, port };
}

/** Commas and spaces separate the seed peers. @throws ValueError */
export function parseSeedPeers(text: string, isTls: boolean): SeedPeerAddress[] {
  const items = settingItems(text).flatMap((item) => item.split(/\s+/));
  if (items.length === 0) throw new ValueError("--peers is missing; list the hosts of the members, such as a,b,c");
  return items.map((item) => parseSeedPeer(item, isTls));
}

/** Makes one list of all `--peers`, also of those that the shell has split at their spaces. */
export function withWholePeers(args: readonly string[]): string[] {
  const others: string[] = [];
  const items: string[] = [];
  let first: number | undefined;
  let isInList = false;
  for (const [at, arg] of args.entries()) {
    const flag = /^--?peers(?:=(.*))?$/s.exec(arg);
    // The parser reports a flag without a value.
    if (arg.startsWith("-"))
      isInList = flag !== null && (flag[1] !== undefined || args[at + 1]?.startsWith("-") === false);
    const item = flag === null ? arg : flag[1];
    if (isInList) first ??= at;
    if (!isInList) others.push(arg);
    else if (item !== undefined) items.push(item);
  }
  return first === undefined ? others : others.toSpliced(first, 0, "--peers", items.join());
}

/** DNS may drop the queries for dead machines, which must not delay the others. */
const lookupMs = 1000;

/** Returns the addresses of a host in one family, because a machine with both may listen in only one. Never rejects. */
export async function addressesOf(host: string, timeoutMs: number = lookupMs): Promise<string[]> {
  const all = await Promise.race([hostLookups.addressesOf(host).catch(() => []), sleep(timeoutMs, [], { ref: false })]);
  const family = all.some((one) => one.family === 4) ? 4 : 6;
  return [...new Set(all.flatMap((one) => (one.family === family ? one.address : [])))].sort();
}

/** Like `addressesOf`, but without the further address 127.0.1.1 that Debian gives the name of its own machine. */
export async function outerAddressesOf(host: string, timeoutMs?: number): Promise<string[]> {
  const all = await addressesOf(host, timeoutMs);
  return all.every(isLoopback) ? all : all.filter((one) => !isLoopback(one));
}

/** Tells whether the host of `url` is one machine. `addressUrls` are that URL with each of its addresses. Never rejects. */
export type IsOneMachine = (url: string, addressUrls: readonly string[]) => Promise<boolean>;

/** Returns one peer URL for each machine. The name of a single machine stays, because its certificate may have only that. */
export async function resolveSeedPeers(
  seedPeers: readonly SeedPeerAddress[],
  isOneMachine: IsOneMachine,
  timeoutMs?: number,
): Promise<string[]> {
  const lists = seedPeers.map(async ({ scheme, host, port }) => {
    const url = urlText(scheme, host, port);
    const addressUrls = (await outerAddressesOf(host, timeoutMs)).map((one) => urlText(scheme, one, port));
    return addressUrls.length <= 1 || (await isOneMachine(url, addressUrls)) ? [url] : addressUrls;
  });
  return [...new Set((await Promise.all(lists)).flat())];
}
