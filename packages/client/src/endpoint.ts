/** The client address of a member. */
export interface Endpoint {
  /** The text as the user wrote it, for messages. */
  readonly text: string;
  readonly tls: boolean;
  /** The path of a unix socket. Its port is 0. */
  readonly host: string;
  readonly port: number;
  readonly unix: boolean;
}

/** The endpoint is invalid. */
export class EndpointError extends Error {
  override readonly name = "EndpointError";
}

const defaultPort = 2379;

function invalid(text: string): EndpointError {
  const shown = text.replace(/^(\s*\w+:\/\/)?.*@/s, "$1***@");
  const advice = shown === text ? "" : ", and give the user separately";
  return new EndpointError(
    `invalid endpoint ${JSON.stringify(shown)}; use host:port or a URL such as https://host:port${advice}`,
  );
}

/**
 * Parses `host:port`, `http://host:port`, `https://host:port`, `unix:path` or `unixs:path`.
 *
 * @param tlsByDefault use TLS for an endpoint without a scheme.
 */
export function parseEndpoint(text: string, tlsByDefault = false): Endpoint {
  const given = text.trim();
  const unix = /^(unixs?):(?:\/\/)?(.+)$/.exec(given);
  if (unix !== null) return { text: given, tls: unix[1] === "unixs", host: unix[2] as string, port: 0, unix: true };
  const match = /^(?:(https?):\/\/)?([^/?#\s]*)\/?$/i.exec(given);
  if (match === null || match[2] === "") throw invalid(text);
  const scheme = match[1]?.toLowerCase();
  const authority = match[2] as string;
  const parts = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d{1,5}))?$/.exec(authority);
  const port = parts?.[3] === undefined ? defaultPort : Number(parts[3]);
  const host = parts?.[1] ?? parts?.[2] ?? "";
  if (parts === null || host === "" || port > 65535) throw invalid(text);
  return { text: given, tls: scheme === undefined ? tlsByDefault : scheme === "https", host, port, unix: false };
}

/** Leaves out the texts that are no endpoints. @internal */
export const validEndpoints = (texts: readonly string[]): Endpoint[] =>
  texts.flatMap((text) => {
    try {
      return parseEndpoint(text);
    } catch (error) {
      if (!(error instanceof EndpointError)) throw error;
      return [];
    }
  });

/** Parses the URLs that members advertise, without socket files, which are on another machine. @internal */
export const parseAdvertised = (urls: readonly string[]): Endpoint[] =>
  validEndpoints([...new Set(urls)]).filter(({ unix }) => !unix);
