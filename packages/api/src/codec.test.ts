import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { InvariantError } from "@quorate/base";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { describe, expect, test } from "vitest";
import * as auth from "./gen/auth.gen.ts";
import * as election from "./gen/election.gen.ts";
import * as health from "./gen/health.gen.ts";
import * as kv from "./gen/kv.gen.ts";
import * as lease from "./gen/lease.gen.ts";
import * as legacy from "./gen/legacy.gen.ts";
import * as lock from "./gen/lock.gen.ts";
import * as membership from "./gen/membership.gen.ts";
import * as quorate from "./gen/quorate.gen.ts";
import * as internal from "./gen/raft_internal.gen.ts";
import * as rpc from "./gen/rpc.gen.ts";
import * as trust from "./gen/trust.gen.ts";
import { decodeCommitted, ProtoError } from "./wire.ts";

const protoDir = join(dirname(fileURLToPath(import.meta.url)), "../proto");
const root = new protobuf.Root();
root.resolvePath = (_origin, target) => join(protoDir, target);
root.loadSync(
  readdirSync(protoDir).filter((f) => f.endsWith(".proto")),
  { keepCase: true },
);
root.resolveAll();

type Codec = Record<string, unknown>;
const modules: Record<string, Codec> = {
  "auth.proto": auth,
  "election.proto": election,
  "health.proto": health,
  "kv.proto": kv,
  "lease.proto": lease,
  "legacy.proto": legacy,
  "lock.proto": lock,
  "membership.proto": membership,
  "quorate.proto": quorate,
  "trust.proto": trust,
  "raft_internal.proto": internal,
  "rpc.proto": rpc,
};

function* typesIn(namespace: protobuf.NamespaceBase): Generator<protobuf.Type> {
  for (const nested of namespace.nestedArray) {
    if (nested instanceof protobuf.Type) yield nested;
    if (nested instanceof protobuf.Namespace) yield* typesIn(nested);
  }
}

const smallOrHuge = fc.oneof(
  fc.integer({ min: 1, max: 300 }),
  fc.integer({ min: 1, max: 2 ** 31 - 1 }),
  fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
);

function scalar(field: protobuf.Field): fc.Arbitrary<unknown> {
  if (field.resolvedType instanceof protobuf.Enum)
    return fc.constantFrom(...Object.values(field.resolvedType.values).filter((v) => v !== 0));
  switch (field.type) {
    case "bool":
      return fc.constant(true);
    case "string":
      return fc.string({ minLength: 1, unit: "grapheme" });
    case "bytes":
      return fc.uint8Array({ minLength: 1, maxLength: 40 });
    case "int32":
    case "uint32":
      return fc.integer({ min: 1, max: 2 ** 31 - 1 });
    case "int64":
      return fc.oneof(smallOrHuge, fc.integer({ min: -(2 ** 53) + 1, max: -1 })).map((n) => BigInt(n).toString());
    case "uint64":
      return smallOrHuge.map((n) => BigInt(n).toString());
    default:
      throw new Error(`no generator for ${field.type}`);
  }
}

function message(type: protobuf.Type, depth: number): fc.Arbitrary<Record<string, unknown>> {
  const shape: Record<string, fc.Arbitrary<unknown>> = {};
  const required: string[] = [];
  const oneofs = new Set<string>();
  for (const field of type.fieldsArray) {
    const nested = field.resolvedType instanceof protobuf.Type ? field.resolvedType : undefined;
    if (nested !== undefined && depth === 0) continue;
    // Use at most one member of each oneof, because two libraries may encode several in a different order.
    if (field.partOf !== null && field.partOf !== undefined) {
      if (oneofs.has(field.partOf.name) && depth % 2 === 0) continue;
      oneofs.add(field.partOf.name);
      if (type.fieldsArray.some((f) => f !== field && f.partOf === field.partOf && shape[f.name] !== undefined))
        continue;
    }
    const value = nested === undefined ? scalar(field) : message(nested, depth - 1);
    shape[field.name] = field.map
      ? fc.dictionary(fc.string({ minLength: 1, maxLength: 3 }), value, { maxKeys: 3, noNullPrototype: true })
      : field.repeated
        ? fc.array(value, { minLength: 1, maxLength: 3 })
        : value;
    if (field.required) required.push(field.name);
  }
  return fc.record(shape, { requiredKeys: required });
}

const sourceFile = (type: protobuf.Type): string => (type.filename ?? "").replace(/^.*[\\/]/, "");

describe("generated codecs agree with protobufjs", () => {
  const types = [...typesIn(root)];
  test("the test of the generated codecs finds more than 120 message types", () => {
    expect(types.length).toBeGreaterThan(120);
  });
  for (const type of types) {
    const codec = modules[sourceFile(type)];
    if (codec === undefined) throw new Error(`no module for ${type.fullName}`);
    const encode = codec[`encode${type.name}`] as (m: unknown) => Uint8Array;
    const decode = codec[`decode${type.name}`] as (bytes: Uint8Array) => unknown;
    test(`${type.fullName} has the same encoding as in protobufjs`, async () => {
      await fc.assert(
        fc.property(message(type, 3), (value) => {
          const theirs = type.encode(type.fromObject(value)).finish();
          expect(Buffer.from(encode(decode(theirs))).toString("hex")).toBe(Buffer.from(theirs).toString("hex"));
        }),
        { numRuns: 40 },
      );
    });
  }
});

/** Numbers that no encoder may accept. */
const noCounters = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN, 0.5, -1.5, 2 ** 53, -(2 ** 53)];

describe("generated encoders", () => {
  test("an encoder refuses unsafe integers and fractions in each field of each message", () => {
    let fields = 0;
    for (const type of typesIn(root)) {
      const codec = modules[sourceFile(type)] as Codec;
      const encode = codec[`encode${type.name}`] as (m: unknown) => Uint8Array;
      const empty = (codec[`new${type.name}`] as () => Record<string, unknown>)();
      for (const name of Object.keys(empty).filter((key) => typeof empty[key] === "number")) {
        fields += 1;
        for (const value of noCounters) expect(() => encode({ [name]: value })).toThrow(InvariantError);
      }
    }
    expect(fields).toBeGreaterThan(50);
  });
});

describe("wire format", () => {
  test("IDs keep all 64 bits in messages", () => {
    for (const id of [1n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n, 2n ** 63n, 2n ** 64n - 1n]) {
      const encoded = rpc.encodeMemberRemoveRequest({ id: id as rpc.MemberRemoveRequest["id"] });
      expect(rpc.decodeMemberRemoveRequest(encoded).id).toBe(id);
    }
    for (const id of [-1n, -(2n ** 63n), 2n ** 63n - 1n]) {
      const encoded = rpc.encodeLeaseRevokeRequest({ id: id as rpc.LeaseRevokeRequest["id"] });
      expect(rpc.decodeLeaseRevokeRequest(encoded).id).toBe(id);
    }
  });

  test("a decoder replaces a counter outside the safe integers with the nearest safe integer", () => {
    const max = Uint8Array.of(0x20, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f);
    expect(rpc.decodeRangeRequest(max).revision).toBe(Number.MAX_SAFE_INTEGER);
    const min = Uint8Array.of(0x20, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x01);
    expect(rpc.decodeRangeRequest(min).revision).toBe(Number.MIN_SAFE_INTEGER);
    expect(rpc.decodeRangeRequest(rpc.encodeRangeRequest({ revision: -7 })).revision).toBe(-7);
  });

  test("a decoder returns a message or throws a ProtoError for any bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        try {
          rpc.decodeTxnRequest(bytes);
          internal.decodeInternalRaftRequest(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(ProtoError);
        }
      }),
      { numRuns: 5000 },
    );
  });

  test("a decoder refuses 2,001 messages inside each other with a ProtoError, not with an exhausted call stack", () => {
    /** Each level is a `TxnRequest` with a `RequestOp`. */
    const nested = (levels: number): Uint8Array => {
      const heads: Buffer[] = [];
      let length = 0;
      for (let i = 0; i < levels; i++) {
        for (const tag of [0x22, 0x12]) {
          const size = Buffer.of((length & 127) | 128, ((length >> 7) & 127) | 128, ((length >> 14) & 127) | 128, 0);
          heads.push(Buffer.concat([Buffer.of(tag), size]));
          length += 5;
        }
      }
      return Buffer.concat(heads.reverse());
    };
    expect(rpc.decodeTxnRequest(nested(999)).success).toHaveLength(1);
    for (const levels of [1000, 20_000]) expect(() => rpc.decodeTxnRequest(nested(levels))).toThrow(ProtoError);
  });

  test("a request that some version of etcd refuses is refused, but applied if it is already in the log", () => {
    const key = [0x0a, 1, 0x6b];
    const groups = [...Array<number>(2001).fill(0x4b), ...Array<number>(2001).fill(0x4c)];
    const refused: readonly (readonly number[])[] = [
      [...key, 0x08, 1], // The key as a number.
      [...key, 0x8a, 0x80, 0x80, 0x80, 0x10, 1, 0x78], // A tag whose low 32 bits are those of the key.
      [...key, 0x18, ...Array<number>(9).fill(0x80), 2], // A lease with more than 64 bits.
      [...key, 0x4b, 0x54], // A group that ends as another one.
      [...key, ...groups],
    ];
    for (const bytes of refused) {
      expect(() => rpc.decodePutRequest(Uint8Array.from(bytes))).toThrow(ProtoError);
      expect(decodeCommitted(rpc.readPutRequest, Uint8Array.from(bytes)).key).toEqual(Uint8Array.of(0x6b));
    }
    // The next message is checked again.
    expect(() => rpc.decodePutRequest(Uint8Array.of(...key, 0x08, 1))).toThrow("field 1 has the wrong wire type 0");
  });

  test("hundreds of thousands of extra fields are refused, but applied if they are already in the log", () => {
    const repeated = (field: readonly number[]): Uint8Array => {
      const bytes = new Uint8Array(200_000 - (200_000 % field.length));
      for (let at = 0; at < bytes.length; at += field.length) bytes.set(field, at);
      return bytes;
    };
    const refused: readonly [(bytes: Uint8Array) => unknown, readonly number[]][] = [
      [rpc.decodePutRequest, [0x0a, 0]], // Keys.
      [rpc.decodeRangeRequest, [0x78, 0]], // Unknown fields.
      [rpc.decodeWatchCreateRequest, [0x28, 0]], // Filters.
      [rpc.decodeRequestOp, [0x12, 0]], // Puts, of which the last one counts.
    ];
    for (const [decode, field] of refused) expect(() => decode(repeated(field))).toThrow("too many fields");
    const filters = rpc.encodeWatchCreateRequest({ filters: Array<number>(200_000).fill(0) });
    expect(() => rpc.decodeWatchCreateRequest(filters)).toThrow("too many fields");
    const group = Buffer.concat([Buffer.of(0x7b), repeated([0x08, 0]), Buffer.of(0x7c)]);
    expect(() => rpc.decodeStatusRequest(group)).toThrow("too many fields");
    expect(decodeCommitted(rpc.readPutRequest, repeated([0x0a, 0])).key).toHaveLength(0);
    // Real messages repeat only fields that may be repeated.
    const header = { ...rpc.newResponseHeader(), revision: 7 };
    const members = Array.from({ length: 60_000 }, () => ({ ...rpc.newMember(), name: "m" }));
    const list = rpc.encodeMemberListResponse({ header, members });
    expect(rpc.decodeMemberListResponse(list).members).toHaveLength(60_000);
    const success = Array.from({ length: 60_000 }, () => ({ ...rpc.newRequestOp(), requestPut: rpc.newPutRequest() }));
    expect(rpc.decodeTxnRequest(rpc.encodeTxnRequest({ success })).success).toHaveLength(60_000);
    const deletion = rpc.encodeDeleteRangeResponse({
      header,
      deleted: 1,
      prevKvs: Array<Uint8Array>(60_000).fill(Uint8Array.of(1)),
    });
    expect(rpc.decodeDeleteRangeResponse(deletion.subarray(0)).prevKvs).toHaveLength(60_000);
  });

  test("a string above 64 KiB is refused, because decoding it takes long", () => {
    const named = (length: number): Uint8Array => rpc.encodeDowngradeRequest({ version: "3".repeat(length) });
    expect(rpc.decodeDowngradeRequest(named(65_536)).version).toHaveLength(65_536);
    expect(() => rpc.decodeDowngradeRequest(named(65_537))).toThrow("string is too long");
  });

  test("a message with several members of a oneof decodes to the last one", () => {
    const put = rpc.encodeRequestOp({ requestPut: { ...rpc.newPutRequest(), key: Uint8Array.of(1) } });
    const range = rpc.encodeRequestOp({ requestRange: { ...rpc.newRangeRequest(), key: Uint8Array.of(2) } });
    const both = rpc.decodeRequestOp(Uint8Array.from([...put, ...range]));
    expect(both.requestPut).toBeUndefined();
    expect(both.requestRange?.key).toEqual(Uint8Array.of(2));
  });

  test("a decoder refuses a string that is not UTF-8", () => {
    expect(() => rpc.decodeAuthRoleAddRequest(Uint8Array.of(0x0a, 1, 0xff))).toThrow(ProtoError);
  });
});
