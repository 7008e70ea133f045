/**
 * Keeps web pages from the peer port, where a request can read the whole log, and change it.
 *
 * A browser marks each POST with `Origin`. It lets a page read the response to a GET only from its own origin, and sends no
 * such header there. A page reaches that with DNS rebinding: its own host name later resolves to the member.
 */
import type { IncomingHttpHeaders } from "node:http";
import { isFixedHost } from "@quorate/platform";

export function mayBeFromPage(headers: IncomingHttpHeaders): boolean {
  if (headers.origin !== undefined) return true;
  // A page can change its language, but cannot omit it. Node's `fetch` sends one too, together with a mode. A browser sends
  // a mode only together with a site, and a page can set neither.
  const isNode = headers["sec-fetch-mode"] !== undefined && headers["sec-fetch-site"] === undefined;
  const isBrowser = headers["accept-language"] !== undefined && !isNode;
  return isBrowser && !isFixedHost((headers.host ?? "").replace(/:\d*$/, ""));
}
