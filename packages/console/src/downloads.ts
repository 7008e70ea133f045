/** A browser does not tell a page why a download has failed. So the page names each download, and asks for its end. */

const downloadsMax = 20;

export class Downloads {
  /** The message of each ended download. It is empty unless the download has failed. */
  readonly #ended: Map<string, string> = new Map();

  end(id: string, failure: string): void {
    const [oldest = ""] = this.#ended.keys();
    if (this.#ended.set(id, failure).size > downloadsMax) this.#ended.delete(oldest);
  }

  /** Null until the download has ended. */
  outcomeOf(id: string): { readonly failure: string } | null {
    const failure = this.#ended.get(id);
    return failure === undefined ? null : { failure };
  }
}
