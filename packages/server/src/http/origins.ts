/**
 * Keeps foreign web pages from the client port. A browser sends a plain POST or a WebSocket of any page without a
 * preflight. So the headers of CORS hide only the response, and the member must refuse the request itself.
 */
import { isFixedHost } from "@quorate/platform";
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

/** Each browser sends these when it opens a WebSocket, and there a page can neither set nor remove a header. */
const browserHeaders: readonly string[] = ["accept-language", "pragma", "sec-websocket-extensions"];

/**
 * Tells whether a library opens a WebSocket. Some name the address that they call as the origin, such as Python's
 * websocket-client, and behind a service name or a proxy the member cannot know that address.
 */
export const isLibraryWebSocket = (call: { header(name: string): string | undefined }): boolean =>
  call.header("sec-websocket-key") !== undefined &&
  call.header("user-agent")?.startsWith("Mozilla/") !== true &&
  browserHeaders.every((name) => call.header(name) === undefined);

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
