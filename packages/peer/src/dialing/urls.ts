// `UrlPicker` is derived from etcd. Copyright The etcd Authors, Apache License 2.0. See NOTICE.
/** The URLs of one peer. All its connections use the same URL until it fails. */
export class UrlPicker {
  #urls: readonly string[];
  #picked = 0;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /** Replaces all URLs, and starts with the first one. Does nothing if they are the same. */
  update(urls: readonly string[]): void {
    if (urls.join() === this.#urls.join()) return;
    this.#urls = urls;
    this.#picked = 0;
  }

  /** Returns the current URL. Undefined if the peer has none. */
  pick(): string | undefined {
    return this.#urls[this.#picked];
  }

  get count(): number {
    return this.#urls.length;
  }

  /** Goes to the next URL, unless `failed` is no longer the current one. */
  unreachable(failed: string): void {
    if (this.#urls.length === 0) return;
    if (this.#urls[this.#picked] === failed) this.#picked = (this.#picked + 1) % this.#urls.length;
  }
}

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
