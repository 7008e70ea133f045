/** An answer from the memory of the proxy passes no check of the cluster. So its reader is checked once a second. */
import type { Fields } from "@quorate/client";
import type { ProxyContext } from "./context.ts";
import type { EncodedRange } from "./key-range.ts";
import { denialOf } from "./permissions.ts";

const validMs = 1000;
/** While no call has shown that the cluster has users, the memory answers after this time without the check. */
const openTimeoutMs = 500;
const permitsMax = 4096;

/** `true` if the reader is known to be permitted. Otherwise the check, which rejects unless it is. */
type Permit = true | Promise<void>;

export class Permits {
  readonly #context: ProxyContext;
  #permits: Map<string, Permit> = new Map();
  #sinceMs = 0;
  #hasUsers = false;

  constructor(context: ProxyContext) {
    this.#context = context;
  }

  /** Call this after a change of users or roles. */
  clear(): void {
    this.#permits = new Map();
    this.#sinceMs = this.#context.clock.nowMs();
  }

  #current(): Map<string, Permit> {
    if (this.#context.clock.nowMs() - this.#sinceMs >= validMs || this.#permits.size >= permitsMax) this.clear();
    return this.#permits;
  }

  /** Call this before a read goes to the cluster, and the returned function if it has succeeded. */
  beginRead(id: string): () => void {
    const permits = this.#current();
    return () => permits.set(id, true);
  }

  /** @param id names the reader and the range. Empty without a token, because then all keys are open or none is. */
  check(id: string, credentials: () => Fields, { key, rangeEnd }: EncodedRange): Permit {
    const permits = this.#current();
    const known = permits.get(id);
    if (known !== undefined) return known;
    const { caller, namespace } = this.#context;
    this.#hasUsers ||= id !== "";
    const ask = (ms?: number) => denialOf(caller, credentials(), namespace.range({ key, rangeEnd }), ms);
    const asked = (this.#hasUsers ? ask() : ask(openTimeoutMs).catch(() => undefined))
      .finally(() => permits.delete(id))
      .then((denial) => {
        this.#hasUsers ||= denial !== undefined;
        if (denial !== undefined) throw denial;
        permits.set(id, true);
      });
    permits.set(id, asked);
    return asked;
  }
}
