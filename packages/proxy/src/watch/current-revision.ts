import {
  decodeRangeResponse,
  decodeTxnResponse,
  encodeRangeRequest,
  encodeTxnRequest,
  KVMethods,
  newResponseHeader,
  type ResponseHeader,
} from "@quorate/api";
import { Coalescer } from "@quorate/base";
import { requireLeader } from "@quorate/client";
import type { ProxyContext } from "../context.ts";

const timeoutMs = 2000;
const retryMs = 100;
const anyKey = Uint8Array.of(0);

export interface Reading {
  readonly header: ResponseHeader;
  /** Whether a call without a token could read a key. */
  readonly isOpen: boolean;
}

/** Reads the newest revision of the cluster. Requests that come together share a read. */
export class CurrentRevision {
  readonly #context: ProxyContext;
  readonly #reads: Coalescer<Reading>;

  constructor(context: ProxyContext) {
    this.#context = context;
    this.#reads = new Coalescer(context.scheduler);
  }

  /**
   * Passes on a revision that includes all writes that were acknowledged before this call. Waits until a member can be
   * reached.
   *
   * @returns a function that ends the wait. Call it when the client gives up. Otherwise the wait uses memory until a
   *   member can be reached.
   */
  read(take: (reading: Reading) => void): () => void {
    const caller = { question: undefined, resolve: take, reject: () => undefined };
    return this.#reads.join("", (callers) => this.#read(callers), caller);
  }

  async #read(callers: ReadonlySet<unknown>): Promise<Reading> {
    while (callers.size > 0) {
      try {
        return { header: await this.#newest(), isOpen: true };
      } catch {
        // Without a leader or a permission, a watch starts with what one member has.
      }
      try {
        return { header: await this.#known(), isOpen: false };
      } catch {
        await this.#context.caller.pause(retryMs);
      }
    }
    return { header: newResponseHeader(), isOpen: false }; // Nobody waits for it any more.
  }

  async #newest(): Promise<ResponseHeader> {
    const request = encodeRangeRequest({ key: anyKey, countOnly: true });
    const options = { metadata: [requireLeader], timeoutMs };
    const answer = await this.#context.caller.call(KVMethods.range, request, "read", options);
    return decodeRangeResponse(answer).header ?? newResponseHeader();
  }

  /** An empty transaction needs neither a leader nor a permission. */
  async #known(): Promise<ResponseHeader> {
    const answer = await this.#context.caller.call(KVMethods.txn, encodeTxnRequest({}), "read", { timeoutMs });
    return decodeTxnResponse(answer).header ?? newResponseHeader();
  }
}
