/**
 * Keeps foreign web pages from the client port. A browser sends a plain POST or a WebSocket of any page without a
 * preflight. So the headers of CORS hide only the response, and the member must refuse the request itself.
 */
import { isIP } from "node:net";
import { isPageOrigin } from "./credential-headers.ts";

export interface OriginRules {
  /** The values of `--cors`. */
  readonly cors: readonly string[];
  readonly advertisedUrls: readonly string[];
}

export interface OriginRequest {
  readonly origin: string;
  /** The header `Host`. */
  readonly host: string;
  readonly isTls: boolean;
}

/** `listed` in `--cors`, from a `program` that is no browser, or from a `foreign` page. */
export type OriginKind = "listed" | "program" | "foreign";

function webUrl(text: string): URL | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url !== undefined && /^(http|ws)s?:$/.test(url.protocol) ? url : undefined;
}

const addressOf = (url: URL | undefined): string | undefined =>
  url && `${url.hostname}:${url.port || (url.protocol.endsWith("s:") ? 443 : 80)}`;

/** DNS rebinding cannot lead such a host to this member. */
const isFixedHost = (name: string): boolean => name === "localhost" || isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0;

export function originKind({ cors, advertisedUrls }: OriginRules, { origin, host, isTls }: OriginRequest): OriginKind {
  if (cors.some((one) => one === "*" || one === origin || webUrl(one)?.origin === origin)) return "listed";
  if (!isPageOrigin(origin)) return "program";
  // Libraries for WebSockets name the address that they call, some without its scheme. A member serves no page there.
  const scheme = isTls ? "https://" : "http://";
  const url = origin === "null" ? undefined : webUrl(origin.includes("://") ? origin : scheme + origin);
  if (url === undefined) return "foreign";
  const called = isTls || isFixedHost(url.hostname) ? [scheme + host] : [];
  return [...advertisedUrls, ...called].some((own) => addressOf(webUrl(own)) === addressOf(url))
    ? "program"
    : "foreign";
}
