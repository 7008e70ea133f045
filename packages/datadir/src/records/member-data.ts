/** Which URLs and names a member can have. All other members must be able to read them, even if they run etcd. */
import { isIpAddress, utf8Encode } from "@quorate/base";
import { goString, type MemberRecord } from "@quorate/state";

/** The most peer URLs of one member. The limit bounds the work of comparing each new URL with those of all members. */
const peerUrlsMax = 100;

/**
 * Maximum size in JSON of the peer URLs, and of the name together with the client URLs. The v2 store of a snapshot
 * encodes this JSON again, which can double its size. The result must stay below the limit in `message-checks.ts`.
 */
const jsonBytesMax = 16 * 1024;

function isTooLong(texts: readonly string[]): boolean {
  let bytes = 0;
  for (const text of texts) {
    // The first comparison avoids the work of encoding a megabyte.
    if (text.length > jsonBytesMax) return true;
    bytes += utf8Encode(goString(text)).length;
    if (bytes > jsonBytesMax) return true;
  }
  return false;
}

export const arePeerUrlsTooLong = (urls: readonly string[]): boolean => urls.length > peerUrlsMax || isTooLong(urls);

export const areAttributesTooLong = ({ name, clientUrls }: Pick<MemberRecord, "name" | "clientUrls">): boolean =>
  isTooLong([name, ...clientUrls]);

// The parts of a URL. These rules are stricter than those of Go's `url.Parse`.
const user = String.raw`(?:[\w.~!$&'()*+,;=:@-]|%[\da-fA-F]{2})*@`;
const hostName = String.raw`(?:[\w.~!$&'()*+,;=<>"\u0080-\uffff-]|%25|%[89a-fA-F][\da-fA-F])*`;
const ipv6 = String.raw`\[(?<ipv6>[\da-fA-F.]*:[\da-fA-F:.]*)(?:%25[\w.~-]+)?\]`;
const path = String.raw`/(?:[^\0-\x20\x7f%?#]|%[\da-fA-F]{2})*`;
const httpUrl = new RegExp(String.raw`^https?://(?:${user})?(?:${ipv6}|${hostName}):\d*$`);
const unixUrl = new RegExp(String.raw`^unixs?://(?!$)(?:${user})?(?:${ipv6}|${hostName})(?::\d*)?(?:${path})?$`);

/** Tells whether etcd can parse a peer URL. An invalid URL in the log crashes etcd, and again at each later start. */
export function isPeerUrl(url: string): boolean {
  const match = httpUrl.exec(url) ?? unixUrl.exec(url);
  const address = match?.groups?.["ipv6"];
  return match !== null && (address === undefined || isIpAddress(address));
}

/** Like `isPeerUrl`, for etcd 3.4, which crashes unless a unix socket has the form `host:port` too. */
export const isPeerUrlOfEtcd34 = (url: string): boolean => isPeerUrl(url.replace(/^unix/, "http"));

/** Tells whether members can connect to a URL that etcd can parse. */
function isUsable(url: string): boolean {
  if (url.startsWith("unix")) return !/\s/.test(url);
  const port = /^https?:\/\/(?:\[[^\]%]+\]|[^\s:@[\]]+):(\d{1,5})$/.exec(url)?.[1];
  return port !== undefined && Number(port) <= 65_535;
}

/**
 * Checks the peer URLs that a client gives for an addition or update. Spaces around a URL are ignored.
 *
 * @returns the sorted URLs, or undefined if one is invalid.
 */
export function checkedPeerUrls(given: readonly string[]): string[] | undefined {
  if (given.length === 0 || arePeerUrlsTooLong(given)) return undefined;
  const urls = given.map((url) => url.trim());
  return urls.every((url) => isPeerUrl(url) && isUsable(url)) ? urls.sort() : undefined;
}
