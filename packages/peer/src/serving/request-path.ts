/** The path of a request. */
export interface RequestPath {
  /** The decoded path. */
  readonly path: string;
  /** The same, but escaped slashes are `%2F`. They do not separate the parts of a route. */
  readonly route: string;
}

/**
 * Returns the path of a request: `/members` for `/members?x=1`, `/m%65mbers` and `http://host:1/members`. Does not
 * change the path otherwise.
 *
 * @param target from `node:http`, with one character for each byte.
 * @returns undefined for an invalid escape sequence.
 */
export function requestPath(target: string): RequestPath | undefined {
  const query = target.indexOf("?");
  const whole = query === -1 ? target : target.slice(0, query);
  const raw = whole.replace(/^[a-z][a-z0-9+.-]*:\/\/[^/]*/i, "");
  if (!raw.includes("%")) return { path: raw, route: raw };
  if (/%(?![0-9a-f]{2})/i.test(raw)) return undefined;
  return { path: decoded(raw), route: decoded(raw.replaceAll(/%2f/gi, "%252F")) };
}

function decoded(path: string): string {
  const bytes = path.replaceAll(/%(..)/g, (_escape, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(bytes, "latin1").toString("utf8");
}
