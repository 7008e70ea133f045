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

function parseFailure(text: string, why: string): ValueError {
  return new ValueError(`parse ${quoteSetting(text)}: ${why}`);
}

function hasControl(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x20 || unit === 0x7f) return true;
  }
  return false;
}

/** Splits off the scheme. Throws if the scheme is missing or invalid. */
function splitScheme(text: string): readonly [scheme: string, rest: string] {
  const match = /^([a-zA-Z][a-zA-Z0-9+.-]*):(.*)$/s.exec(text);
  if (match !== null) return [(match[1] as string).toLowerCase(), match[2] as string];
  if (text.startsWith(":")) throw parseFailure(text, "missing protocol scheme");
  const slash = text.indexOf("/");
  const segment = slash < 0 ? text : text.slice(0, slash);
  if (segment.includes(":")) throw parseFailure(text, "first path segment in URL cannot contain colon");
  return ["", text];
}

/** Splits an authority into host and port. `port` is undefined if it is missing. */
function splitAuthority(text: string, authority: string): readonly [host: string, port: string | undefined] {
  if (authority.startsWith("[")) {
    const close = authority.lastIndexOf("]");
    if (close < 0) throw parseFailure(text, "missing ']' in host");
    const after = authority.slice(close + 1);
    if (after !== "" && !/^:\d*$/.test(after))
      throw parseFailure(text, `invalid port ${quoteSetting(after)} after host`);
    return [authority.slice(1, close), after === "" ? undefined : after.slice(1)];
  }
  const colon = authority.lastIndexOf(":");
  if (colon < 0) return [authority, undefined];
  const after = authority.slice(colon);
  if (!/^:\d*$/.test(after)) throw parseFailure(text, `invalid port ${quoteSetting(after)} after host`);
  return [authority.slice(0, colon), after.slice(1)];
}

/**
 * Parses a URL: http or https with host, port and no path, or unix and unixs with any path.
 *
 * @throws ValueError with etcd's text. Unlike etcd, this refuses an empty port or one above 65535 here, and not when
 * the listener starts.
 */
function parseMemberUrl(input: string): MemberUrl {
  const text = cleanSetting(input);
  if (/^https?:/i.test(text) && /[\s;]/.test(text)) {
    throw parseFailure(text, "a URL cannot contain white space, a semicolon or a comment; separate URLs with commas");
  }
  if (hasControl(text)) throw parseFailure(text, "net/url: invalid control character in URL");
  const [scheme, rest] = splitScheme(text);
  if (scheme === "unix" || scheme === "unixs") {
    return { scheme, host: rest.replace(/^\/\//, ""), port: 0, text: `${scheme}:${rest}` };
  }
  const authorityEnd = rest.startsWith("//") ? rest.slice(2).search(/[/?#]/) : 0;
  const authority = rest.startsWith("//") ? (authorityEnd < 0 ? rest.slice(2) : rest.slice(2, 2 + authorityEnd)) : "";
  const [host, port] = splitAuthority(text, authority.slice(authority.lastIndexOf("@") + 1));
  if (scheme !== "http" && scheme !== "https") {
    throw new ValueError(`URL scheme must be http, https, unix, or unixs: ${text}`);
  }
  if (port === undefined || port === "" || Number(port) > 65535 || (host.includes(":") && !authority.includes("["))) {
    throw new ValueError(`URL address does not have the form "host:port": ${text}`);
  }
  const after = authorityEnd < 0 ? "" : rest.slice(2 + authorityEnd);
  if (after.startsWith("/")) throw new ValueError(`URL must not contain a path: ${text}`);
  return { scheme, host, port: Number(port), text: `${scheme}:${rest}` };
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
    const urls = texts.get(name) ?? [];
    urls.push(equals < 0 ? "" : pair.slice(equals + 1));
    texts.set(name, urls);
  }
  const cluster = new Map<string, MemberUrl[]>();
  for (const [name, urls] of texts) cluster.set(name, urls.map(parseMemberUrl).sort(byText));
  return cluster;
}
