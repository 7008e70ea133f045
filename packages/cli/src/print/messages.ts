/** Converts responses to the JSON of etcdctl: protobuf's names, in the order of the message. */
import {
  type AlarmResponse,
  type DeleteRangeResponse,
  decodeKeyValue,
  EventType,
  type HashKVResponse,
  type KeyValue,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseTimeToLiveResponse,
  type Member,
  type PutResponse,
  type RangeResponse,
  type ResponseHeader,
  type ResponseOp,
  type StatusResponse,
  type TxnResponse,
} from "@quorate/api";
import type { WatchEvent } from "@quorate/client";
import { JsonObject, jsonString } from "./json.ts";

export function headerJson(header: ResponseHeader | undefined): JsonObject | undefined {
  if (header === undefined) return undefined;
  return new JsonObject()
    .id("cluster_id", header.clusterId)
    .id("member_id", header.memberId)
    .number("revision", header.revision)
    .number("raft_term", header.raftTerm);
}

function pairJson(kv: KeyValue): JsonObject {
  return new JsonObject()
    .bytes("key", kv.key)
    .number("create_revision", kv.createRevision)
    .number("mod_revision", kv.modRevision)
    .number("version", kv.version)
    .bytes("value", kv.value)
    .number("lease", kv.lease);
}

function pairs(kvs: readonly Uint8Array[]): string[] {
  return kvs.map((kv) => pairJson(decodeKeyValue(kv)).text());
}

/** Always contains `Header`, even an empty one. */
export function watchJson({ header, events, compactRevision, canceled }: WatchAnswer): JsonObject {
  const changes = events.map(({ type, kv, prevKv }) =>
    new JsonObject()
      .number("type", type === "delete" ? EventType.DELETE : EventType.PUT)
      .object("kv", pairJson(kv))
      .object("prev_kv", prevKv === undefined ? undefined : pairJson(prevKv))
      .text(),
  );
  return new JsonObject()
    .object("Header", headerJson(header) ?? new JsonObject())
    .always("Events", header === undefined ? "null" : `[${changes.join(",")}]`)
    .always("CompactRevision", String(compactRevision))
    .always("Canceled", String(canceled))
    .always("Created", "false");
}

/** Responses about leases contain the header's fields next to their own. */
function leaseJson(header: ResponseHeader | undefined): JsonObject {
  return headerJson(header) ?? new JsonObject();
}

export function leaseGrantJson({ header, id, ttl, error }: LeaseGrantResponse): JsonObject {
  return leaseJson(header).always("ID", String(id)).always("TTL", String(ttl)).always("Error", jsonString(error));
}

export function leaseKeepAliveJson({ header, id, ttl }: LeaseKeepAliveResponse): JsonObject {
  return leaseJson(header).always("ID", String(id)).always("TTL", String(ttl));
}

export function leaseTimeToLiveJson({ header, id, ttl, grantedTtl, keys }: LeaseTimeToLiveResponse): JsonObject {
  const texts = keys.map((key) => `"${key.toBase64()}"`);
  return leaseJson(header)
    .always("id", String(id))
    .always("ttl", String(ttl))
    .always("granted-ttl", String(grantedTtl))
    .always("keys", texts.length === 0 ? "null" : `[${texts.join(",")}]`);
}

export function leasesJson({ header, leases }: LeaseLeasesResponse): JsonObject {
  const texts = leases.map(({ id }) => `{"id":${id}}`);
  return leaseJson(header).always("leases", `[${texts.join(",")}]`);
}

export function rangeJson(r: RangeResponse): JsonObject {
  return new JsonObject()
    .object("header", headerJson(r.header))
    .list("kvs", pairs(r.kvs))
    .bool("more", r.more)
    .number("count", r.count);
}

export function putJson(r: PutResponse): JsonObject {
  const previous = r.prevKv === undefined ? undefined : pairJson(decodeKeyValue(r.prevKv));
  return new JsonObject().object("header", headerJson(r.header)).object("prev_kv", previous);
}

export function deleteJson(r: DeleteRangeResponse): JsonObject {
  return new JsonObject()
    .object("header", headerJson(r.header))
    .number("deleted", r.deleted)
    .list("prev_kvs", pairs(r.prevKvs));
}

function operationJson(op: ResponseOp): string {
  const inner = new JsonObject();
  if (op.responseRange !== undefined) inner.object("response_range", rangeJson(op.responseRange));
  else if (op.responsePut !== undefined) inner.object("response_put", putJson(op.responsePut));
  else if (op.responseDeleteRange !== undefined) {
    inner.object("response_delete_range", deleteJson(op.responseDeleteRange));
  } else if (op.responseTxn !== undefined) inner.object("response_txn", txnJson(op.responseTxn));
  else return '{"Response":null}';
  return `{"Response":${inner.text()}}`;
}

export function txnJson(r: TxnResponse): JsonObject {
  return new JsonObject()
    .object("header", headerJson(r.header))
    .bool("succeeded", r.succeeded)
    .list("responses", r.responses.map(operationJson));
}

const quoteAll = (texts: readonly string[]): string[] => texts.map(jsonString);

export function listedMemberJson(m: Member): JsonObject {
  return new JsonObject()
    .id("ID", m.id)
    .string("name", m.name)
    .list("peerURLs", quoteAll(m.peerUrls))
    .list("clientURLs", quoteAll(m.clientUrls))
    .bool("isLearner", m.isLearner);
}

/** A batch of events, or the response with which the server ended the watch. */
export interface WatchAnswer {
  /** Undefined if the watch never started. */
  readonly header: ResponseHeader | undefined;
  readonly events: readonly WatchEvent[];
  readonly compactRevision: number;
  readonly canceled: boolean;
}

/** Common fields of all responses about members. */
export interface MembersResponse {
  readonly header: ResponseHeader | undefined;
  readonly member?: Member | undefined;
  readonly members: readonly Member[];
}

export function membersJson(r: MembersResponse): JsonObject {
  return new JsonObject()
    .object("header", headerJson(r.header))
    .object("member", r.member === undefined ? undefined : listedMemberJson(r.member))
    .list(
      "members",
      r.members.map((member) => listedMemberJson(member).text()),
    );
}

/**
 * The member list with hexadecimal IDs. As in etcd 3.6, it contains zero values, but does not tell who is a learner.
 */
export function membersHexJson(r: MembersResponse): string {
  const hex = (id: bigint): string => `"${BigInt.asUintN(64, id).toString(16)}"`;
  const header = r.header;
  const head = new JsonObject()
    .always("cluster_id", hex(header?.clusterId ?? 0n))
    .always("member_id", hex(header?.memberId ?? 0n))
    .always("raft_term", String(header?.raftTerm ?? 0));
  const urls = (list: readonly string[]): string => (list.length === 0 ? "null" : `[${quoteAll(list).join(",")}]`);
  const members = r.members.map((m) =>
    new JsonObject()
      .always("ID", hex(m.id))
      .always("name", jsonString(m.name))
      .always("peerURLs", urls(m.peerUrls))
      .always("clientURLs", urls(m.clientUrls))
      .text(),
  );
  return new JsonObject().object("header", head).list("members", members).text();
}

export function statusJson(r: StatusResponse): JsonObject {
  const downgrade = r.downgradeInfo;
  return new JsonObject()
    .object("header", headerJson(r.header))
    .string("version", r.version)
    .number("dbSize", r.dbSize)
    .id("leader", r.leader)
    .number("raftIndex", r.raftIndex)
    .number("raftTerm", r.raftTerm)
    .number("raftAppliedIndex", r.raftAppliedIndex)
    .list("errors", quoteAll(r.errors))
    .number("dbSizeInUse", r.dbSizeInUse)
    .bool("isLearner", r.isLearner)
    .string("storageVersion", r.storageVersion)
    .number("dbSizeQuota", r.dbSizeQuota)
    .object(
      "downgradeInfo",
      downgrade === undefined
        ? undefined
        : new JsonObject().bool("enabled", downgrade.enabled).string("targetVersion", downgrade.targetVersion),
    );
}

export function hashJson(r: HashKVResponse): JsonObject {
  return new JsonObject()
    .object("header", headerJson(r.header))
    .number("hash", r.hash)
    .number("compact_revision", r.compactRevision)
    .number("hash_revision", r.hashRevision);
}

export function alarmJson(r: AlarmResponse): JsonObject {
  const alarms = r.alarms.map(({ memberId, alarm }) =>
    new JsonObject().id("memberID", memberId).number("alarm", alarm).text(),
  );
  return new JsonObject().object("header", headerJson(r.header)).list("alarms", alarms);
}
