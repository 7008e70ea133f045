/** The options of a client, and of its single calls. */
import type { ResponseMemory } from "@quorate/base";
import type { User } from "../login.ts";
import type { Connect, Fields, TlsOptions } from "../transport.ts";

export interface CallerOptions {
  readonly endpoints: readonly string[];
  /**
   * Learns the addresses of other members from the cluster, and uses them when the current one fails. So the client
   * keeps working after all members were replaced. Calls for a single member go only to `endpoints`. Default: true.
   */
  readonly followMembers?: boolean;
  /** Called with the client addresses of all members when the client learns them, and after each change. */
  readonly onMembers?: (addresses: readonly string[]) => void;
  /** The credentials with which the client follows the members, if its other calls must not carry them. */
  readonly memberListMetadata?: (() => Fields) | undefined;
  /**
   * Asks each new connection for its cluster, and never uses an endpoint of another one. With `true`, the cluster is
   * the one that most endpoints belong to. Default: false.
   */
  readonly oneCluster?: boolean | bigint;
  /** Adds the last error of connecting to etcd's text "context deadline exceeded". Default: false. */
  readonly namesLastError?: boolean;
  /** Default: `grpcConnect`. */
  readonly connect?: Connect;
  readonly tls?: TlsOptions | undefined;
  /** Timeout of one call, including all attempts. Default: 5,000. Infinity disables it. */
  readonly timeoutMs?: number;
  /** Maximum size of a request. Default: 2 MiB, because servers refuse larger ones. */
  readonly requestBytesMax?: number;
  /** Maximum size of a response. Larger ones fail. Default: no limit. */
  readonly responseBytesMax?: number;
  /**
   * Limits the memory of all large responses while they are received. A server that passes them on can share its own
   * limit. Default: no limit.
   */
  readonly responseMemory?: ResponseMemory;
  /**
   * Timeout of connecting. 0 or less disables it. By default, a call tries the next endpoint after 2 s, while the attempt
   * to connect goes on for up to 8 s.
   */
  readonly dialTimeoutMs?: number;
  /** Time without traffic after which a connection in use is pinged. Default and minimum: 10,000. */
  readonly keepaliveTimeMs?: number;
  /** Timeout of the answer to a ping. Default: 6,000. */
  readonly keepaliveTimeoutMs?: number;
  readonly metadata?: Fields | undefined;
  /** Required if the cluster uses authentication. */
  readonly user?: User | undefined;
  /** Returns monotonic milliseconds. */
  readonly nowMs?: () => number;
  /** Waits, for example between two rounds over all endpoints. Also resolves when the signal fires. */
  readonly pause?: (ms: number, signal?: AbortSignal) => Promise<void>;
}

/** Options of a single call. */
export interface RequestOptions {
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A call from another part of this package. */
export interface CallerRequest extends RequestOptions {
  readonly metadata?: Fields | undefined;
  /**
   * For calls without a timeout: the time to look for a member that can be reached. Then the call fails with the error
   * of the last attempt. Default: 0, which tries each address once. If it is set, calls with a timeout also end after
   * this time when members refuse them.
   */
  readonly searchMs?: number | undefined;
  /** Retries the call after "no leader" although its metadata requires a leader. No member has proposed it then. */
  readonly waitsForLeader?: boolean | undefined;
  /** The call concerns the member that receives it. It is sent only to addresses from the user. */
  readonly isForOneMember?: boolean | undefined;
  /** The call can wait for other clients, for example for a lock. So a timeout does not mean that the member has failed. */
  readonly mayWait?: boolean | undefined;
}
