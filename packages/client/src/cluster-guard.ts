/**
 * Keeps a client in one cluster. Each new connection tells its cluster before it gets a call or a password.
 *
 * The cluster is the one that most endpoints belong to; in a tie, that of the earliest one. A restored backup can have
 * another ID. The client changes to it only if it has taken over an address of the old cluster and most endpoints, no
 * known address answers for the old one, and it does not look like a cluster that has started empty.
 */
import {
  decodeStatusResponse,
  decodeTxnResponse,
  encodeStatusRequest,
  encodeTxnRequest,
  KVMethods,
  MaintenanceMethods,
  Status,
} from "@quorate/api";
import { hexId, noMember } from "@quorate/base";
import type { Endpoint } from "./endpoint.ts";
import type { StoreState } from "./same-store.ts";
import { expectManyListeners, firstOf } from "./signals.ts";
import type { Time } from "./time.ts";
import type { Failure, Outcome, Transport } from "./transport.ts";

/** What a server tells about its cluster. */
export interface ClusterFacts {
  readonly ok: true;
  /** 0 if a proxy answers. */
  readonly id: bigint;
  /** A cluster that has started empty has no users, and more log entries than revisions. A restore starts a new log. */
  readonly mayBeRestored: boolean;
  readonly state: StoreState;
}

/** What the guard needs of its client. */
export interface GuardOwner {
  readonly time: Time;
  readonly closing: AbortSignal;
  readonly given: readonly Endpoint[];
  /** The addresses that the members advertise. */
  learnt(): readonly Endpoint[];
  /** Opens a connection without a guard. */
  connect(endpoint: Endpoint): Transport;
}

const askTimeoutMs = 2000;
/** A new cluster has at least this many log entries more than its revision. */
const firstEntries = 3;
/** Endpoints that do not answer within this time have no vote. */
const voteMs = 1000;
/** A member of the old cluster may only be slow. It gets this time, before the client leaves that cluster. */
const oldClusterMs = 8000;

export const notSent = (message: string, status: number = Status.unavailable): Failure => ({
  ok: false,
  status,
  message,
  explanation: undefined,
  unsent: true,
});

/** Asks without a user and without a leader. A failure is one of the call that waits for the answer. */
export function askCluster(transport: Transport, signal: AbortSignal): Promise<ClusterFacts | Failure> {
  const options = { metadata: [], timeoutMs: askTimeoutMs, signal };
  return askClusterWith((path, message) => new Promise((resolve) => transport.unary(path, message, options, resolve)));
}

/** The same with a function that sends each call. */
export async function askClusterWith(
  ask: (path: string, message: Uint8Array) => Promise<Outcome>,
): Promise<ClusterFacts | Failure> {
  try {
    const status = await ask(MaintenanceMethods.status, encodeStatusRequest({}));
    if (status.ok) {
      const { header, raftIndex, leader } = decodeStatusResponse(status.message);
      return {
        ok: true,
        id: header?.clusterId ?? 0n,
        mayBeRestored: raftIndex < (header?.revision ?? 0) + firstEntries,
        state: { header, raftIndex, leader },
      };
    }
    // With authentication, etcd tells its status only to users. An empty transaction needs no user and no leader.
    const isRefused = status.status === Status.invalidArgument || status.status === Status.permissionDenied;
    const txn = isRefused ? await ask(KVMethods.txn, encodeTxnRequest({})) : status;
    if (!txn.ok) return notSent(txn.status === Status.deadlineExceeded ? "the member does not answer" : txn.message);
    const { header } = decodeTxnResponse(txn.message);
    const state = { header, raftIndex: 0, leader: noMember };
    return { ok: true, id: header?.clusterId ?? 0n, mayBeRestored: true, state };
  } catch {
    return notSent("the server does not speak etcd's API");
  }
}

export class ClusterGuard {
  readonly #owner: GuardOwner;
  readonly #isFixed: boolean;
  #id: bigint | undefined;
  /** Another cluster has taken the place of this one. */
  #isReplaced = false;
  /** The addresses that have answered for the cluster. */
  readonly #proven: Set<string> = new Set();
  #vote: Promise<void> | undefined;

  /** @param id the only cluster that the client may use. */
  constructor(owner: GuardOwner, id: bigint | undefined) {
    this.#owner = owner;
    this.#isFixed = id !== undefined;
    this.#id = id;
  }

  /** Undefined until a member has told it. */
  get id(): bigint | undefined {
    return this.#id === 0n ? undefined : this.#id;
  }

  isOwn(facts: ClusterFacts): boolean {
    return facts.id === 0n || facts.id === this.#id;
  }

  /** Returns why the endpoint must not be used. Undefined if it may. */
  async judge(endpoint: Endpoint, facts: ClusterFacts): Promise<Failure | undefined> {
    const mayChoose = this.#id === undefined || (!this.#isFixed && this.#proven.has(endpoint.text));
    if (!this.isOwn(facts) && mayChoose) {
      await (this.#vote ??= this.#choose(endpoint, facts).finally(() => {
        this.#vote = undefined;
      }));
    }
    if (!this.isOwn(facts)) {
      const text = `${endpoint.text} belongs to cluster ${hexId(facts.id)}, but this client to ${hexId(this.#id ?? 0n)}`;
      // This status ends watches, which would otherwise wait in silence.
      return notSent(text, this.#isReplaced ? Status.failedPrecondition : Status.unavailable);
    }
    this.#isReplaced = false;
    this.#proven.add(endpoint.text);
    return undefined;
  }

  async #choose(endpoint: Endpoint, facts: ClusterFacts): Promise<void> {
    const { given } = this.#owner;
    const old = this.#id;
    const answers = new Map([[endpoint.text, facts]]);
    const votesFor = ({ id }: ClusterFacts): number => given.filter(({ text }) => answers.get(text)?.id === id).length;
    const hasMajority = (one: ClusterFacts): boolean => votesFor(one) * 2 > given.length;
    if (old === undefined) {
      await this.#collect(given, answers, () => [...answers.values()].some(hasMajority), voteMs);
      const inOrder = given.flatMap(({ text }) => answers.get(text) ?? []).filter(({ id }) => id !== 0n);
      this.#id = (inOrder.sort((a, b) => votesFor(b) - votesFor(a))[0] ?? facts).id;
      return;
    }
    const isOldAlive = (): boolean => [...answers.values()].some(({ id }) => id === old);
    await this.#collect([...given, ...this.#owner.learnt()], answers, isOldAlive, oldClusterMs);
    this.#isReplaced = !isOldAlive() && hasMajority(facts);
    if (this.#isReplaced && facts.mayBeRestored) this.#id = facts.id;
  }

  /** Asks the endpoints that are not in `answers`, until `isDecided` or for `waitMs`. A silent one is asked again. */
  async #collect(
    endpoints: readonly Endpoint[],
    answers: Map<string, ClusterFacts>,
    isDecided: () => boolean,
    waitMs: number,
  ): Promise<void> {
    if (isDecided() || this.#owner.closing.aborted) return;
    const done = new AbortController();
    const { signal, release } = firstOf(done.signal, this.#owner.closing);
    expectManyListeners(signal);
    const timer = this.#owner.time.after(waitMs, () => done.abort());
    const others = endpoints.filter(({ text }) => !answers.has(text));
    await Promise.all(
      others.map(async (endpoint) => {
        const facts = await this.#askWhileSilent(endpoint, signal);
        if (facts.ok) answers.set(endpoint.text, facts);
        if (isDecided()) done.abort();
      }),
    );
    timer.cancel();
    release();
  }

  async #askWhileSilent(endpoint: Endpoint, signal: AbortSignal): Promise<ClusterFacts | Failure> {
    const { time } = this.#owner;
    for (;;) {
      const startedMs = time.nowMs();
      const transport = this.#owner.connect(endpoint);
      const facts = await askCluster(transport, signal);
      transport.close().catch(() => undefined);
      if (facts.ok || signal.aborted || time.nowMs() - startedMs < voteMs) return facts;
    }
  }
}
