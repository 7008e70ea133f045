import {
  alarmName,
  type AlarmResponse,
  decodeKeyValue,
  type DeleteRangeResponse,
  type KeyValue,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveResponse,
  type PutResponse,
  type RangeResponse,
  type ResponseHeader,
  type TxnResponse,
} from "@quorate/api";
import { goQuoteBytes, hexId, leaseHex, type LeaseId } from "@quorate/base";
import type { AuthOutput } from "./auth.ts";
import { goQuote } from "./go-text.ts";
import type { MembersResponse, WatchAnswer } from "./messages.ts";
import type { EndpointHash, EndpointStatus, EndpointHealth, Printer, Sink } from "./printer.ts";
import { unsupportedFormat } from "./unsupported.ts";

/** Prints lines of the form `"Name" : value`. */
export class FieldsPrinter implements Printer {
  readonly #sink: Sink;
  readonly #isHex: boolean;

  constructor(sink: Sink, isHex: boolean) {
    this.#sink = sink;
    this.#isHex = isHex;
  }

  #line(name: string, value: string | number | boolean | bigint): void {
    this.#sink.out(`"${name}" : ${value}\n`);
  }

  #id(name: string, id: bigint): void {
    this.#line(name, this.#isHex ? hexId(id) : BigInt.asUintN(64, id));
  }

  /** Prints zeros for a missing header. Omits a revision of 0, as etcdctl does. */
  #header(header: ResponseHeader | undefined): void {
    this.#id("ClusterID", header?.clusterId ?? 0n);
    this.#id("MemberID", header?.memberId ?? 0n);
    if ((header?.revision ?? 0) > 0) this.#line("Revision", header?.revision ?? 0);
    this.#line("RaftTerm", header?.raftTerm ?? 0);
  }

  #encoded(prefix: string, pair: Uint8Array): void {
    this.#pair(prefix, decodeKeyValue(pair));
  }

  #pair(prefix: string, kv: KeyValue): void {
    this.#line(`${prefix}Key`, goQuoteBytes(kv.key));
    this.#line(`${prefix}CreateRevision`, kv.createRevision);
    this.#line(`${prefix}ModRevision`, kv.modRevision);
    this.#line(`${prefix}Version`, kv.version);
    this.#line(`${prefix}Value`, goQuoteBytes(kv.value));
    this.#line(`${prefix}Lease`, this.#isHex ? leaseHex(kv.lease) : kv.lease);
  }

  get(r: RangeResponse): void {
    this.#header(r.header);
    for (const kv of r.kvs) this.#encoded("", kv);
    this.#line("More", r.more);
    this.#line("Count", r.count);
  }

  put(r: PutResponse): void {
    this.#header(r.header);
    if (r.prevKv !== undefined) this.#encoded("Prev", r.prevKv);
  }

  del(r: DeleteRangeResponse): void {
    this.#header(r.header);
    this.#line("Deleted", r.deleted);
    for (const kv of r.prevKvs) this.#encoded("Prev", kv);
  }

  txn(r: TxnResponse): void {
    this.#header(r.header);
    this.#line("Succeeded", r.succeeded);
    for (const op of r.responses) {
      if (op.responseRange !== undefined) this.get(op.responseRange);
      else if (op.responsePut !== undefined) this.put(op.responsePut);
      else if (op.responseDeleteRange !== undefined) this.del(op.responseDeleteRange);
      else if (op.responseTxn !== undefined) this.txn(op.responseTxn);
    }
  }

  memberList(r: MembersResponse): void {
    this.#header(r.header);
    for (const m of r.members) {
      this.#id("ID", m.id);
      this.#line("Name", goQuote(m.name));
      for (const url of m.peerUrls) this.#line("PeerURL", goQuote(url));
      for (const url of m.clientUrls) this.#line("ClientURL", goQuote(url));
      this.#line("IsLearner", m.isLearner);
      this.#sink.out("\n");
    }
  }

  memberChange(): never {
    return unsupportedFormat("fields");
  }

  health(list: readonly EndpointHealth[]): void {
    for (const h of list) {
      this.#line("Endpoint", goQuote(h.endpoint));
      this.#line("Health", h.health);
      this.#line("Took", h.took);
      this.#line("Error", h.error);
      this.#sink.out("\n");
    }
  }

  status(list: readonly EndpointStatus[]): void {
    for (const { endpoint, status: s } of list) {
      this.#header(s.header);
      this.#line("Version", goQuote(s.version));
      this.#line("StorageVersion", goQuote(s.storageVersion));
      this.#line("DBSize", s.dbSize);
      this.#line("DBSizeInUse", s.dbSizeInUse);
      this.#line("DBSizeQuota", s.dbSizeQuota);
      this.#line("Leader", BigInt.asUintN(64, s.leader));
      this.#line("IsLearner", s.isLearner);
      this.#line("RaftIndex", s.raftIndex);
      this.#line("RaftAppliedIndex", s.raftAppliedIndex);
      this.#line("Errors", `[${s.errors.join(" ")}]`);
      this.#line("Endpoint", goQuote(endpoint));
      this.#line("DowngradeTargetVersion", goQuote(s.downgradeInfo?.targetVersion ?? ""));
      this.#line("DowngradeEnabled", s.downgradeInfo?.enabled ?? false);
      this.#sink.out("\n");
    }
  }

  hash(list: readonly EndpointHash[]): void {
    for (const { endpoint, hash } of list) {
      this.#header(hash.header);
      this.#line("Endpoint", goQuote(endpoint));
      this.#line("Hash", hash.hash);
      this.#line("HashRevision", hash.hashRevision);
      this.#sink.out("\n");
    }
  }

  downgrade(): never {
    return unsupportedFormat("fields");
  }

  auth({ header, fields }: AuthOutput): void {
    if (fields === undefined) unsupportedFormat("fields");
    this.#header(header);
    this.#sink.out(fields);
  }

  moveLeader(): never {
    return unsupportedFormat("fields");
  }

  alarm(r: AlarmResponse): void {
    this.#header(r.header);
    for (const { memberId, alarm } of r.alarms) {
      this.#id("MemberID", memberId);
      this.#line("AlarmType", alarmName(alarm));
      this.#sink.out("\n");
    }
  }

  watch({ header, events }: WatchAnswer): void {
    this.#header(header);
    for (const { type, kv, prevKv } of events) {
      this.#line("Type", type.toUpperCase());
      if (prevKv !== undefined) this.#pair("Prev", prevKv);
      this.#pair("", kv);
    }
  }

  #lease(id: LeaseId): void {
    this.#line("ID", this.#isHex ? leaseHex(id) : id);
  }

  leaseGrant({ header, id, ttl }: LeaseGrantResponse | LeaseKeepAliveResponse): void {
    this.#header(header);
    this.#lease(id);
    this.#line("TTL", ttl);
  }

  leaseRevoke(_id: LeaseId, { header }: LeaseRevokeResponse): void {
    this.#header(header);
  }

  leaseKeepAlive(r: LeaseKeepAliveResponse): void {
    this.leaseGrant(r);
  }

  leaseTimeToLive(r: LeaseTimeToLiveResponse): void {
    this.leaseGrant(r);
    this.#line("GrantedTTL", r.grantedTtl);
    for (const key of r.keys) this.#line("Key", goQuoteBytes(key));
  }

  leases({ header, leases }: LeaseLeasesResponse): void {
    this.#header(header);
    for (const { id } of leases) this.#lease(id);
  }
}
