/** Calls other machines at their peer URLs. No method rejects. */
import {
  type RpcResult,
  AdaptiveTimeouts,
  noResponse,
  type ClusterId,
  type Deadlines,
  type MemberId,
  shareOfCallMs,
  type RpcTimeout,
} from "@quorate/base";
import { type RemoteMember, toJson } from "@quorate/datadir";
import type {
  PeerRpcPort,
  ConnectionUse,
  IdentityAnswer,
  MemberPorts,
  RemoteCluster,
  RemoteVersions,
} from "../options.ts";
import type { CloneGuard } from "./clone-guard.ts";
import { type OutdatedAnswer, outdatedSenderOf } from "./outdated.ts";
import { parseResponse, type RpcMethod, type RequestOf, type ResponseOf } from "./methods.ts";

type Urls = readonly string[];

/** `unimplemented`: the server does not know the method. It is etcd, the previous release, or another program. */
export type PeerRpcResult<T> = RpcResult<T> | OutdatedAnswer | { readonly kind: "unimplemented" };

export interface RpcOptions extends RpcTimeout {
  /** Which connection to use. Only a new one proves that an address works, and delivers an admin call at most once. */
  readonly over?: ConnectionUse;
}

export class PeerRpcClient {
  readonly deadlines: Deadlines;
  readonly #clock: MemberPorts["clock"];
  readonly #peerRpc: PeerRpcPort;
  readonly #timeouts: AdaptiveTimeouts;
  readonly #cloneGuard: Pick<CloneGuard, "blocks"> | undefined;
  readonly #members: () => readonly RemoteMember[];

  constructor(
    { clock, peerRpc }: Pick<MemberPorts, "clock" | "peerRpc">,
    deadlines: Deadlines,
    cloneGuard?: Pick<CloneGuard, "blocks">,
    members: () => readonly RemoteMember[] = () => [],
  ) {
    this.#members = members;
    this.#cloneGuard = cloneGuard;
    this.deadlines = deadlines;
    this.#clock = clock;
    this.#peerRpc = peerRpc;
    this.#timeouts = new AdaptiveTimeouts(clock, deadlines);
  }

  /**
   * The limit for RPCs on which a client's call waits. Each RPC gets its share of the time that is left then. A
   * hasty client cannot make a running member look silent, because no RPC gets less than a second.
   */
  whileClientWaits(deadlineMs: number | undefined): { readonly onceMs: number } {
    const clock = this.#clock;
    const { firstMs } = this.deadlines;
    return {
      get onceMs(): number {
        return Math.max(1000, Math.min(3 * firstMs, shareOfCallMs(deadlineMs, clock.nowMs())));
      },
    };
  }

  #call<T>(
    urls: Urls,
    send: (deadlineMs: number) => Promise<RpcResult<T>>,
    wait: RpcTimeout | undefined,
  ): Promise<RpcResult<T>> {
    if (this.#cloneGuard?.blocks(urls) === true)
      return Promise.resolve(noResponse("--peers does not lead there", false));
    return this.#timeouts.call(urls.join(), send, wait);
  }

  async call<Kind extends RpcMethod>(
    urls: Urls,
    kind: Kind,
    request: RequestOf<Kind>,
    rpcOptions: RpcOptions = {},
  ): Promise<PeerRpcResult<ResponseOf<Kind>>> {
    const json = toJson({ [kind]: request });
    const member =
      urls.length > 1 ? this.#members().find(({ peerUrls }) => peerUrls.join() === urls.join()) : undefined;
    const send = (ms: number): Promise<IdentityAnswer> =>
      this.#peerRpc.identity(urls, json, ms, rpcOptions.over ?? "kept", member?.id);
    const result = await this.#call(urls, send, rpcOptions);
    if (result.kind !== "answer") return result;
    const { status, body } = result.value;
    // 400 means an unknown kind of request, except for handshakes, which each release with this path knows.
    if (status === 404 || (status === 400 && kind !== "handshake")) return { kind: "unimplemented" };
    if (status !== 200) return noResponse(`it answers with the status ${status}`, true);
    return (
      outdatedSenderOf(body) ?? parseResponse(kind, body) ?? noResponse("it is starting, waiting or stopping", true)
    );
  }

  members(urls: Urls, wait?: RpcTimeout): Promise<RpcResult<RemoteCluster>> {
    return this.#call(urls, (ms) => this.#peerRpc.members(urls, ms), wait);
  }

  versions(urls: Urls, wait?: RpcTimeout): Promise<RpcResult<RemoteVersions>> {
    return this.#call(urls, (ms) => this.#peerRpc.versions(urls, ms), wait);
  }

  runsAs(
    urls: Urls,
    who: { clusterId: ClusterId; memberId: MemberId },
    wait?: RpcTimeout,
  ): Promise<RpcResult<boolean>> {
    return this.#call(urls, (ms) => this.#peerRpc.runsAs(urls, who, ms), wait);
  }
}
