import {
  decodeLeaseKeepAliveRequest,
  decodeLeaseKeepAliveResponse,
  encodeLeaseKeepAliveRequest,
  encodeLeaseKeepAliveResponse,
  encodeLeaseLeasesResponse,
  encodeLeaseTimeToLiveResponse,
  KvError,
  type KvErrorCode,
  leasepb,
  ProtoError,
} from "@quorate/api";
import { inGroups, type LeaseId, noMember, PartMeter, Coalescer, type Signal, type Steps } from "@quorate/base";
import { keyWork } from "@quorate/mvcc";
import type { StateMachine } from "@quorate/state";
import type { MemberContext } from "../context.ts";
import type { Leadership } from "../elections/leadership.ts";
import { leasePaths } from "../peer-rpc/lease-paths.ts";
import { decodeTimeToLive, encodeTimeToLive, type LeaseTimeToLive, unknownLease } from "./lease-time-to-live.ts";
import type { Lessor } from "./lessor.ts";
import { answerBatch, RenewalBatches } from "./renewal-batches.ts";
import type { LeaseAnswer } from "../options.ts";
import type { Isolation } from "../requests/isolation.ts";
import type { Requests } from "../requests/requests.ts";
import { RetryTimer } from "../requests/retry-timer.ts";

/** With these errors, the lessor or its proposal has lost the leadership. */
const leaderLosses: ReadonlySet<KvErrorCode> = new Set([
  "notPrimaryLessor",
  "noLeader",
  "notLeader",
  "timeoutDueToLeaderFail",
]);

/** Maximum number of lists of keys that other members wait for. */
const listsMax = 1000;

/** Number of keys between two looks at the clock. */
const keysPerPart = 1000;

/**
 * Encodes the keys of a lease as parts of a response. Keys that are deleted meanwhile may be missing.
 *
 * @throws KvError if there is no such lease.
 */
function* encodeKeys(id: LeaseId, leases: StateMachine["leases"]): Steps<Uint8Array[]> {
  if (!leases.has(id)) throw new KvError("leaseNotFound");
  const meter = new PartMeter(keysPerPart);
  const encoded: Uint8Array[] = [];
  let keys: Uint8Array[] = [];
  for (const slot of leases.slotsOf(id)) {
    const key = leases.keyAt(slot, id);
    if (key === undefined) continue;
    keys.push(key);
    if (!meter.add(keyWork(key))) continue;
    encoded.push(encodeLeaseTimeToLiveResponse({ keys }));
    keys = [];
    yield;
  }
  encoded.push(encodeLeaseTimeToLiveResponse({ keys }));
  return encoded;
}

/**
 * Renews leases, and returns their remaining time. Only the leader knows this time. Other members send the request to
 * its peer URLs, as in etcd.
 */
export class LeaseRequests {
  readonly #context: MemberContext;
  readonly #lessor: Lessor;
  readonly #requests: Pick<Requests, "isServing" | "whenLinearizable">;
  readonly #leadership: Pick<Leadership, "untilChange">;
  readonly #isolation: Pick<Isolation, "count">;
  readonly #retryTimer: RetryTimer;
  readonly #batches: RenewalBatches;
  /** Number of lists of keys that other members wait for. */
  #lists = 0;
  /** The end of the last list of keys. One is built at a time, because it can be as large as all keys together. */
  #lastList: Promise<void> = Promise.resolve();
  /**
   * The lists for clients. Clients can request lists and cancel these requests much faster than the lists are built, so
   * equal requests share one.
   */
  readonly #keys: Coalescer<readonly Uint8Array[]>;
  readonly #leases: Coalescer<readonly Uint8Array[]>;

  constructor(
    context: MemberContext,
    lessor: Lessor,
    requests: Pick<Requests, "isServing" | "whenLinearizable">,
    leadership: Pick<Leadership, "untilChange">,
    isolation: Pick<Isolation, "count">,
  ) {
    this.#isolation = isolation;
    this.#context = context;
    this.#lessor = lessor;
    this.#requests = requests;
    this.#leadership = leadership;
    const canSucceed = (): boolean => context.lead !== noMember || lessor.isPrimary || !requests.isServing;
    this.#retryTimer = new RetryTimer(context.scheduler, canSucceed);
    this.#batches = new RenewalBatches(context, leadership);
    this.#keys = new Coalescer(context.scheduler);
    this.#leases = new Coalescer(context.scheduler);
  }

  /**
   * Renews a lease, so that its full time starts again.
   *
   * @returns the time in seconds, or 0 if the lease is unknown or has ended.
   */
  async keepAlive(id: LeaseId, signal?: Signal): Promise<number> {
    const startedMs = this.#context.clock.nowMs();
    if (this.#requests.isServing && !this.#lessor.isPrimary) {
      const ttl = await this.#batches.maybeRenew(id);
      if (ttl > 0) return ttl;
    }
    const renewLocally = async (): Promise<number> => await this.#lessor.renew(id);
    const readTtl = (answer: Uint8Array): number => decodeLeaseKeepAliveResponse(answer).ttl;
    const request = encodeLeaseKeepAliveRequest({ id });
    return (await this.#runAtLeader(renewLocally, leasePaths.renew, request, readTtl, signal, startedMs)) ?? 0;
  }

  async timeToLive(id: LeaseId, withKeys: boolean, signal?: Signal): Promise<LeaseTimeToLive> {
    // All members know the keys, so the leader need not send them.
    if (withKeys) await this.#requests.whenLinearizable();
    try {
      const encodedKeys = withKeys ? await this.#keys.ask(`#${id}`, () => this.#keysOf(id)) : [];
      const remaining = await this.#remainingTime(id, signal);
      return remaining === undefined ? unknownLease : { ...remaining, encodedKeys };
    } catch (error) {
      if (error instanceof KvError && error.code === "leaseNotFound") return unknownLease;
      throw error;
    }
  }

  /** A follower may have acknowledged writes that a leader with a slower disk has not applied. */
  get #isLaggingLeader(): boolean {
    const { applied, commit } = this.#context.node;
    return this.#lessor.isPrimary && applied < commit;
  }

  #remainingTime(id: LeaseId, signal: Signal | undefined): Promise<LeaseTimeToLive | undefined> {
    const request = leasepb.encodeLeaseInternalRequest({ leaseTimeToLiveRequest: { id, keys: false } });
    const locally = async (): Promise<LeaseTimeToLive> => await this.#localTimeToLive(id, false);
    const isolation = this.#isolation;
    const { count } = isolation;
    // Like each read, it ends when an election becomes overdue.
    const end = {
      get aborted(): boolean {
        return signal?.aborted === true || isolation.count > count;
      },
    };
    return this.#runAtLeader(locally, leasePaths.timeToLive, request, decodeTimeToLive, end);
  }

  /** Returns the IDs of all leases as parts of a `LeaseLeasesResponse`. On the leader, they are sorted by their end. */
  list(): Promise<readonly Uint8Array[]> {
    return this.#leases.ask("", () => this.#allLeases());
  }

  async #allLeases(): Promise<readonly Uint8Array[]> {
    const { scheduler } = this.#context;
    await this.#requests.whenLinearizable();
    const ids = await scheduler.clients.run(this.#lessor.list());
    const encode = (some: readonly LeaseId[]): Uint8Array =>
      encodeLeaseLeasesResponse({ leases: some.map((id) => ({ id })) });
    return await scheduler.clients.run(inGroups(ids, encode));
  }

  async #localTimeToLive(id: LeaseId, withKeys: boolean): Promise<LeaseTimeToLive> {
    if (withKeys && this.#isLaggingLeader) await this.#requests.whenLinearizable();
    const remaining = await this.#lessor.timeToLive(id);
    return { ...remaining, encodedKeys: withKeys ? await this.#keysOf(id) : [] };
  }

  /** Rejects with `leaseNotFound` if this member does not know the lease. */
  #keysOf(id: LeaseId): Promise<Uint8Array[]> {
    const { scheduler, storage } = this.#context;
    const list = this.#lastList.then(() => scheduler.clients.run(encodeKeys(id, storage.stateMachine.leases)));
    this.#lastList = list.then(
      () => undefined,
      () => undefined,
    );
    return list;
  }

  /**
   * Runs `locally` if this member is the leader. Otherwise sends the request to the leader. Tries again until the
   * request times out.
   *
   * @returns undefined if the lease is unknown.
   */
  async #runAtLeader<T>(
    locally: () => Promise<T>,
    path: string,
    request: Uint8Array,
    read: (answer: Uint8Array) => T,
    signal: Pick<Signal, "aborted"> | undefined,
    startedMs: number = this.#context.clock.nowMs(),
  ): Promise<T | undefined> {
    const { clock, requestTimeoutMs, peerRpc } = this.#context;
    const lessor = this.#lessor;
    const endMs = startedMs + requestTimeoutMs;
    for (;;) {
      if (!this.#requests.isServing) throw new KvError("stopped");
      if (lessor.isPrimary) {
        try {
          return await locally();
        } catch (error) {
          if (!(error instanceof KvError)) throw error;
          if (error.code === "leaseNotFound") return undefined;
          // Another member has become leader meanwhile, so ask that one.
          if (!leaderLosses.has(error.code) || lessor.isPrimary) throw error;
        }
      }
      const leader = this.#context.membership.get(this.#context.lead);
      if (leader !== undefined && leader.id !== this.#context.localId) {
        const leftMs = Math.max(1, endMs - clock.nowMs());
        const asked = peerRpc.lease(leader.peerUrls, path, request, leftMs);
        const answer = await this.#leadership.untilChange(asked).catch(() => undefined);
        if (answer?.status === 200 && typeof answer.body !== "string") return read(answer.body);
        if (answer?.status === 404) return undefined;
      }
      if (clock.nowMs() >= endMs) throw new KvError(this.#context.lead === noMember ? "noLeader" : "timeout");
      await this.#retryTimer.next(endMs, signal);
      if (signal?.aborted === true) throw new KvError("noLeader");
    }
  }

  /** Answers the request of another member, as the leader. HTTP statuses and texts are those of etcd. */
  async answer(path: string, body: Uint8Array): Promise<LeaseAnswer> {
    if (path === leasePaths.renewBatch) return await answerBatch(this.#context, this.#lessor, body);
    if (path !== leasePaths.renew && path !== leasePaths.timeToLive) {
      return { status: 400, body: `unknown request path ${JSON.stringify(path)}` };
    }
    const renews = path === leasePaths.renew;
    try {
      return { status: 200, body: renews ? await this.#answerRenewal(body) : await this.#answerTimeToLive(body) };
    } catch (error) {
      if (error instanceof ProtoError) return { status: 400, body: "error unmarshalling request" };
      if (!(error instanceof KvError)) throw error;
      if (error.code === "leaseNotFound") return { status: 404, body: "lease not found" };
      if (error.code === "notPrimaryLessor") return { status: renews ? 400 : 500, body: error.message };
      return { status: 408, body: "waiting for node to catch up its applied index has timed out" };
    }
  }

  async #answerRenewal(body: Uint8Array): Promise<Uint8Array> {
    const { id } = decodeLeaseKeepAliveRequest(body);
    return encodeLeaseKeepAliveResponse({ id, ttl: await this.#lessor.renew(id) });
  }

  async #answerTimeToLive(body: Uint8Array): Promise<Uint8Array> {
    const request = leasepb.decodeLeaseInternalRequest(body).leaseTimeToLiveRequest;
    const id = request?.id ?? (0n as LeaseId);
    if (request?.keys !== true) return encodeTimeToLive(id, await this.#localTimeToLive(id, false));
    if (this.#lists >= listsMax) throw new KvError("tooManyRequests");
    this.#lists += 1;
    try {
      return encodeTimeToLive(id, await this.#localTimeToLive(id, true));
    } finally {
      this.#lists -= 1;
    }
  }
}
