/** Opens the connections of a client, with its TLS options and limits, and with the guard of its cluster. */
import { deadlinesFor } from "@quorate/base";
import { ClusterGuard, type GuardOwner } from "../cluster-guard.ts";
import type { Endpoint } from "../endpoint.ts";
import { grpcConnect, limitsDefault } from "../grpc-transport.ts";
import { GuardedTransport } from "../guarded-transport.ts";
import type { Time } from "../time.ts";
import type { Connect, ConnectionLimits, Transport } from "../transport.ts";
import type { CallerOptions } from "./options.ts";

type Purpose = Pick<ConnectionLimits, "isForStatus">;

export class EndpointDialer {
  readonly #options: CallerOptions;
  readonly #time: Time;
  readonly #connect: Connect;
  readonly #guard: ClusterGuard | undefined;

  constructor(options: CallerOptions, owner: Omit<GuardOwner, "connect">) {
    const { connect = grpcConnect, oneCluster = false } = options;
    this.#options = options;
    this.#time = owner.time;
    this.#connect = connect;
    if (oneCluster === false) return;
    const unguarded = (endpoint: Endpoint): Transport => this.#open(endpoint, {}, () => undefined);
    this.#guard = new ClusterGuard({ ...owner, connect: unguarded }, oneCluster === true ? undefined : oneCluster);
  }

  get clusterId(): bigint | undefined {
    return this.#guard?.id;
  }

  /** @param onLost called when the server ends the connection. */
  dial(endpoint: Endpoint, purpose: Purpose, onLost: () => void): Transport {
    const guard = this.#guard;
    if (guard === undefined) return this.#open(endpoint, purpose, onLost);
    const options = { guard, endpoint, time: this.#time, isForStatus: purpose.isForStatus === true };
    return new GuardedTransport(options, (forget) =>
      this.#open(endpoint, purpose, () => {
        forget();
        onLost();
      }),
    );
  }

  #open(endpoint: Endpoint, purpose: Purpose, onLost: () => void): Transport {
    const tls = endpoint.tls ? (this.#options.tls ?? {}) : undefined;
    const {
      dialTimeoutMs = limitsDefault.dialTimeoutMs,
      keepaliveTimeMs = limitsDefault.keepaliveTimeMs,
      keepaliveTimeoutMs = limitsDefault.keepaliveTimeoutMs,
      responseBytesMax,
      responseMemory,
      timeoutMs = 0,
    } = this.#options;
    const limitMs = purpose.isForStatus === true && Number.isFinite(timeoutMs) ? timeoutMs : 0;
    const dialMsMax = this.#options.dialTimeoutMs === undefined ? deadlinesFor({ limitMs }).lastMs : undefined;
    const limits = { dialTimeoutMs, dialMsMax, keepaliveTimeMs, keepaliveTimeoutMs, responseBytesMax, responseMemory };
    return this.#connect(endpoint, tls, { ...limits, ...purpose }, onLost);
  }
}
