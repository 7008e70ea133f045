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
  if (!URL.canParse(url)) return undefined;
  const parsed = new URL(url);
  if (parsed.protocol !== "http:" && parsed.protocol !== "https:") return undefined;
  const secure = parsed.protocol === "https:";
  const hostname = parsed.hostname.replace(/^\[(.*)\]$/, "$1");
  const port = parsed.port === "" ? (secure ? 443 : 80) : Number(parsed.port);
  return { secure, authority: parsed.host, hostname, port, socketPath: undefined };
}
