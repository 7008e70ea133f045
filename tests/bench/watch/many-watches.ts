/** Many watches on a few connections. They only count events. */
import type { SecureContextOptions } from "node:tls";
import { encodeWatchRequest, newWatchCreateRequest, type WatchCreateRequest } from "@quorate/api";
import { waitFor } from "../../support/index.ts";
import { RawConnection, type RawStream } from "./raw-connection.ts";

/**
 * The number of create requests without a response on each stream. Go's client sends one at a time. This number fits
 * into the flow control window of 64 KiB of a connection.
 */
const createsInFlight = 10;
const waitMs = 180_000;

export class ManyWatches {
  readonly #connections: readonly RawConnection[];
  readonly #streams: readonly RawStream[];
  #watches = 0;

  /** The connections are spread over the endpoints. */
  constructor(
    endpoints: string | readonly string[],
    { connections, streams, tls }: { connections: number; streams: number; tls?: SecureContextOptions },
  ) {
    const urls = [endpoints].flat();
    this.#connections = Array.from(
      { length: connections },
      (_, i) => new RawConnection(urls[i % urls.length] as string, tls),
    );
    this.#streams = Array.from({ length: streams }, (_, i) =>
      (this.#connections[i % connections] as RawConnection).openWatchStream(),
    );
  }

  /** Creates `count` watches, distributed over the streams, and waits until the server has confirmed them. */
  async watch(count: number, requestOf: (i: number) => Partial<WatchCreateRequest>): Promise<void> {
    const first = this.#watches;
    this.#watches += count;
    await Promise.all(
      this.#streams.map(async (stream, s) => {
        const own: Uint8Array[] = [];
        for (let i = s; i < count; i += this.#streams.length) {
          const createRequest = { ...newWatchCreateRequest(), ...requestOf(first + i) };
          own.push(encodeWatchRequest({ createRequest }));
        }
        const before = stream.counter.created;
        for (let at = 0; at < own.length; at += createsInFlight) {
          stream.send(own.slice(at, at + createsInFlight));
          const expected = before + Math.min(own.length, at + createsInFlight);
          await this.#until("watches to be created", () => stream.counter.created >= expected);
        }
      }),
    );
  }

  get events(): number {
    return this.#streams.reduce((total, { counter }) => total + counter.events, 0);
  }

  /** Waits until exactly `count` events have arrived since the start. @throws Error if there are more. */
  async received(count: number): Promise<void> {
    await this.#until(`${count} events`, () => this.events >= count);
    if (this.events > count) throw new Error(`${this.events} events arrived instead of ${count}`);
  }

  async #until(what: string, isInstalled: () => boolean): Promise<void> {
    const failure = await waitFor(
      what,
      () => this.#connections.find((one) => one.failure !== undefined)?.failure ?? (isInstalled() ? "" : undefined),
      { timeoutMs: waitMs, intervalMs: 1 },
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}; ${this.events} events arrived`, { cause: error });
    });
    if (failure !== "") throw new Error(`watches ended: ${failure}`);
    if (this.#streams.some(({ counter }) => counter.canceled > 0)) throw new Error("the server canceled a watch");
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}
