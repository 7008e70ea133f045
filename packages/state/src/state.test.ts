import { type MemberId, toMemberId, utf8Encode, runAtOnce } from "@quorate/base";
import {
  decodeInternalRaftRequest,
  encodeInternalRaftRequest,
  encodePutRequest,
  encodeRequest,
  newInternalRaftRequest,
  newPutRequest,
  newRangeRequest,
  newRequest,
  newRequestOp,
  newCompare,
  newDeleteRangeRequest,
  newTxnRequest,
  ProtoError,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import { ConfChangeType } from "@quorate/raft";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { checkTxn, txnCost } from "./kv-checks.ts";
import { changeContext, encodeMemberJson, parseMemberJson } from "./member-record.ts";
import { ClusterMembership } from "./membership.ts";
import { confStateJson, parseConfState, AppliedState } from "./applied-state.ts";
import { checkV2Request, encodeRaftRequest, parseRaftRequest, readV2Request, RequestKind } from "./request.ts";
import { memoryTables } from "./testing/memory-tables.ts";
import { decodeV2Store, encodeV2Store } from "./v2-store.ts";
import { compareMinor, parseVersion } from "./version.ts";

const id = (n: number): MemberId => toMemberId(BigInt(n));
const record = (n: number, isLearner = false) => ({
  id: id(n),
  peerUrls: [`http://h:${n}`],
  isLearner,
  name: "",
  clientUrls: [],
});
const add = (n: number, isLearner = false) => ({
  type: isLearner ? ConfChangeType.addLearnerNode : ConfChangeType.addNode,
  nodeId: id(n),
  member: { record: record(n, isLearner), isPromote: false },
});
const promote = (n: number) => ({
  type: ConfChangeType.addNode,
  nodeId: id(n),
  member: { record: record(n), isPromote: true },
});
const remove = (n: number) => ({ type: ConfChangeType.removeNode, nodeId: id(n), member: undefined });

describe("requests in log entries", () => {
  test("encodeRaftRequest returns the same bytes as the generated codec", async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 1 }),
        fc.oneof(
          fc.uint8Array(),
          fc.constantFrom(32_700, 32_768, 100_000).map((size) => new Uint8Array(size).fill(7)),
        ),
        fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
        fc.constantFrom("", "root"),
        fc.nat(),
        (key, value, requestId, username, authRevision) => {
          const put = { ...newPutRequest(), key, value };
          const origin = Number(requestId >> 48n);
          const serial = Number(requestId & 0xffffffffffffn);
          const ours = encodeRaftRequest(RequestKind.put, encodePutRequest(put), {
            origin,
            serial,
            username,
            authRevision,
          });
          const header = { id: requestId as never, username, authRevision };
          const theirs = encodeInternalRaftRequest({ ...newInternalRaftRequest(), put, header });
          expect(Buffer.from(ours).equals(theirs)).toBe(true);
          const parsed = parseRaftRequest(ours);
          expect([parsed.origin, parsed.serial, parsed.kind]).toEqual([origin, serial, RequestKind.put]);
          expect([parsed.username, parsed.authRevision]).toEqual([username, authRevision]);
          const decoded = decodeInternalRaftRequest(ours).put;
          expect(decoded?.key).toEqual(key);
          expect(Buffer.compare(decoded?.value ?? key, value)).toBe(0);
        },
      ),
    );
  });

  test("parseRaftRequest decodes a request of the v2 store", () => {
    const encoded = encodeRequest({
      ...newRequest(),
      id: 0x1234_0000_0000_0007n as never,
      method: "PUT",
      path: "/0/version",
      val: "3.4.0",
    });
    const parsed = parseRaftRequest(encoded);
    expect([parsed.kind, parsed.origin, parsed.serial]).toEqual([RequestKind.v2, 0x1234, 7]);
  });

  test("only the start of a long path in the v2 store is decoded", () => {
    const encoded = encodeRequest({ ...newRequest(), method: "PUT", path: `/1/${"é".repeat(500)}`, val: "v" });
    const { method, path, value } = readV2Request(encoded);
    expect([method, path.slice(0, 4), path.length < 256, value]).toEqual(["PUT", "/1/é", true, utf8Encode("v")]);
  });

  test("a malformed request of the v2 store is refused before it is committed", () => {
    const encoded = encodeRequest({ ...newRequest(), method: "PUT", path: "/1/x", val: "v" });
    expect(() => checkV2Request(encoded, 100)).not.toThrow();
    const malformed: readonly (readonly number[])[] = [
      [0x2a, 1, 0x41], // The field `dir` as bytes.
      [0x20, 1], // The value as a number.
      [0x00, 1], // Field 0.
      [0x1a, 9, 0x41], // Cut short.
    ];
    for (const field of malformed)
      expect(() => checkV2Request(Uint8Array.of(...encoded, ...field), 100)).toThrow(ProtoError);
  });

  test("parseRaftRequest refuses a request with more fields than permitted", () => {
    const data = Uint8Array.from(Array<number[]>(200).fill([0x08, 1]).flat());
    expect(parseRaftRequest(data).kind).toBe(RequestKind.none);
    expect(() => parseRaftRequest(data, 100)).toThrow("too many fields");
  });

  test("parseRaftRequest returns the type `none` for the empty entry of a new leader", () => {
    expect(parseRaftRequest(new Uint8Array(0)).kind).toBe(RequestKind.none);
  });
});

describe("membership", () => {
  test("changes of members are checked in etcd's order", () => {
    const membership = new ClusterMembership(memoryTables(), 1);
    for (const n of [1, 2]) membership.apply(add(n));
    expect(membership.validate(add(1))).toBe("memberExist");
    expect(
      membership.validate({
        ...add(3),
        member: { record: { ...record(3), peerUrls: ["http://h:2"] }, isPromote: false },
      }),
    ).toBe("peerUrlExist");
    expect(membership.validate(promote(9))).toBe("memberNotFound");
    expect(membership.validate(promote(1))).toBe("memberNotLearner");
    membership.apply(add(4, true));
    expect(membership.validate(add(5, true))).toBe("tooManyLearners");
    expect(membership.validate(promote(4))).toBeUndefined();
    membership.apply(promote(4));
    expect(membership.get(id(4))?.isLearner).toBe(false);
    membership.apply(remove(4));
    expect(membership.validate(add(4))).toBe("memberNotFound");
    expect(membership.validate(remove(4))).toBe("memberNotFound");
    expect(membership.isRemoved(id(4))).toBe(true);
  });

  test("a learner stays a learner after an update of its URLs", () => {
    const membership = new ClusterMembership(memoryTables(), 1);
    membership.apply(add(1, true));
    const update = { ...record(1), peerUrls: ["http://other:1"] };
    membership.apply({ type: ConfChangeType.updateNode, nodeId: id(1), member: { record: update, isPromote: false } });
    expect(membership.get(id(1))).toMatchObject({ isLearner: true, peerUrls: ["http://other:1"] });
  });

  test("members, removed members and cluster version are the same after a restart", () => {
    const tables = memoryTables();
    const membership = new ClusterMembership(tables, 1);
    membership.apply(add(1));
    membership.apply(add(2));
    membership.setAttributes(id(2), "two", ["http://c:2"]);
    membership.apply(remove(1));
    membership.setClusterVersion("3.6.0");
    const again = new ClusterMembership(tables, 1);
    runAtOnce(again.load());
    expect(again.list()).toEqual(membership.list());
    expect(again.removed()).toEqual([id(1)]);
    expect(again.clusterVersion).toBe("3.6.0");
  });

  test("the JSON of a member has all 64 bits of the ID and Go's escapes", () => {
    const member = { ...record(1), id: toMemberId(2n ** 64n - 1n), name: "a<b>&", clientUrls: ["http://c:1"] };
    const json = encodeMemberJson(member);
    expect(json).toBe(
      '{"id":18446744073709551615,"peerURLs":["http://h:1"],"name":"a\\u003cb\\u003e\\u0026","clientURLs":["http://c:1"]}',
    );
    expect(parseMemberJson(utf8Encode(json)).record).toEqual(member);
    expect(parseMemberJson(changeContext(member, true)).isPromote).toBe(true);
  });

  test("members are the same after encoding and decoding as a v2 store", () => {
    const membership = new ClusterMembership(memoryTables(), 1);
    membership.apply(add(1));
    membership.apply(add(2, true));
    membership.apply(add(3));
    membership.apply(remove(3));
    membership.setAttributes(id(1), "one", ["http://c:1"]);
    membership.setClusterVersion("3.5.0");
    const decoded = decodeV2Store(encodeV2Store(membership));
    expect(decoded?.members).toEqual(membership.list());
    expect(decoded?.removed).toEqual([id(3)]);
    expect(decoded?.clusterVersion).toBe("3.5.0");
    expect(decodeV2Store(new Uint8Array(0))).toBeUndefined();
  });
});

describe("applied state", () => {
  test("the applied state is durable only after `write`", () => {
    const { meta } = memoryTables();
    const progress = new AppliedState(meta);
    progress.advance(7, 2);
    progress.setConfState({
      voters: [id(1)],
      learners: [id(2)],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    });
    expect(new AppliedState(meta).index).toBe(0);
    progress.write();
    const again = new AppliedState(meta);
    expect([again.index, again.term]).toEqual([7, 2]);
    expect(again.confState).toEqual(progress.confState);
    expect(() => again.advance(7, 2)).toThrow("the consistent index does not increase");
  });

  test.each([2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 53 - 1])(
    "index and term %i are the same after a restart",
    (counter) => {
      const { meta } = memoryTables();
      const progress = new AppliedState(meta);
      progress.advance(counter, counter);
      progress.write();
      const again = new AppliedState(meta);
      expect([again.index, again.term]).toEqual([counter, counter]);
    },
  );

  test("the JSON of a configuration keeps all 64 bits of the IDs", () => {
    const text = '{"voters":[18446744073709551615,3],"auto_leave":false}';
    expect(confStateJson(parseConfState(text))).toBe('{"voters":[3,18446744073709551615],"auto_leave":false}');
  });
});

describe("transaction checks", () => {
  const key = (text: string): Uint8Array => utf8Encode(text);
  const put = (k: string): RequestOp => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key: key(k) } });
  const del = (k: string, end = ""): RequestOp => ({
    ...newRequestOp(),
    requestDeleteRange: { ...newDeleteRangeRequest(), key: key(k), rangeEnd: key(end) },
  });
  const range = (k: string): RequestOp => ({ ...newRequestOp(), requestRange: { ...newRangeRequest(), key: key(k) } });
  const nested = (txn: Partial<TxnRequest>): RequestOp => ({
    ...newRequestOp(),
    requestTxn: { ...newTxnRequest(), ...txn },
  });
  const check = (txn: Partial<TxnRequest>) => runAtOnce(checkTxn({ ...newTxnRequest(), ...txn }, 128));

  test("a transaction is refused if a branch puts a key twice", () => {
    expect(check({ success: [put("a"), put("a")] })).toBe("duplicateKey");
    expect(check({ success: [put("a")], failure: [put("a")] })).toBeUndefined();
    expect(check({ failure: [put("a"), nested({ success: [put("a")] })] })).toBe("duplicateKey");
    expect(check({ success: [nested({ success: [put("a")], failure: [put("a")] })] })).toBeUndefined();
    expect(check({ success: [nested({ success: [put("a")] }), nested({ failure: [put("a")] })] })).toBe("duplicateKey");
  });

  test("a transaction is refused if a branch puts and deletes the same key", () => {
    expect(check({ success: [put("b"), del("a", "c")] })).toBe("duplicateKey");
    expect(check({ success: [put("c"), del("a", "c")] })).toBeUndefined();
    expect(check({ success: [put("b"), nested({ success: [del("b")] })] })).toBe("duplicateKey");
    expect(check({ success: [del("a", "c"), del("b")] })).toBeUndefined();
    // As in etcd, a nested transaction is only compared with earlier ones, and with the operations of this level.
    expect(check({ success: [nested({ success: [del("b")] }), nested({ success: [put("b")] })] })).toBe("duplicateKey");
    expect(check({ success: [nested({ success: [put("b")] }), nested({ success: [del("b")] })] })).toBeUndefined();
    expect(check({ success: [nested({ success: [put("b")] }), del("b")] })).toBe("duplicateKey");
    expect(check({ success: [range("a"), put("a")] })).toBeUndefined();
  });

  test("the limit of operations applies to each level, and nested levels have the rest of their parent's limit", () => {
    const many = (n: number): RequestOp[] => Array.from({ length: n }, (_unused, i) => put(`k${i}`));
    expect(check({ success: many(128) })).toBeUndefined();
    expect(check({ success: many(129) })).toBe("tooManyOps");
    expect(check({ success: [nested({ success: many(127) })] })).toBeUndefined();
    expect(check({ success: [nested({ success: many(128) })] })).toBe("tooManyOps");
  });

  const empty = newRequestOp();
  const tooWide = { failure: Array.from({ length: 129 }, () => range("a")) };
  const either = (one: RequestOp, other: RequestOp): RequestOp => nested({ success: [one], failure: [other] });

  test.each([
    ["its size before a compare", { ...tooWide, compare: [newCompare()] }, "tooManyOps"],
    ["a compare before an operation", { compare: [newCompare()], success: [empty] }, "emptyKey"],
    ["the success branch before the failure branch", { success: [empty], failure: [put("")] }, "keyNotFound"],
    ["a nested operation before a later one", { success: [nested({ failure: [empty] }), put("")] }, "keyNotFound"],
    ["an operation before a later nested size", { success: [put(""), nested(tooWide)] }, "emptyKey"],
    ["an operation before a duplicate key", { success: [put("a"), put("a")], failure: [empty] }, "keyNotFound"],
  ])("a transaction with two faults reports %s", (_what, txn, code) => {
    expect(check(txn)).toBe(code);
  });

  test.each([
    ["a delete in the other branch", [either(del("a"), put("a"))], undefined],
    ["a put deep in the other branch", [either(either(put("a"), put("a")), put("a"))], undefined],
    ["a delete without an end", [del("a", "\0"), put("b")], undefined],
    ["a delete in an earlier failure branch", [either(put("b"), del("a")), either(put("a"), put("c"))], "duplicateKey"],
    ["a later delete two levels above", [either(either(put("a"), put("b")), put("c")), del("a")], "duplicateKey"],
  ])("a transaction's put is checked as in etcd against %s", (_what, success, code) => {
    expect(check({ success })).toBe(code);
  });

  test("a transaction with an empty operation or an empty key is refused", () => {
    expect(check({ success: [newRequestOp()] })).toBe("keyNotFound");
    expect(check({ success: [put("")] })).toBe("emptyKey");
  });

  test("the cost of a transaction is that of its more expensive branch", () => {
    const txn = { ...newTxnRequest(), success: [put("a"), put("b")], failure: [put("c")] };
    expect(txnCost(txn)).toBe(2 * 257);
  });
});

test("versions are compared by major and minor number", () => {
  const at = (text: string) => parseVersion(text) ?? { major: 0, minor: 0, patch: 0 };
  expect(compareMinor(at("3.6.14"), at("3.6.0"))).toBe(0);
  expect(compareMinor(at("3.5.9"), at("3.6.0"))).toBeLessThan(0);
  expect(parseVersion("not_decided")).toBeUndefined();
  expect(parseVersion("3.6.0-rc.1+x")).toEqual({ major: 3, minor: 6, patch: 0 });
});
