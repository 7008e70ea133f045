/** Calls each of the operator's endpoints during one check of the gate. `gate-refusals.ts` judges the replies. */
import { isIP } from "node:net";
import { connectionFaultOf, encodeRangeRequest, KVMethods } from "@quorate/api";
import { callFailureOf, type MemberId, utf8Encode } from "@quorate/base";
import {
  type Caller,
  codeOfMessage,
  type Endpoint,
  type Outcome,
  type RollCall,
  type Transport,
  validEndpoints,
} from "@quorate/client";
import { type EndpointReply, refusalsOf } from "./gate-refusals.ts";

/** A silent endpoint delays the gate by at most this time. Silence is no refusal. */
const replyMs = 1000;

function replyOf(endpoint: Endpoint, outcome: Outcome): EndpointReply {
  const code = outcome.ok ? undefined : codeOfMessage(outcome.message);
  if (outcome.ok || code === "permissionDenied") return { endpoint, kind: "served" };
  const { cause, fault } = callFailureOf(outcome.message);
  if (code === "userEmpty") return { endpoint, kind: "no-user", cause };
  const isRefused = code === undefined && (fault !== "other" || connectionFaultOf(cause) === "closed");
  return isRefused ? { endpoint, kind: "refused", cause } : { endpoint, kind: "unknown" };
}

export class EndpointProbes {
  readonly #caller: Caller;
  readonly #startedMs: number;
  readonly #closing: AbortController = new AbortController();
  readonly #transports: Transport[] = [];
  readonly #replies: EndpointReply[];
  readonly #answered: Promise<unknown>;

  /** Sends a read to each endpoint, with the credentials of `caller`. */
  constructor(caller: Caller) {
    this.#caller = caller;
    this.#startedMs = caller.nowMs();
    const endpoints = caller.addresses;
    this.#replies = endpoints.map((endpoint) => ({ endpoint, kind: "unknown" }));
    this.#answered = Promise.all(
      endpoints.map(async (to, at) => (this.#replies[at] = replyOf(to, await this.#read(to)))),
    );
  }

  #read(endpoint: Endpoint): Promise<Outcome> {
    const caller = this.#caller;
    const transport = caller.connectForStatus(endpoint);
    this.#transports.push(transport);
    const request = encodeRangeRequest({ key: utf8Encode("health"), countOnly: true, serializable: true });
    // One signal for all endpoints would warn of too many listeners.
    const signal = AbortSignal.any([this.#closing.signal]);
    const options = { metadata: caller.metadataWith([]), timeoutMs: caller.timeoutMs, signal };
    return new Promise((resolve) => transport.unary(KVMethods.range, request, options, resolve));
  }

  /** A name that does not resolve in time is left out. */
  async #addressesOf(endpoints: readonly Endpoint[]): Promise<Map<string, string[]>> {
    const names = new Set(endpoints.flatMap(({ host, unix }) => (unix || isIP(host) !== 0 ? [] : host)));
    const found = new Map<string, string[]>();
    if (names.size === 0) return found;
    const { lookup } = await import("node:dns/promises");
    const lookups = [...names].map(async (name) => {
      const addresses = (await lookup(name, { all: true })).map(({ address }) => address);
      found.set(name, addresses);
    });
    await Promise.race([Promise.allSettled(lookups), this.#caller.pause(this.#caller.timeoutMs, this.#closing.signal)]);
    return found;
  }

  /** Returns the members that refuse the call, each with the end of a sentence. */
  async refusals(rollCall: RollCall): Promise<Map<MemberId, string>> {
    const leftMs = this.#startedMs + replyMs - this.#caller.nowMs();
    if (leftMs > 0 && this.#replies.some(({ kind }) => kind === "unknown"))
      await Promise.race([this.#answered, this.#caller.pause(leftMs, this.#closing.signal)]);
    const replies = [...this.#replies];
    if (!replies.some((reply) => "cause" in reply)) return new Map();
    const urls = rollCall.status.members.flatMap(({ clientUrls, peerUrls }) => [...clientUrls, ...peerUrls]);
    const addresses = await this.#addressesOf([...replies.map(({ endpoint }) => endpoint), ...validEndpoints(urls)]);
    return refusalsOf({ ...rollCall, replies, addresses });
  }

  /** It does not wait for the connections, because a paused member never closes its side. */
  close(): void {
    this.#closing.abort();
    for (const transport of this.#transports) transport.close().catch(() => undefined);
  }
}
