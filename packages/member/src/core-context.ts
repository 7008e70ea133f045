import type { Clock, ClusterId, Logger, MemberId, Scheduler, TaskGroup } from "@quorate/base";
import type { RawNode } from "@quorate/raft";
import type { ClusterMembership } from "@quorate/state";
import type { MemberObserver, RequestIds, Storage } from "@quorate/datadir";
import type { CloneGuard } from "./peer-rpc/clone-guard.ts";
import type { PeerRpcClient } from "./peer-rpc/client.ts";
import type { PeerRpcPort, MemberOptions, PeerLink } from "./options.ts";

/** The `MemberContext` without the identity. The identity is created from this. */
export interface CoreContext {
  readonly localId: MemberId;
  readonly clusterId: ClusterId;
  readonly options: MemberOptions;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly peerRpc: PeerRpcPort;
  readonly rpc: PeerRpcClient;
  readonly cloneGuard: CloneGuard;
  readonly observer: MemberObserver | undefined;
  readonly link: PeerLink;
  readonly storage: Storage;
  readonly node: RawNode;
  readonly ids: RequestIds;
  /** 5 s plus twice the election timeout. */
  readonly requestTimeoutMs: number;
  /** The members of the cluster, as applied here. */
  readonly membership: ClusterMembership;
  /** The current leader, or `noMember`. The loop updates it. */
  readonly lead: MemberId;
  /** Background work that lasts as long as the member. */
  readonly tasks: TaskGroup;
  /** Background work that ends earlier, when a removed member stops serving. */
  readonly serviceTasks: TaskGroup;
  /** Requests a turn of the loop. */
  schedule(): void;
  /** Stops the member after an error that makes it unsafe to continue. */
  fail(error: unknown): void;
}
