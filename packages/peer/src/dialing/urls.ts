/** The parts of a URL that `node:http` needs. */
export interface UrlTarget {
  readonly secure: boolean;
  /** As in the URL, for the `Host` header. */
  readonly authority: string;
  /** Without brackets. Empty for a unix socket. */
  readonly hostname: string;
  readonly port: number;
  readonly socketPath: string | undefined;
}

const unixScheme = /^(unixs?):\/\/([^?#]+)$/;

/**
 * Parses a peer or client URL with the scheme `http`, `https`, `unix` or `unixs`.
 *
 * @returns undefined for other URLs.
 */
export function parseTarget(url: string): UrlTarget | undefined {
  const unix = unixScheme.exec(url);
  if (unix !== null) {
    const socketPath = unix[2] as string;
    return { secure: unix[1] === "unixs", authority: "localhost", hostname: "", port: 0, socketPath };
  }
  const [, scheme, rest = ""] = /^\s*(https?):(.*)$/is.exec(url) ?? [];
  // With these two schemes, `URL` takes a name that ends in a number, such as `etcd.1`, for an invalid IPv4 address.
  const parsed = scheme === undefined ? null : (URL.parse(url) ?? URL.parse(`other:${rest.toLowerCase()}`));
  if (parsed === null || parsed.hostname === "") return undefined;
  const secure = scheme?.toLowerCase() === "https";
  const hostname = parsed.hostname.replace(/^\[(.*)\]$/, "$1");
  const port = parsed.port === "" ? (secure ? 443 : 80) : Number(parsed.port);
  return { secure, authority: parsed.host, hostname, port, socketPath: undefined };
}
