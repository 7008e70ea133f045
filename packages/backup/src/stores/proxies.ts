/** The usual variables for proxies, with the meaning that curl gives them. */
import { BlockList, isIP } from "node:net";
import { BackupError } from "../errors.ts";

/** The URL of a proxy is empty if there is none. */
export interface Proxies {
  readonly http: string;
  readonly https: string;
  readonly exceptions: readonly string[];
}

/** @param first returns the first of these variables that has a value. */
export function readProxies(first: (...names: string[]) => string): Proxies {
  const read = (name: string): string => first(name.toLowerCase(), name);
  const exceptions = read("NO_PROXY")
    .toLowerCase()
    .split(/[\s,]+/);
  return { http: read("HTTP_PROXY"), https: read("HTTPS_PROXY"), exceptions: exceptions.filter(Boolean) };
}

const bare = (host: string): string => host.replace(/^\[(.*)\]/, "$1");

function isExcepted(exception: string, host: string, port: number): boolean {
  const [, network = "", bits] = /^(.+)\/(\d+)$/.exec(exception) ?? [];
  if (isIP(network) !== 0 && isIP(network) === isIP(host)) {
    const list = new BlockList();
    const family = isIP(host) === 4 ? "ipv4" : "ipv6";
    list.addSubnet(network, Math.min(Number(bits), family === "ipv4" ? 32 : 128), family);
    return list.check(host, family);
  }
  const domain = bare(exception).replace(/^\*?\./, "");
  return exception === "*" || [`.${host}`, `.${host}:${port}`].some((name) => name.endsWith(`.${domain}`));
}

/** @throws BackupError. It does not repeat the URL, which may contain a password. */
export function proxyFor(proxies: Proxies, scheme: "http" | "https", host: string, port: number): URL | undefined {
  const typed = proxies[scheme];
  if (typed === "" || proxies.exceptions.some((one) => isExcepted(one, bare(host), port))) return undefined;
  const url = typed.includes("://") ? typed : `http://${typed}`;
  if (/^https?:/i.test(url) && URL.canParse(url)) return new URL(url);
  throw new BackupError(
    `${scheme.toUpperCase()}_PROXY is not the URL of an HTTP proxy`,
    "Write it like http://proxy.example.com:3128.",
  );
}
