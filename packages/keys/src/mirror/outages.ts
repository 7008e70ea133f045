/** How a mirror waits for a cluster. */
import { type KeyValue, KvError } from "@quorate/api";
import { errorText } from "@quorate/base";
import { type Client, ClientError, isTemporary, Status } from "@quorate/client";
import { keyAfter, readKeys, type RequestRange } from "../ranges.ts";

const pauseMs = 500;

/** A call without a deadline, for a response of any size on any link. Pings still notice a dead connection. */
export const withoutTimeout: { readonly timeoutMs: number } = { timeoutMs: Infinity };

export function isTooLarge(error: unknown): boolean {
  if (error instanceof KvError) return error.code === "requestTooLarge" || error.code === "tooManyOps";
  // gRPC has no code of its own for this.
  return (
    error instanceof ClientError && error.status === Status.resourceExhausted && /larger than max/.test(error.message)
  );
}

/** A full or overloaded cluster counts too: it takes writes again later. */
const isOutage = (error: unknown): error is KvError | ClientError =>
  isTemporary(error) ||
  ((error instanceof KvError || error instanceof ClientError) &&
    error.status === Status.resourceExhausted &&
    !isTooLarge(error));

/** Reports the start and the end of each outage of one cluster. */
export class Outages {
  readonly #client: Client;
  readonly #name: string;
  readonly #report: (text: string) => void;
  #isDown = false;

  constructor(client: Client, name: string, report: (text: string) => void) {
    this.#client = client;
    this.#name = name;
    this.#report = report;
  }

  onFailure(error: unknown): void {
    if (!this.#isDown) this.#report(`Warning: waiting for the ${this.#name}: ${errorText(error)}`);
    this.#isDown = true;
  }

  onAnswer(): void {
    if (this.#isDown) this.#report(`The ${this.#name} answers again.`);
    this.#isDown = false;
  }

  /** Pauses before the next attempt. @throws the error if waiting cannot help. */
  async pauseAfter(error: unknown): Promise<void> {
    if (!isOutage(error)) throw error;
    this.onFailure(error);
    await new Promise<void>((resolve) => void this.#client.time.after(pauseMs, resolve));
  }

  /** Repeats a read until it is answered. */
  async read<Result>(call: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        const result = await call();
        this.onAnswer();
        return result;
      } catch (error) {
        await this.pauseAfter(error);
      }
    }
  }

  /** Like `readKeys`. After an outage, it continues at the next key. */
  async *keys(range: Required<RequestRange>, revision: number): AsyncGenerator<KeyValue, void> {
    for (let last: Uint8Array | undefined; ;) {
      try {
        const rest = { ...range, key: last === undefined ? range.key : keyAfter(last) };
        for await (const kv of readKeys(this.#client, rest, revision, withoutTimeout)) {
          this.onAnswer();
          last = kv.key;
          yield kv;
        }
        return;
      } catch (error) {
        await this.pauseAfter(error);
      }
    }
  }
}
