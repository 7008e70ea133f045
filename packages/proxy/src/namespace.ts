import {
  decodeDeleteRangeResponse,
  decodeKeyValue,
  decodeLeaseTimeToLiveResponse,
  decodeRangeResponse,
  decodeRequestOp,
  decodeResponseOp,
  decodeTxnRequest,
  decodeTxnResponse,
  encodeDeleteRangeResponse,
  encodeKeyValue,
  encodeLeaseTimeToLiveResponse,
  encodeRangeResponse,
  encodeRequestOp,
  encodeResponseOp,
  encodeTxnRequest,
  encodeTxnResponse,
  KvError,
  type RangeResponse,
  type RequestOp,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from "@quorate/api";
import { concatBytes, equalBytes } from "@quorate/base";
import { prefixEnd } from "@quorate/client";
import { isOpenEnd, type EncodedRange } from "./key-range.ts";
import type { MessageShape } from "./message-parts.ts";

/** Protobuf tags of the fields 1 to 4 if they have a length. */
const tag = { first: 0x0a, second: 0x12, third: 0x1a, fourth: 0x22 } as const;

/**
 * Puts a prefix in front of all keys of requests, and removes it from the keys of responses. So clients see only keys
 * with this prefix.
 */
export class Namespace {
  readonly prefix: Uint8Array;
  readonly #end: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.prefix = prefix;
    this.#end = prefixEnd(prefix);
  }

  /** Without a prefix, messages need no changes. */
  get isEmpty(): boolean {
    return this.prefix.length === 0;
  }

  /** @throws KvError for an empty key, because the prefix itself would be a valid key. */
  key(key: Uint8Array): Uint8Array {
    if (this.isEmpty) return key;
    if (key.length === 0) throw new KvError("emptyKey");
    return concatBytes([this.prefix, key]);
  }

  range<T extends EncodedRange>(request: T): T {
    if (this.isEmpty) return request;
    const { rangeEnd } = request;
    const end = isOpenEnd(rangeEnd)
      ? this.#end
      : rangeEnd.length === 0
        ? rangeEnd
        : concatBytes([this.prefix, rangeEnd]);
    return { ...request, key: this.key(request.key), rangeEnd: end };
  }

  txn(request: TxnRequest): TxnRequest {
    if (this.isEmpty) return request;
    return {
      compare: request.compare.map((compare) => this.range(compare)),
      success: request.success.map((op) => this.#operation(op)),
      failure: request.failure.map((op) => this.#operation(op)),
    };
  }

  #operation(op: RequestOp): RequestOp {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = op;
    if (requestRange !== undefined) return { ...op, requestRange: this.range(requestRange) };
    if (requestPut !== undefined) return { ...op, requestPut: { ...requestPut, key: this.key(requestPut.key) } };
    if (requestDeleteRange !== undefined) return { ...op, requestDeleteRange: this.range(requestDeleteRange) };
    return requestTxn === undefined ? op : { ...op, requestTxn: this.txn(requestTxn) };
  }

  // Responses

  /** Tells whether a key of the cluster belongs to the namespace. */
  includes(key: Uint8Array): boolean {
    return equalBytes(key.subarray(0, this.prefix.length), this.prefix);
  }

  /** Removes the prefix from a key. */
  strip(key: Uint8Array): Uint8Array {
    return key.subarray(this.prefix.length);
  }

  /** The same for an encoded key-value pair. */
  stripPair(pair: Uint8Array): Uint8Array {
    const decoded = decodeKeyValue(pair);
    return encodeKeyValue({ ...decoded, key: this.strip(decoded.key) });
  }

  stripRange(response: RangeResponse): RangeResponse {
    return { ...response, kvs: response.kvs.map((pair) => this.stripPair(pair)) };
  }

  stripTxn(response: TxnResponse): TxnResponse {
    return { ...response, responses: response.responses.map((op) => this.#stripResponse(op)) };
  }

  #stripResponse(op: ResponseOp): ResponseOp {
    const { responseRange, responsePut, responseDeleteRange, responseTxn } = op;
    if (responseRange !== undefined) return { ...op, responseRange: this.stripRange(responseRange) };
    if (responsePut?.prevKv !== undefined) {
      return { ...op, responsePut: { ...responsePut, prevKv: this.stripPair(responsePut.prevKv) } };
    }
    if (responseDeleteRange !== undefined) {
      const prevKvs = responseDeleteRange.prevKvs.map((pair) => this.stripPair(pair));
      return { ...op, responseDeleteRange: { ...responseDeleteRange, prevKvs } };
    }
    return responseTxn === undefined ? op : { ...op, responseTxn: this.stripTxn(responseTxn) };
  }
  // The same for encoded messages, which can be long

  readonly encodedTxn: MessageShape = {
    convert: (part) => encodeTxnRequest(this.txn(decodeTxnRequest(part))),
    inner: { [tag.second]: () => this.#encodedOperation, [tag.third]: () => this.#encodedOperation },
  };
  readonly #encodedOperation: MessageShape = {
    convert: (part) => encodeRequestOp(this.#operation(decodeRequestOp(part))),
    inner: { [tag.fourth]: () => this.encodedTxn },
  };

  readonly encodedRangeResponse: MessageShape = {
    convert: (part) => encodeRangeResponse(this.stripRange(decodeRangeResponse(part))),
  };
  readonly encodedDeleteResponse: MessageShape = {
    convert: (part) => {
      const response = decodeDeleteRangeResponse(part);
      return encodeDeleteRangeResponse({ ...response, prevKvs: response.prevKvs.map((pair) => this.stripPair(pair)) });
    },
  };
  readonly encodedTxnResponse: MessageShape = {
    convert: (part) => encodeTxnResponse(this.stripTxn(decodeTxnResponse(part))),
    inner: { [tag.third]: () => this.#encodedResponse },
  };
  readonly #encodedResponse: MessageShape = {
    convert: (part) => encodeResponseOp(this.#stripResponse(decodeResponseOp(part))),
    inner: {
      [tag.first]: () => this.encodedRangeResponse,
      [tag.third]: () => this.encodedDeleteResponse,
      [tag.fourth]: () => this.encodedTxnResponse,
    },
  };
  /** Clients of other namespaces can use the same lease. Their keys are omitted. */
  readonly encodedLeaseResponse: MessageShape = {
    convert: (part) => {
      const response = decodeLeaseTimeToLiveResponse(part);
      const keys = response.keys.filter((key) => this.includes(key)).map((key) => this.strip(key));
      return encodeLeaseTimeToLiveResponse({ ...response, keys });
    },
  };
}
