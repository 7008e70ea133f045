/** Estimates the size of the response of a write before it is proposed. Afterwards, that response cannot wait. */
import type { DeleteRangeRequest, RequestOp } from "@quorate/api";
import type { MvccStore } from "@quorate/mvcc";

/** The keys whose pairs an operation returns. */
interface ReturnedKeys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly limit?: number;
  readonly keysOnly?: boolean;
}

type Store = Pick<MvccStore, "countOf" | "rangeCursor">;

/** Most transactions return a few single pairs. They are not worth a look at the database. */
const singlePairsMax = 4;
/** Limits for the sample: the number of operations, and the keys and bytes that are read for each. */
const sampledMax = 8;
const sampleKeys = 16;
const sampleBytes = 16 * 1024;
const noEnd: Uint8Array = new Uint8Array(0);

function collect(ops: readonly RequestOp[], into: ReturnedKeys[]): ReturnedKeys[] {
  for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of ops) {
    if (requestRange?.countOnly === false) into.push(requestRange);
    else if (requestPut?.prevKv === true) into.push({ key: requestPut.key, rangeEnd: noEnd });
    else if (requestDeleteRange?.prevKv === true) into.push(requestDeleteRange);
    else if (requestTxn !== undefined) collect(requestTxn.failure, collect(requestTxn.success, into));
  }
  return into;
}

const isSingle = ({ rangeEnd, limit }: ReturnedKeys): boolean => rangeEnd.length === 0 || limit === 1;

/** Assumes that the first pairs of a range are typical. */
function bytesOf({ key, rangeEnd, limit = 0, keysOnly = false }: ReturnedKeys, store: Store): number {
  const cursor = store.rangeCursor({ key, rangeEnd, keysOnly }, false);
  if ("kind" in cursor) return 0;
  const slice = cursor.step(sampleKeys, sampleBytes);
  cursor.close();
  if (slice.kind === "compacted" || slice.rows.length === 0) return 0;
  const keys = Math.min(store.countOf(key, rangeEnd), limit > 0 ? limit : Number.POSITIVE_INFINITY);
  return (keys * slice.rows.reduce((sum, row) => sum + row.length, 0)) / slice.rows.length;
}

function estimate(all: readonly ReturnedKeys[], store: Store): number {
  if (all.length <= singlePairsMax && all.every(isSingle)) return 0;
  const stride = Math.ceil(all.length / sampledMax);
  const sample = all.filter((_, at) => at % stride === 0);
  return Math.ceil((sample.reduce((sum, keys) => sum + bytesOf(keys, store), 0) * all.length) / sample.length);
}

/** Returns the approximate size of the pairs that one list of a transaction returns. 0 for a few single pairs. */
export const expectedOpsBytes = (ops: readonly RequestOp[], store: Store): number => estimate(collect(ops, []), store);

/** The same for a deletion. */
export const expectedDeletionBytes = (request: DeleteRangeRequest, store: Store): number =>
  request.prevKv ? estimate([request], store) : 0;
