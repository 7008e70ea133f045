import type { ServerResponse } from "node:http";

/**
 * Limits the memory of large responses that have not been read. If they need more, the oldest one is aborted. So clients
 * that read nothing cannot keep out members, which read at once. A single response can have any size.
 */
export class UnreadAnswers {
  readonly #bytesMax: number;
  readonly #unread: Map<ServerResponse, number> = new Map();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Call this before the response is written. Its connection must be open, because the response must get `close`. */
  add(response: ServerResponse, bytes: number): void {
    this.#unread.set(response, bytes);
    this.#bytes += bytes;
    response.once("close", () => this.#release(response));
    for (const oldest of this.#unread.keys()) {
      if (oldest === response || this.#bytes <= this.#bytesMax) return;
      this.#release(oldest);
      oldest.destroy();
    }
  }

  #release(response: ServerResponse): void {
    this.#bytes -= this.#unread.get(response) ?? 0;
    this.#unread.delete(response);
  }
}
