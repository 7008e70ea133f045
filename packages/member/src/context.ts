import {
  type Clock,
  type ClusterId,
  deadlinesFor,
  type Logger,
  type MemberId,
  noMember,
  type Scheduler,
  TaskGroup,
} from "@quorate/base";
import type { RawNode } from "@quorate/raft";
import type { ClusterMembership } from "@quorate/state";
import type { MemberObserver, RequestIds, Storage } from "@quorate/datadir";
import { CloneGuard } from "./peer-rpc/clone-guard.ts";
import { PeerRpcClient } from "./peer-rpc/client.ts";
import type { PeerRpcPort, MemberOptions, MemberPorts, PeerLink } from "./options.ts";
import type { CoreContext } from "./core-context.ts";
import { GuardedLink } from "./identity/handshake/guarded-link.ts";
import { Identity, type IdentityListener } from "./identity/identity.ts";

/** What all parts of one member share. */
export interface MemberContext extends CoreContext {
  readonly identity: Identity;
  /** Sends the clients away before a removal. Resolves when their calls have ended, or after an election timeout. */
  drainClients(): Promise<void>;
}

/** Arguments of `RunningContext`. */
interface ContextSetup {
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly storage: Storage;
  readonly link: PeerLink;
  readonly node: RawNode;
  readonly ids: RequestIds;
  readonly requestTimeoutMs: number;
  readonly drainClients: () => Promise<void>;
}

/** The context of a running member. The loop sets `lead` and `schedule`. */
export class RunningContext implements MemberContext {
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
  readonly requestTimeoutMs: number;
  readonly identity: Identity;
  readonly fail: (error: unknown) => void;
  readonly drainClients: () => Promise<void>;
  readonly tasks: TaskGroup;
  readonly serviceTasks: TaskGroup;
  lead: MemberId = noMember;
  schedule: () => void = () => undefined;

  constructor(
    { options, ports, storage, link, node, ids, requestTimeoutMs, drainClients }: ContextSetup,
    fail: (error: unknown) => void,
    listener: IdentityListener,
  ) {
    this.localId = storage.memberId;
    this.clusterId = storage.clusterId;
    this.options = options;
    this.clock = ports.clock;
    this.scheduler = ports.scheduler;
    this.logger = ports.logger;
    this.peerRpc = ports.peerRpc;
    this.cloneGuard = new CloneGuard(storage, ports.mode.kind === "start", fail);
    this.rpc = new PeerRpcClient(ports, deadlinesFor(options), this.cloneGuard, () => this.membership.list());
    this.observer = ports.observer;
    const guarded = new GuardedLink(link);
    this.link = guarded;
    this.storage = storage;
    this.node = node;
    this.ids = ids;
    this.requestTimeoutMs = requestTimeoutMs;
    this.drainClients = drainClients;
    this.fail = fail;
    this.tasks = new TaskGroup(ports.clock, fail);
    this.serviceTasks = new TaskGroup(ports.clock, fail);
    this.identity = new Identity(this, guarded, ports.random, listener);
  }

  get membership(): ClusterMembership {
    return this.storage.stateMachine.membership;
  }
}
