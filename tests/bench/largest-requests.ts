/** Requests of each kind, as expensive as the limits of a server permit. */
import {
  ClusterMethods,
  CompareTarget,
  ElectionMethods,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeDowngradeRequest,
  encodeLeaderRequest,
  encodeLeaseLeasesRequest,
  encodeLeaseRevokeRequest,
  encodeLeaseTimeToLiveRequest,
  encodeLockRequest,
  encodeMemberAddRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTxnRequest,
  LockMethods,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import type { LeaseId } from "@quorate/base";

const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
const opsMax = 128;
const empty = Buffer.alloc(0);
const bytesMax = 1_500_000;
/** The longest keys and texts, with space for the rest of a request. */
const longBytes = 1_400_000;

const put = (key: string, valueBytes = 0): RequestOp => ({
  ...newRequestOp(),
  requestPut: { ...newPutRequest(), key: Buffer.from(key), value: Buffer.alloc(valueBytes, "x") },
});
const txnOp = (txn: Partial<TxnRequest>): RequestOp => ({
  ...newRequestOp(),
  requestTxn: { compare: [], success: [], failure: [], ...txn },
});
const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));

/** Returns nested transactions with `width` operations on each of three levels. */
function nested(width: number, leaf: (id: number) => RequestOp): Uint8Array {
  let id = 0;
  const level = (depth: number): RequestOp[] =>
    times(width, () => (depth === 1 ? leaf(id++) : txnOp({ success: level(depth - 1) })));
  return encodeTxnRequest({ success: level(3) });
}

export const nestedPuts = (): Uint8Array => nested(27, (i) => put(i.toString(36)));

/** One kind of request. */
export interface LargeRequest {
  readonly what: string;
  readonly method: string;
  readonly body: Uint8Array;
  readonly gzip?: boolean;
}

const kv = "/etcdserverpb.KV";
const lease = "/etcdserverpb.Lease";
const range = (request: object): Uint8Array => encodeRangeRequest({ ...newRangeRequest(), ...everything, ...request });
const txn = (success: readonly RequestOp[]): Uint8Array => encodeTxnRequest({ success: [...success] });
const rangeOp = (request: object): RequestOp => ({
  ...newRequestOp(),
  requestRange: { ...newRangeRequest(), ...everything, ...request },
});
const deleteOp = (request: object): RequestOp => ({
  ...newRequestOp(),
  requestDeleteRange: { ...newDeleteRangeRequest(), ...request },
});

/**
 * Returns the requests in the order in which they must run: those that delete keys come last.
 *
 * @param big range of large values. @param leaseId lease with many keys.
 */
export function largestRequests(big: { key: Uint8Array; rangeEnd: Uint8Array }, leaseId: LeaseId): LargeRequest[] {
  const compare = { ...newCompare(), ...everything, target: CompareTarget.VALUE, result: 3, value: empty };
  const absent = { ...newCompare(), ...everything, target: CompareTarget.VERSION, result: 0, version: 0 };
  return [
    { what: "range over all keys", method: `${kv}/Range`, body: range({}) },
    { what: "range, sorted by value", method: `${kv}/Range`, body: range({ sortTarget: 4, sortOrder: 2 }) },
    { what: "range of 64 values of 1 MB", method: `${kv}/Range`, body: range({ ...big, limit: 256 }) },
    { what: "range, only the count", method: `${kv}/Range`, body: range({ countOnly: true }) },
    {
      what: "range, old revision, sorted",
      method: `${kv}/Range`,
      body: range({ sortTarget: 1, sortOrder: 2, revision: 100, limit: 1 }),
    },
    {
      what: "put of 1.5 MB",
      method: `${kv}/Put`,
      body: encodePutRequest({ key: Buffer.from("k"), value: Buffer.alloc(bytesMax) }),
    },
    {
      what: "put with a key of 1.4 MB",
      method: `${kv}/Put`,
      body: encodePutRequest({ key: Buffer.alloc(longBytes, "k") }),
    },
    { what: "put with 700,000 empty keys", method: `${kv}/Put`, body: Buffer.alloc(longBytes, Buffer.of(0x0a, 0)) },
    {
      what: "range between keys of 700 kB",
      method: `${kv}/Range`,
      body: range({ key: Buffer.alloc(longBytes / 2, "k"), rangeEnd: Buffer.alloc(longBytes / 2, "l") }),
    },
    {
      what: "transaction, 2 puts with keys of 700 kB",
      method: `${kv}/Txn`,
      body: txn([put("k".repeat(longBytes / 2)), put(`${"k".repeat(longBytes / 2)}2`)]),
    },
    {
      what: "transaction, 128 puts with keys of 11 kB",
      method: `${kv}/Txn`,
      body: txn(times(opsMax, (i) => put(`${"k".repeat(11_000)}${i}`))),
    },
    {
      what: "downgrade to a version of 1.4 MB",
      method: "/etcdserverpb.Maintenance/Downgrade",
      body: encodeDowngradeRequest({ version: "3".repeat(longBytes) }),
    },
    {
      what: "transaction, 128 ranges over all keys",
      method: `${kv}/Txn`,
      body: txn(times(opsMax, () => rangeOp({ countOnly: true }))),
    },
    {
      what: "transaction, 128 ranges with values",
      method: `${kv}/Txn`,
      body: txn(times(opsMax, () => rangeOp({ limit: 1000 }))),
    },
    {
      what: "transaction, 8 ranges of large values",
      method: `${kv}/Txn`,
      body: txn(times(8, () => rangeOp({ ...big, limit: 8 }))),
    },
    {
      what: "transaction, a write and 128 ranges",
      method: `${kv}/Txn`,
      body: txn([...times(opsMax - 1, () => rangeOp({ countOnly: true })), put("one")]),
    },
    {
      what: "transaction, 128 compares of all values",
      method: `${kv}/Txn`,
      body: encodeTxnRequest({ compare: times(opsMax, () => compare) }),
    },
    {
      what: "transaction, 128 puts of 11 kB",
      method: `${kv}/Txn`,
      body: txn(times(opsMax, (i) => put(`t${i}`, 11_000))),
    },
    { what: "transaction, 27³ nested puts", method: `${kv}/Txn`, body: nestedPuts() },
    {
      what: "transaction, 27³ nested deletions",
      method: `${kv}/Txn`,
      body: nested(27, (i) => deleteOp({ key: Buffer.from(i.toString(36)) })),
    },
    {
      what: "transaction, a million empty operations, compressed",
      method: `${kv}/Txn`,
      body: Buffer.alloc(2_000_000, Buffer.of(0x12, 0)),
      gzip: true,
    },
    {
      what: "lease with its keys",
      method: `${lease}/LeaseTimeToLive`,
      body: encodeLeaseTimeToLiveRequest({ id: leaseId, keys: true }),
    },
    { what: "all leases", method: `${lease}/LeaseLeases`, body: encodeLeaseLeasesRequest({}) },
    {
      what: "leader of an election with all keys as candidates",
      method: ElectionMethods.leader,
      body: encodeLeaderRequest({ name: Buffer.from("prefix") }),
    },
    {
      what: "lock with a name of 16 kB",
      method: LockMethods.lock,
      body: encodeLockRequest({ name: Buffer.alloc(16_000, "n"), lease: leaseId }),
    },
    {
      what: "new member with 100,000 URLs",
      method: ClusterMethods.memberAdd,
      body: encodeMemberAddRequest({ peerUrls: times(100_000, () => "http://a:1"), isLearner: true }),
    },
    { what: "hash of all keys", method: "/etcdserverpb.Maintenance/HashKV", body: empty },
    { what: "hash of the database", method: "/etcdserverpb.Maintenance/Hash", body: empty },
    { what: "defragmentation", method: "/etcdserverpb.Maintenance/Defragment", body: empty },
    { what: "compaction", method: `${kv}/Compact`, body: encodeCompactionRequest({ revision: 200, physical: true }) },
    {
      what: "lease revocation with its keys",
      method: `${lease}/LeaseRevoke`,
      body: encodeLeaseRevokeRequest({ id: leaseId }),
    },
    {
      what: "transaction, a deletion of half of the keys",
      method: `${kv}/Txn`,
      body: txn([deleteOp({ key: Buffer.of(0), rangeEnd: Buffer.from("prefix/0000000000000000000050") })]),
    },
    {
      what: "deletion that returns all keys",
      method: `${kv}/DeleteRange`,
      body: encodeDeleteRangeRequest({ ...everything, prevKv: true }),
    },
    {
      what: "transaction, 128 compares of deleted keys",
      method: `${kv}/Txn`,
      body: encodeTxnRequest({ compare: times(opsMax, () => absent) }),
    },
  ];
}
