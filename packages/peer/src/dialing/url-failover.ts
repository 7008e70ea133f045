/**
 * Failover between the URLs of one peer, in rounds. A round uses each URL until it fails, in the advertised order. The
 * streams, posts and snapshots of a peer share the round, so that one failure moves all of them.
 */
export class UrlFailover {
  #advertised: readonly string[];
  /** The URLs that have failed in this round. At least one advertised URL is always left. */
  readonly #failed: Set<string> = new Set();

  constructor(advertised: readonly string[]) {
    this.#advertised = advertised;
  }

  /** The URL for the next connection. Undefined if the peer has none. */
  get current(): string | undefined {
    return this.#advertised.find((url) => !this.#failed.has(url));
  }

  get count(): number {
    return this.#advertised.length;
  }

  /** Peers repeat their URLs in each request, so only a different list starts a new round. */
  onAdvertised(urls: readonly string[]): void {
    if (urls.join() !== this.#advertised.join()) this.#failed.clear();
    this.#advertised = urls;
  }

  /** Several connections report the same outage. A late report must not take its URL out of the next round. */
  onFailed(url: string): void {
    if (url === this.current) this.#failed.add(url);
    if (this.current === undefined) this.#failed.clear();
  }
}
