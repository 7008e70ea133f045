import {
  type AlarmRequest,
  type AlarmResponse,
  ClusterMethods,
  type ClusterStatusResponse,
  type CompactionRequest,
  type CompactionResponse,
  decodeAlarmResponse,
  decodeCompactionResponse,
  decodeDefragmentResponse,
  decodeDeleteRangeResponse,
  decodeDowngradeResponse,
  decodeHashKVResponse,
  decodeHealthCheckResponse,
  decodeLeaseGrantResponse,
  decodeLeaseLeasesResponse,
  decodeLeaseRevokeResponse,
  decodeLeaseTimeToLiveResponse,
  decodeMemberAddResponse,
  decodeMemberListResponse,
  decodeMemberPromoteResponse,
  decodeMemberRemoveResponse,
  decodeMemberUpdateResponse,
  decodeMoveLeaderResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeRangeStreamResponse,
  decodeSnapshotResponse,
  decodeStatusResponse,
  decodeTxnResponse,
  type DefragmentResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  DowngradeAction,
  type DowngradeResponse,
  encodeAlarmRequest,
  encodeCompactionRequest,
  encodeDefragmentRequest,
  encodeDeleteRangeRequest,
  encodeDowngradeRequest,
  encodeHashKVRequest,
  encodeHealthCheckRequest,
  encodeLeaseGrantRequest,
  encodeLeaseLeasesRequest,
  encodeLeaseRevokeRequest,
  encodeLeaseTimeToLiveRequest,
  encodeMemberAddRequest,
  encodeMemberListRequest,
  encodeMemberPromoteRequest,
  encodeMemberRemoveRequest,
  encodeMemberUpdateRequest,
  encodeMoveLeaderRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeSnapshotRequest,
  encodeStatusRequest,
  encodeTxnRequest,
  type HashKVResponse,
  type HealthCheckResponse,
  HealthMethods,
  KvError,
  KVMethods,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  LeaseMethods,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveResponse,
  MaintenanceMethods,
  type MemberAddResponse,
  type MemberListResponse,
  type MemberPromoteResponse,
  type MemberRemoveResponse,
  type MemberUpdateResponse,
  type MoveLeaderResponse,
  newRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type SnapshotResponse,
  type StatusResponse,
  type TxnRequest,
  type TxnResponse,
} from "@quorate/api";
import { copyBytes, type LeaseId, type MemberId } from "@quorate/base";
import { Auth } from "./auth.ts";
import { Caller } from "./caller.ts";
import type { CallerOptions, RequestOptions } from "./calling/options.ts";
import { readClusterStatus } from "./cluster-status.ts";
import { type KeepAliveOptions, keepAlive, renew } from "./keep-alive.ts";
import { Membership } from "./membership/membership.ts";
import { Outage, outageTimeoutMs } from "./outage.ts";
import { expectManyListeners, throwIfAborted } from "./signals.ts";
import { receiveStream } from "./server-stream.ts";
import type { Time } from "./time.ts";
import { requireLeader } from "./transport.ts";
import type { WatchBatch, WatchOptions, WatchRequest } from "./watch/watcher.ts";
import { WatchStream } from "./watch/watch-stream.ts";

/** A transaction without writes can be repeated like a read. */
function isReadOnly(txn: Partial<TxnRequest>): boolean {
  return [...(txn.success ?? []), ...(txn.failure ?? [])].every((op) =>
    op.requestTxn === undefined ? op.requestRange !== undefined : isReadOnly(op.requestTxn),
  );
}

/**
 * A client for the key-value, watch, lease, cluster and maintenance services. Requests and responses are the messages
 * of etcd's API. Missing request fields have their defaults. Key-value pairs in responses are bytes: decode them with
 * `decodeKeyValue`.
 *
 * Every call throws `KvError` for errors in etcd's table, `ClientError` for connections and deadlines, and `AbortError`
 * when the caller's signal fires.
 */
export class Client {
  /** Plans and executes membership changes. */
  readonly membership: Membership;
  /** Manages users and roles. */
  readonly auth: Auth;
  readonly #caller: Caller;
  readonly #watches: WatchStream;

  /** @param options or a `Caller`, to share its connections. */
  constructor(options: CallerOptions | Caller) {
    this.#caller = options instanceof Caller ? options : new Caller(options);
    this.membership = new Membership(this.#caller);
    this.auth = new Auth(this.#caller);
    this.#watches = new WatchStream(this.#caller);
    const outage = new Outage(
      () => this.clusterStatus({ timeoutMs: outageTimeoutMs }),
      () => this.nowMs(),
    );
    this.#caller.explainOutage ??= (endpoint) => outage.explain(endpoint);
  }

  /** The addresses in use: those from the options, and those of other members that the client has learnt. */
  get endpoints(): readonly string[] {
    return this.#caller.endpoints;
  }

  /** The clock and the timers of this client. */
  get time(): Time {
    return this.#caller.time;
  }

  get isClosed(): boolean {
    return this.#caller.isClosed;
  }

  /** Returns monotonic milliseconds. */
  nowMs(): number {
    return this.#caller.nowMs();
  }

  /** Looks for members now, and returns `endpoints`. Otherwise the client does so when a member fails. */
  async findMembers(): Promise<readonly string[]> {
    await this.#caller.findMembers();
    return this.endpoints;
  }

  /** Authenticates `user` now. Otherwise the first call does this. */
  logIn(): Promise<void> {
    return this.#caller.logIn();
  }

  async range(request: Partial<RangeRequest>, options?: RequestOptions): Promise<RangeResponse> {
    return decodeRangeResponse(await this.#caller.call(KVMethods.range, encodeRangeRequest(request), "read", options));
  }

  /**
   * Reads a range in parts, all at one revision. Only the last part has `header`, `count` and `more`. Needs Quorate or
   * etcd 3.7, and neither sorts nor filters.
   */
  rangeStream(
    request: Partial<RangeRequest>,
    options: Pick<RequestOptions, "signal"> = {},
  ): AsyncGenerator<RangeResponse, void, undefined> {
    this.#caller.throwIfClosed();
    const decode = (message: Uint8Array): RangeResponse =>
      decodeRangeStreamResponse(message).rangeResponse ?? newRangeResponse();
    return receiveStream(this.#caller, KVMethods.rangeStream, encodeRangeRequest(request), decode, options.signal);
  }

  async put(request: Partial<PutRequest>, options?: RequestOptions): Promise<PutResponse> {
    return decodePutResponse(await this.#caller.call(KVMethods.put, encodePutRequest(request), "write", options));
  }

  async deleteRange(request: Partial<DeleteRangeRequest>, options?: RequestOptions): Promise<DeleteRangeResponse> {
    const message = encodeDeleteRangeRequest(request);
    return decodeDeleteRangeResponse(await this.#caller.call(KVMethods.deleteRange, message, "write", options));
  }

  async txn(request: Partial<TxnRequest>, options?: RequestOptions): Promise<TxnResponse> {
    const repeat = isReadOnly(request) ? "read" : "write";
    return decodeTxnResponse(await this.#caller.call(KVMethods.txn, encodeTxnRequest(request), repeat, options));
  }

  async compact(request: Partial<CompactionRequest>, options?: RequestOptions): Promise<CompactionResponse> {
    const message = encodeCompactionRequest(request);
    return decodeCompactionResponse(await this.#caller.call(KVMethods.compact, message, "write", options));
  }

  /**
   * Watches keys. The watch starts with this call. It ends when you leave the loop, when `signal` fires, or when the
   * client closes.
   *
   * ```ts
   * const { header } = await client.range({ key, rangeEnd });
   * const startRevision = (header?.revision ?? 0) + 1;
   * for await (const { events } of client.watch({ key, rangeEnd, startRevision })) {
   *   for (const { type, kv } of events) console.log(type, kv.key, kv.value);
   * }
   * ```
   *
   * If the member or the connection fails, the watch continues at the next endpoint. No event is lost or repeated. A
   * slow loop delays only its own watch.
   *
   * @param request without `startRevision`, the watch delivers the events after the server has created it.
   * @throws (from the loop) CompactedError if events were compacted before they were delivered, KvError or ClientError
   * if the server refuses the watch, AbortError when the caller's signal fires.
   */
  watch(request: WatchRequest, options: WatchOptions = {}): AsyncIterableIterator<WatchBatch, undefined> {
    this.#caller.throwIfClosed();
    throwIfAborted(options.signal);
    expectManyListeners(options.signal);
    return this.#watches.watch(request, options);
  }

  /**
   * Requests a progress notification. Each watch gets a batch without events: all events up to its revision were
   * delivered. The server does not answer while a watch is catching up or has just started. Then call this again.
   */
  requestProgress(): void {
    this.#watches.requestProgress();
  }

  /**
   * @param ttlSeconds the member raises low values to its minimum, about 2 s. The response contains the granted time.
   */
  async leaseGrant(ttlSeconds: number, options?: RequestOptions): Promise<LeaseGrantResponse> {
    const message = encodeLeaseGrantRequest({ ttl: ttlSeconds });
    return decodeLeaseGrantResponse(await this.#caller.call(LeaseMethods.leaseGrant, message, "write", options));
  }

  /** Revokes a lease and deletes its keys. */
  async leaseRevoke(id: LeaseId, options?: RequestOptions): Promise<LeaseRevokeResponse> {
    const message = encodeLeaseRevokeRequest({ id });
    return decodeLeaseRevokeResponse(await this.#caller.call(LeaseMethods.leaseRevoke, message, "write", options));
  }

  /** @returns a `ttl` of -1 if the lease does not exist. */
  async leaseTimeToLive(id: LeaseId, withKeys = false, options?: RequestOptions): Promise<LeaseTimeToLiveResponse> {
    const message = encodeLeaseTimeToLiveRequest({ id, keys: withKeys });
    const answer = await this.#caller.call(LeaseMethods.leaseTimeToLive, message, "read", options);
    return decodeLeaseTimeToLiveResponse(answer);
  }

  async leases(options?: RequestOptions): Promise<LeaseLeasesResponse> {
    const message = encodeLeaseLeasesRequest({});
    return decodeLeaseLeasesResponse(await this.#caller.call(LeaseMethods.leaseLeases, message, "read", options));
  }

  /** Renews a lease once. @throws KvError `leaseNotFound` if it has ended. */
  async leaseKeepAliveOnce(id: LeaseId, options: RequestOptions = {}): Promise<LeaseKeepAliveResponse> {
    const answer = await renew(this.#caller, id, { ...options, waitsForLeader: true });
    if (answer.ttl <= 0) throw new KvError("leaseNotFound");
    return answer;
  }

  /**
   * Renews a lease each time a third of its time to live has passed, as long as your loop takes the responses without
   * delay. The loop ends when the lease has ended or may have ended. A `Session` does the same in the background.
   */
  leaseKeepAlive(id: LeaseId, options: KeepAliveOptions = {}): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
    return keepAlive(this.#caller, id, options);
  }

  /** @param linearizable false returns the list of the member that answers, which may be outdated. */
  async memberList(linearizable = true, options?: RequestOptions): Promise<MemberListResponse> {
    const message = encodeMemberListRequest({ linearizable });
    return decodeMemberListResponse(await this.#caller.call(ClusterMethods.memberList, message, "read", options));
  }

  /**
   * Returns the health of each member, and what the cluster can lose now. It needs no quorum: it asks all endpoints at
   * once, and prefers an answer with one. For etcd, it asks each member at its client URL and fills `missingGuarantees`.
   */
  clusterStatus(options?: RequestOptions): Promise<ClusterStatusResponse> {
    return readClusterStatus(this.#caller, options);
  }

  async memberAdd(
    peerUrls: readonly string[],
    isLearner = false,
    options?: RequestOptions,
  ): Promise<MemberAddResponse> {
    const message = encodeMemberAddRequest({ peerUrls: [...peerUrls], isLearner });
    return decodeMemberAddResponse(await this.#caller.call(ClusterMethods.memberAdd, message, "write", options));
  }

  async memberRemove(id: MemberId, options?: RequestOptions): Promise<MemberRemoveResponse> {
    const message = encodeMemberRemoveRequest({ id });
    return decodeMemberRemoveResponse(await this.#caller.call(ClusterMethods.memberRemove, message, "write", options));
  }

  async memberUpdate(
    id: MemberId,
    peerUrls: readonly string[],
    options?: RequestOptions,
  ): Promise<MemberUpdateResponse> {
    const message = encodeMemberUpdateRequest({ id, peerUrls: [...peerUrls] });
    return decodeMemberUpdateResponse(await this.#caller.call(ClusterMethods.memberUpdate, message, "write", options));
  }

  async memberPromote(id: MemberId, options?: RequestOptions): Promise<MemberPromoteResponse> {
    const message = encodeMemberPromoteRequest({ id });
    const answer = await this.#caller.call(ClusterMethods.memberPromote, message, "write", options);
    return decodeMemberPromoteResponse(answer);
  }

  /** Returns the status of one member: the first endpoint that answers. */
  async status(options?: RequestOptions): Promise<StatusResponse> {
    const message = encodeStatusRequest({});
    return decodeStatusResponse(
      await this.#caller.call(MaintenanceMethods.status, message, "read", { ...options, isForOneMember: true }),
    );
  }

  /**
   * Asks gRPC's health service of one member: the first endpoint that answers.
   *
   * @param service empty for the whole server.
   */
  async healthCheck(service = "", options?: RequestOptions): Promise<HealthCheckResponse> {
    const message = encodeHealthCheckRequest({ service });
    return decodeHealthCheckResponse(
      await this.#caller.call(HealthMethods.check, message, "read", { ...options, isForOneMember: true }),
    );
  }

  /** @param revision 0 means the current revision. */
  async hashKv(revision = 0, options?: RequestOptions): Promise<HashKVResponse> {
    const message = encodeHashKVRequest({ revision });
    return decodeHashKVResponse(
      await this.#caller.call(MaintenanceMethods.hashKV, message, "read", { ...options, isForOneMember: true }),
    );
  }

  async alarm(request: Partial<AlarmRequest>, options?: RequestOptions): Promise<AlarmResponse> {
    const message = encodeAlarmRequest(request);
    const repeat = (request.action ?? 0) === 0 ? "read" : "write";
    return decodeAlarmResponse(await this.#caller.call(MaintenanceMethods.alarm, message, repeat, options));
  }

  /** Defragments the database of one member. The member continues even if the call is aborted. */
  async defragment(options?: RequestOptions): Promise<DefragmentResponse> {
    const message = encodeDefragmentRequest({});
    return decodeDefragmentResponse(
      await this.#caller.call(MaintenanceMethods.defragment, message, "write", { ...options, isForOneMember: true }),
    );
  }

  /**
   * Prepares the cluster for members of the previous minor version, or ends this. `VALIDATE` only checks.
   *
   * @param version the target, for example "3.5". `CANCEL` ignores it.
   */
  async downgrade(action: number, version: string, options?: RequestOptions): Promise<DowngradeResponse> {
    const message = encodeDowngradeRequest({ action, version });
    const repeat = action === DowngradeAction.VALIDATE ? "read" : "write";
    return decodeDowngradeResponse(await this.#caller.call(MaintenanceMethods.downgrade, message, repeat, options));
  }

  /** Transfers the leadership. Only the leader accepts this call. */
  async moveLeader(targetId: MemberId, options?: RequestOptions): Promise<MoveLeaderResponse> {
    const message = encodeMoveLeaderRequest({ targetId });
    return decodeMoveLeaderResponse(
      await this.#caller.call(MaintenanceMethods.moveLeader, message, "write", { ...options, isForOneMember: true }),
    );
  }

  /**
   * Copies the database of one member, the first endpoint. The member continues to serve.
   *
   * With `linearizable`, the copy has all acknowledged writes, or the call fails. Otherwise the member needs no leader, and
   * its data may be outdated.
   *
   * The blobs together are a database file followed by its SHA-256 (32 bytes). A loop that reads slowly holds back the
   * member, so memory stays bounded.
   *
   * @throws (from the loop) KvError or ClientError when the copy is incomplete, AbortError for the caller's signal.
   */
  snapshot(
    options: Pick<RequestOptions, "signal"> & { readonly linearizable?: boolean } = {},
  ): AsyncGenerator<SnapshotResponse, void, undefined> {
    this.#caller.throwIfClosed();
    return this.#snapshot(options.linearizable === true, options.signal);
  }

  async *#snapshot(isLinearizable: boolean, signal?: AbortSignal): AsyncGenerator<SnapshotResponse, void, undefined> {
    try {
      // etcd does not catch up before a snapshot. A learner refuses this read, so the stream also requires a leader.
      if (isLinearizable) await this.range({ key: Uint8Array.of(0), countOnly: true }, { signal });
    } catch (error) {
      if (!(error instanceof KvError && error.code === "notSupportedForLearner")) throw error;
    }
    const request = encodeSnapshotRequest({});
    const metadata = isLinearizable ? [requireLeader] : [];
    yield* receiveStream(this.#caller, MaintenanceMethods.snapshot, request, decodeSnapshotResponse, signal, metadata);
  }

  /** Refuses new calls, ends all watches and snapshots, waits for the other calls, and closes all connections. Idempotent. */
  close(): Promise<void> {
    this.#watches.close();
    return this.#caller.close();
  }
}

const lastByte = 0xff;

/**
 * Returns the end of the range of all keys with `prefix`. For an empty prefix or one of only 0xff bytes, this is the
 * end of all keys.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === lastByte) length -= 1;
  if (length === 0) return new Uint8Array(1);
  const end = copyBytes(prefix.subarray(0, length)); // `slice` of a Buffer would share the caller's memory.
  end[length - 1] = (end[length - 1] as number) + 1;
  return end;
}
