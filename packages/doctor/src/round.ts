import type { Endpoint } from "@quorate/client";
import { keepsTls } from "./followed-cluster.ts";
import type { HttpProbeResult } from "./http-probe.ts";
import type { EndpointProber, EndpointView } from "./prober.ts";

function once<T>(started: Map<string, Promise<T>>, key: string, start: () => Promise<T>): Promise<T> {
  const result = started.get(key) ?? start();
  started.set(key, result);
  return result;
}

/**
 * The questions of one observation. Each is sent once, and may start before its answer is needed. A machine that is off
 * uses the whole deadline at each of its addresses, so these waits must overlap.
 */
export class QuestionRound {
  readonly #prober: EndpointProber;
  readonly #views: Map<string, Promise<EndpointView>> = new Map();
  readonly #knocks: Map<string, Promise<HttpProbeResult>> = new Map();

  constructor(prober: EndpointProber) {
    this.#prober = prober;
    prober.begin();
  }

  /** Asks an advertised client URL, which gets a token only if it belongs to this cluster. */
  view(endpoint: Endpoint, clusterId: bigint | undefined): Promise<EndpointView> {
    const trusted = keepsTls(endpoint, this.#prober.given) ? (clusterId ?? 0n) : 0n;
    return once(this.#views, `${trusted} ${endpoint.text}`, () => this.#prober.view(endpoint, trusted));
  }

  knock(endpoint: Endpoint): Promise<HttpProbeResult> {
    return once(this.#knocks, endpoint.text, () => this.#prober.knock(endpoint));
  }
}
