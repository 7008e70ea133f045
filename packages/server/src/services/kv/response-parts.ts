/** Encodes large responses as a list of parts, so that no part of the work takes long and values are copied once. */
import {
  type DeleteRangeResponse,
  encodeResponseHeader,
  encodeResponseOp,
  encodeTxnResponse,
  type RangeResponse,
  type ResponseHeader,
  type ResponseOp,
  type TxnResponse,
} from "@quorate/api";
import { expectCounter, type Steps } from "@quorate/base";

/** The tags of length-delimited protobuf fields. */
const tag = { first: 0x0a, second: 0x12, third: 0x1a, fourth: 0x22 } as const;
const bytesPerPart = 256 * 1024;
const rowsPerPart = 1000;

export function pushVarint(target: number[], value: number): void {
  expectCounter(value);
  let rest = value;
  while (rest >= 0x80) {
    target.push((rest % 0x80) | 0x80);
    rest = Math.floor(rest / 0x80);
  }
  target.push(rest);
}

function varintSize(value: number): number {
  expectCounter(value);
  let size = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) size += 1;
  return size;
}

/** Encodes rows as fields: tag, length, row. By default, they are the fields `kvs` of a `RangeResponse`. */
export function encodeRows(rows: readonly Uint8Array[], rowTag: number = tag.second): Uint8Array {
  let size = 0;
  for (const row of rows) size += 1 + varintSize(row.length) + row.length;
  const out = new Uint8Array(size);
  let at = 0;
  for (const row of rows) {
    out[at++] = rowTag;
    let rest = row.length;
    while (rest >= 0x80) {
      out[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    out[at++] = rest;
    out.set(row, at);
    at += row.length;
  }
  return out;
}

/** Larger responses are encoded in parts. */
const encodedAtOnceMax = 64 * 1024;
/** Estimated size of an operation in a response, without its pairs. */
const responseOpBytes = 32;

/** Estimates the encoded size of responses. Stops counting above `encodedAtOnceMax`. */
function estimatedBytes(responses: readonly ResponseOp[]): number {
  let left = encodedAtOnceMax;
  const count = (ops: readonly ResponseOp[]): void => {
    for (const { responseRange, responsePut, responseDeleteRange, responseTxn } of ops) {
      left -= responseOpBytes;
      if (left < 0) return;
      if (responseRange !== undefined) left -= bytesOf(responseRange.kvs, left);
      else if (responsePut?.prevKv !== undefined) left -= responsePut.prevKv.length;
      else if (responseDeleteRange !== undefined) left -= bytesOf(responseDeleteRange.prevKvs, left);
      else if (responseTxn !== undefined) count(responseTxn.responses);
    }
  };
  count(responses);
  return encodedAtOnceMax - left;
}

/** Tells whether the responses of a transaction have many pairs or operations. */
export const areLarge = (responses: readonly ResponseOp[] = []): boolean =>
  estimatedBytes(responses) > encodedAtOnceMax;

/** Returns the size of the rows. Stops counting above `max`. */
function bytesOf(rows: readonly Uint8Array[], max: number): number {
  let bytes = 0;
  for (let i = 0; i < rows.length && bytes <= max; i++) bytes += (rows[i] as Uint8Array).length;
  return bytes;
}

/** Tells whether the rows of a response should be encoded in parts. */
export const isLarge = (rows: readonly Uint8Array[] = []): boolean =>
  bytesOf(rows, encodedAtOnceMax) > encodedAtOnceMax;

type Parts = readonly Uint8Array[];

/** Returns a field that contains `parts`. */
function field(fieldTag: number, parts: Parts): Uint8Array[] {
  const head = [fieldTag];
  let size = 0;
  for (const part of parts) size += part.length;
  pushVarint(head, size);
  return [Uint8Array.from(head), ...parts];
}

function* rowParts(rows: readonly Uint8Array[], rowTag: number): Steps<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for (let from = 0; from < rows.length;) {
    let bytes = 0;
    let to = from;
    while (to < rows.length && to - from < rowsPerPart && bytes < bytesPerPart)
      bytes += (rows[to++] as Uint8Array).length;
    parts.push(encodeRows(rows.slice(from, to), rowTag));
    from = to;
    yield;
  }
  return parts;
}

function headerPart(header: ResponseHeader | undefined): Uint8Array[] {
  return header === undefined ? [] : field(tag.first, [encodeResponseHeader(header)]);
}

function* rangeParts({ header, kvs, more, count }: Partial<RangeResponse>): Steps<Uint8Array[]> {
  const tail: number[] = [];
  if (more === true) tail.push(0x18, 1);
  if (count !== undefined && count > 0) {
    tail.push(0x20);
    pushVarint(tail, count);
  }
  return [...headerPart(header), ...(yield* rowParts(kvs ?? [], tag.second)), Uint8Array.from(tail)];
}

/** Encodes a `DeleteRangeResponse`. */
export function* deleteRangeParts(response: Partial<DeleteRangeResponse>): Steps<Uint8Array[]> {
  const { header, deleted = 0, prevKvs = [] } = response;
  const count: number[] = [];
  if (deleted > 0) {
    count.push(0x10);
    pushVarint(count, deleted);
  }
  return [...headerPart(header), Uint8Array.from(count), ...(yield* rowParts(prevKvs, tag.third))];
}

function* largeOpParts(op: ResponseOp): Steps<Uint8Array[]> {
  if (op.responseRange !== undefined) return field(tag.first, yield* rangeParts(op.responseRange));
  if (op.responseDeleteRange !== undefined) return field(tag.third, yield* deleteRangeParts(op.responseDeleteRange));
  if (op.responseTxn !== undefined) return field(tag.fourth, yield* txnParts(op.responseTxn));
  return [encodeResponseOp(op)];
}

/** Encodes a `TxnResponse`. Joins small operations into one part, because a connection needs time for each part. */
export function* txnParts({ header, succeeded, responses = [] }: Partial<TxnResponse>): Steps<Uint8Array[]> {
  const parts = [headerPart(header), succeeded === true ? [Uint8Array.of(0x10, 1)] : []];
  for (let from = 0; from < responses.length;) {
    let to = from;
    for (let bytes = 0; to < responses.length; to++) {
      bytes += estimatedBytes([responses[to] as ResponseOp]);
      if (bytes > encodedAtOnceMax) break;
    }
    if (to > from) parts.push([encodeTxnResponse({ responses: responses.slice(from, to) })]);
    else parts.push(field(tag.third, yield* largeOpParts(responses[to++] as ResponseOp)));
    from = to;
    yield;
  }
  return parts.flat();
}
