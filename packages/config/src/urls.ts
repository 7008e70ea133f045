/** URLs of listeners and members, with etcd's rules. */
import { cleanSetting, isIpAddress, quoteSetting, settingItems } from "@quorate/base";
import { ValueError } from "./go-values.ts";

/** An address to listen on or to advertise. */
export interface MemberUrl {
  readonly scheme: "http" | "https" | "unix" | "unixs";
  /** Without the brackets of an IPv6 address. For unix schemes, everything after the scheme. */
  readonly host: string;
  /** 0 to 65535; 0 for unix schemes. */
  readonly port: number;
  /** The normalized URL, used to compare, hash and print it. */
  readonly text: string;
}

/** The two forms that a member accepts. Node's `URL` does not fit: it drops default ports, and rewrites hosts. */
const socketUrl = /^(?<scheme>unixs?):(?:\/\/)?(?<host>.*)$/is;
const networkUrl =
  /^(?<scheme>https?):\/\/(?:[^/?#]*@)?(?:\[(?<ipv6>[^/?#@]*)\]|(?<host>[^/?#@:[]*)):(?<port>\d+)(?:(?<path>\/)|[?#]|$)/i;

/**
 * Typing errors that have their own explanation, in which `$1` is the wrong part. Most texts are those that etcd prints,
 * because operators search for them.
 */
const typos: readonly (readonly [symptom: RegExp, explanation: string])[] = [
  // http://a:1 http://b:1
  [/^https?:.*[\s;]/is, "a URL cannot contain white space, a semicolon or a comment; separate URLs with commas"],
  [/[^ -~\u0080-\uffff]/, "net/url: invalid control character in URL"],
  // 10.0.0.1:2379
  [/^(?![a-z][a-z\d+.-]*:)[^/:]+:/i, "first path segment in URL cannot contain colon"],
  // :2379
  [/^:/, "missing protocol scheme"],
  // http://[::1:2379
  [atHost(/\[[^\]/?#@]*/), "missing ']' in host"],
  // http://[::1]2379
  [atHost(/\[[^/?#@]*\](?!:\d*(?:[/?#]|$))([^\]/?#@]+)/), "invalid port $1 after host"],
  // http://a:port
  [atHost(/(?!\[)[^/?#@]*(:\d*[^\d:/?#@][^:/?#@]*)/), "invalid port $1 after host"],
];

/** Returns a pattern for the URLs whose host and port together match `address`. A unix socket has neither. */
function atHost(address: RegExp): RegExp {
  return new RegExp(`^(?!unixs?:)(?:[^/:]*:)?//(?:[^/?#]*@)?${address.source}(?:[/?#]|$)`, "i");
}

function refuseTypos(text: string): void {
  for (const [symptom, explanation] of typos) {
    const found = symptom.exec(text);
    if (found === null) continue;
    throw new ValueError(
      `parse ${quoteSetting(text)}: ${explanation.replace("$1", () => quoteSetting(found[1] ?? ""))}`,
    );
  }
}

/**
 * Parses a URL: http or https with host, port and no path, or unix and unixs with any path.
 *
 * @throws ValueError with etcd's text. Unlike etcd, this refuses an empty port or one above 65535 here, and not when
 * the listener starts.
 */
function parseMemberUrl(input: string): MemberUrl {
  const text = cleanSetting(input);
  refuseTypos(text);
  const {
    scheme,
    ipv6,
    host = ipv6 ?? "",
    port = 0,
    path,
  } = (socketUrl.exec(text) ?? networkUrl.exec(text))?.groups ?? {};
  if (scheme === undefined || Number(port) > 65_535) {
    const rule = /^https?:/i.test(text)
      ? 'address does not have the form "host:port"'
      : "scheme must be http, https, unix, or unixs";
    throw new ValueError(`URL ${rule}: ${text}`);
  }
  if (path !== undefined) throw new ValueError(`URL must not contain a path: ${text}`);
  const normal = scheme.toLowerCase() as MemberUrl["scheme"];
  return { scheme: normal, host, port: Number(port), text: normal + text.slice(normal.length) };
}

/** Parses a list of URLs. The result is sorted as in etcd and has no duplicates. */
export function parseMemberUrls(texts: readonly string[]): MemberUrl[] {
  const urls = new Map<string, MemberUrl>();
  for (const text of texts) {
    const url = parseMemberUrl(text);
    urls.set(url.text, url);
  }
  return [...urls.values()].sort(byText);
}

function byText(a: MemberUrl, b: MemberUrl): number {
  return a.text < b.text ? -1 : a.text > b.text ? 1 : 0;
}

/**
 * Returns why the server cannot listen on `url`, or undefined if it can. Only IP addresses and `localhost` are allowed.
 */
export function bindProblem(url: MemberUrl): string | undefined {
  if (url.scheme === "unix" || url.scheme === "unixs" || url.host === "localhost" || isIpAddress(url.host)) {
    return undefined;
  }
  return `expected IP in URL for binding (${url.text})`;
}

/**
 * Parses `n1=url,n1=url2,n2=url`. A repeated name means that the member has several URLs.
 *
 * @returns names in the order of the text, each with its sorted URLs.
 * @throws ValueError with etcd's text for an invalid URL.
 */
export function parseInitialCluster(text: string): Map<string, MemberUrl[]> {
  const texts = new Map<string, string[]>();
  for (const pair of settingItems(text)) {
    const equals = pair.indexOf("=");
    const name = cleanSetting(equals < 0 ? pair : pair.slice(0, equals));
    texts.getOrInsert(name, []).push(equals < 0 ? "" : pair.slice(equals + 1));
  }
  const cluster = new Map<string, MemberUrl[]>();
  for (const [name, urls] of texts) cluster.set(name, urls.map(parseMemberUrl).sort(byText));
  return cluster;
}
