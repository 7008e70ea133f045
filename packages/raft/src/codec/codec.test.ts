import { concatBytes, CorruptError, emptyBytes, InvariantError, type MemberId, toMemberId } from "@quorate/base";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { describe, expect, test } from "vitest";
import {
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  type HardState,
  type Message,
  MessageType,
  newEntry,
  type Snapshot,
  type SnapshotMetadata,
} from "../types.ts";
import { newMessage } from "../message.ts";
import * as codec from "./index.ts";

const schema = protobuf.parse(
  `syntax = "proto2";
  message Entry { optional uint32 Type = 1; optional uint64 Term = 2; optional uint64 Index = 3; optional bytes Data = 4; }
  message HardState { optional uint64 term = 1; optional uint64 vote = 2; optional uint64 commit = 3; }
  message ConfState {
    repeated uint64 voters = 1; repeated uint64 learners = 2; repeated uint64 voters_outgoing = 3;
    repeated uint64 learners_next = 4; optional bool auto_leave = 5;
  }
  message SnapshotMetadata { optional ConfState conf_state = 1; optional uint64 index = 2; optional uint64 term = 3; }
  message Snapshot { optional bytes data = 1; optional SnapshotMetadata metadata = 2; }
  message Message {
    optional uint32 type = 1; optional uint64 to = 2; optional uint64 from = 3; optional uint64 term = 4;
    optional uint64 logTerm = 5; optional uint64 index = 6; repeated Entry entries = 7; optional uint64 commit = 8;
    optional Snapshot snapshot = 9; optional bool reject = 10; optional uint64 rejectHint = 11;
    optional bytes context = 12; optional uint64 vote = 13;
  }
  message ConfChange { optional uint64 id = 1; optional uint32 type = 2; optional uint64 node_id = 3; optional bytes context = 4; }
  message ConfChangeSingle { optional uint32 type = 1; optional uint64 node_id = 2; }
  message ConfChangeV2 { optional uint32 transition = 1; repeated ConfChangeSingle changes = 2; optional bytes context = 3; }`,
  { keepCase: true },
).root;

/** Decodes `bytes` with protobufjs. Returns 64-bit numbers as decimal strings, and bytes as hexadecimal. */
function decodeWithProtobufjs(type: string, bytes: Uint8Array): unknown {
  const known = schema.lookupType(type);
  return plain(known.toObject(known.decode(bytes), { longs: String, arrays: true }));
}

function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, plain(inner)]));
}

function encodeWithProtobufjs(type: string, value: object): Uint8Array {
  const known = schema.lookupType(type);
  return known.encode(known.fromObject(value)).finish();
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const fromHex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text.replaceAll(" ", ""), "hex"));

const counter = fc.oneof(
  fc.nat(300),
  fc.maxSafeNat(),
  fc.nat(53).map((bits) => 2 ** bits - 1),
);
const id = fc
  .oneof(fc.bigInt({ min: 0n, max: 300n }), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }))
  .map((value) => value as MemberId);
const bytes = fc.uint8Array({ maxLength: 200 });
const entry: fc.Arbitrary<Entry> = fc
  .tuple(fc.constantFrom(0, 1, 2), counter, counter, bytes)
  .map(([type, term, index, data]) => newEntry(type as 0 | 1 | 2, term, index, data));
const confState: fc.Arbitrary<ConfState> = fc.record({
  voters: fc.array(id, { maxLength: 5 }),
  learners: fc.array(id, { maxLength: 3 }),
  votersOutgoing: fc.array(id, { maxLength: 3 }),
  learnersNext: fc.array(id, { maxLength: 3 }),
  autoLeave: fc.boolean(),
});
const metadata: fc.Arbitrary<SnapshotMetadata> = fc.record({ confState, index: counter, term: counter });
const snapshot: fc.Arbitrary<Snapshot> = fc.record({ data: bytes, metadata });
const hardState: fc.Arbitrary<HardState> = fc.record({ term: counter, vote: id, commit: counter });
const message: fc.Arbitrary<Message> = fc
  .record({
    type: fc.constantFrom(...Object.values(MessageType)),
    to: id,
    from: id,
    term: counter,
    logTerm: counter,
    index: counter,
    entries: fc.array(entry, { maxLength: 4 }),
    commit: counter,
    snapshot: fc.option(snapshot, { nil: undefined }),
    reject: fc.boolean(),
    rejectHint: counter,
    context: bytes,
    vote: id,
  })
  .filter((m) => m.snapshot === undefined || m.snapshot.metadata.index > 0);

const entryObject = (e: Entry): object => ({
  Type: e.type,
  Term: String(e.term),
  Index: String(e.index),
  ...(e.data.length > 0 && { Data: e.data }),
});
const confStateObject = (s: ConfState): object => ({
  voters: s.voters.map(String),
  learners: s.learners.map(String),
  voters_outgoing: s.votersOutgoing.map(String),
  learners_next: s.learnersNext.map(String),
  auto_leave: s.autoLeave,
});
const metadataObject = (m: SnapshotMetadata): object => ({
  conf_state: confStateObject(m.confState),
  index: String(m.index),
  term: String(m.term),
});
const snapshotObject = (s: Snapshot): object => ({
  ...(s.data.length > 0 && { data: s.data }),
  metadata: metadataObject(s.metadata),
});
const messageObject = (m: Message): object => ({
  type: m.type,
  to: String(m.to),
  from: String(m.from),
  term: String(m.term),
  logTerm: String(m.logTerm),
  index: String(m.index),
  entries: m.entries.map(entryObject),
  commit: String(m.commit),
  ...(m.snapshot !== undefined && { snapshot: snapshotObject(m.snapshot) }),
  reject: m.reject,
  rejectHint: String(m.rejectHint),
  ...(m.context.length > 0 && { context: m.context }),
  vote: String(m.vote),
});
const changeObject = (c: ConfChange): object => ({
  id: String(c.id),
  type: c.type,
  node_id: String(c.nodeId),
  ...(c.context.length > 0 && { context: c.context }),
});
const changeV2Object = (c: ConfChangeV2): object => ({
  transition: c.transition,
  changes: c.changes.map((s) => ({ type: s.type, node_id: String(s.nodeId) })),
  ...(c.context.length > 0 && { context: c.context }),
});

/** Returns the entry without its cached encoding, for comparisons. */
const bare = (e: Entry): Entry => newEntry(e.type, e.term, e.index, e.data);
const bareMessage = (m: Message): Message => ({ ...m, entries: m.entries.map(bare) });

async function expectSameAsProtobufjs<T>(
  type: string,
  values: fc.Arbitrary<T>,
  toObject: (value: T) => object,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
  strip: (value: T) => T = (value) => value,
): Promise<void> {
  await fc.assert(
    fc.property(values, (value) => {
      const ours = encode(value);
      const object = toObject(value);
      expect(decodeWithProtobufjs(type, ours)).toEqual(plain(object));
      expect(hex(ours)).toBe(hex(encodeWithProtobufjs(type, object)));
      expect(strip(decode(ours))).toEqual(strip(value));
    }),
    { numRuns: 300 },
  );
}

describe("codecs have the same results as protobufjs", () => {
  test("entries are encoded and decoded like protobufjs does", () =>
    expectSameAsProtobufjs("Entry", entry, entryObject, codec.encodeEntry, codec.decodeEntry, bare));
  test("hard states are encoded and decoded like protobufjs does", async () => {
    await expectSameAsProtobufjs(
      "HardState",
      hardState,
      (s) => ({ term: String(s.term), vote: String(s.vote), commit: String(s.commit) }),
      codec.encodeHardState,
      codec.decodeHardState,
    );
  });
  test("configurations are encoded and decoded like protobufjs does", () =>
    expectSameAsProtobufjs("ConfState", confState, confStateObject, codec.encodeConfState, codec.decodeConfState));
  test("snapshot metadata is encoded and decoded like protobufjs does", () =>
    expectSameAsProtobufjs(
      "SnapshotMetadata",
      metadata,
      metadataObject,
      codec.encodeSnapshotMetadata,
      codec.decodeSnapshotMetadata,
    ));
  test("snapshots are encoded and decoded like protobufjs does", () =>
    expectSameAsProtobufjs("Snapshot", snapshot, snapshotObject, codec.encodeSnapshot, codec.decodeSnapshot));
  test("messages are encoded and decoded like protobufjs does", () =>
    expectSameAsProtobufjs("Message", message, messageObject, codec.encodeMessage, codec.decodeMessage, bareMessage));
  test("changes of members are encoded and decoded like protobufjs does", async () => {
    const change = fc.record({ id, type: fc.constantFrom(0, 1, 2, 3), nodeId: id, context: bytes });
    await expectSameAsProtobufjs(
      "ConfChange",
      change as fc.Arbitrary<ConfChange>,
      changeObject,
      codec.encodeConfChange,
      (b) => codec.decodeConfChange(b),
    );
  });
  test("joint changes of members are encoded and decoded like protobufjs does", async () => {
    const single = fc.record({ type: fc.constantFrom(0, 1, 2, 3), nodeId: id });
    const change = fc.record({
      transition: fc.constantFrom(0, 1, 2),
      changes: fc.array(single, { maxLength: 5 }),
      context: bytes,
    });
    await expectSameAsProtobufjs(
      "ConfChangeV2",
      change as fc.Arbitrary<ConfChangeV2>,
      changeV2Object,
      codec.encodeConfChangeV2,
      (b) => codec.decodeConfChangeV2(b),
    );
  });
});

describe("entries", () => {
  test("an entry is encoded only once", () => {
    const e = newEntry(0, 2, 6, fromHex("22080a026b3112027631a2060a08869cd280abbfe8de74"));
    const first = codec.encodeEntry(e);
    expect(hex(first)).toBe("080010021806221722080a026b3112027631a2060a08869cd280abbfe8de74");
    expect(codec.encodeEntry(e)).toBe(first);
  });

  test("large data from entryData is encoded in place, with the same bytes as other data", async () => {
    const size = fc.constantFrom(1, 32_767, 32_768, 70_000, 2_200_000);
    const header = fc.record({ type: fc.constantFrom(0, 1, 2), term: counter, index: counter, size });
    await fc.assert(
      fc.property(header, ({ type, term, index, size }) => {
        const data = codec.entryData(size);
        expect(data.every((byte) => byte === 0)).toBe(true);
        data.fill(7);
        const around = codec.encodeEntry(newEntry(type as 0 | 1 | 2, term, index, data));
        expect(around.buffer === data.buffer).toBe(size >= 32_768);
        const copied = codec.encodeEntry(newEntry(type as 0 | 1 | 2, term, index, data));
        expect(copied.buffer).not.toBe(data.buffer);
        expect(Buffer.compare(around, copied)).toBe(0);
        const decoded = codec.decodeEntry(around);
        expect([decoded.type, decoded.term, decoded.index]).toEqual([type, term, index]);
        expect(decoded.data.length).toBe(size);
        // The data was not overwritten, even if an entry uses only a part of it.
        expect(data.every((byte) => byte === 7)).toBe(true);
        const whole = codec.entryData(size).fill(9);
        const part = codec.encodeEntry(newEntry(0, term, index, whole.subarray(1)));
        expect(codec.decodeEntry(part).data.length).toBe(size - 1);
        expect(part.buffer).not.toBe(whole.buffer);
        expect(whole.every((byte) => byte === 9)).toBe(true);
      }),
      { numRuns: 30 },
    );
  });

  test.each([1, 700, 5000, 40_000])("an encoded entry holds its %i bytes of data only once", (size) => {
    const data = Uint8Array.from({ length: size }, (_, at) => at);
    const entry = newEntry(0, 1, 2, data);
    const { buffer } = codec.encodeEntry(entry);
    expect(entry.data.buffer).toBe(buffer);
    expect(Buffer.compare(entry.data, data)).toBe(0);
  });

  test("entries that share memory for their encodings do not overwrite each other", () => {
    const many = Array.from({ length: 500 }, (_, i) => newEntry(0, 1, i, new Uint8Array(700).fill(i)));
    for (const e of many) codec.encodeEntry(e);
    for (const e of many) {
      const back = codec.decodeEntry(codec.encodeEntry(e));
      expect(back.index).toBe(e.index);
      expect(hex(back.data)).toBe(hex(e.data));
    }
  });

  test("a decoded entry keeps its input as encoding only if it has etcd 3.6's format", () => {
    const canonical = fromHex("0800 1002 1806 2203 6b3d76");
    expect(codec.decodeEntry(canonical).encoded).toEqual(canonical);
    const others = [
      "1002 1806 2203 6b3d76", // without zero fields, as in etcd 3.7
      "1002 0800 1806 2203 6b3d76", // another order
      "0800 1002 1806 2200", // an empty field that is present
      "0800 1002 1806 2801", // an unknown field
      "0800 1082 00 1806", // a varint longer than needed
      "0800 1001 1002 1806", // a field twice
    ];
    for (const other of others) expect(codec.decodeEntry(fromHex(other)).encoded, other).toBeUndefined();
    expect(codec.decodeEntry(fromHex("0800 1002 1806 2801"))).toEqual(newEntry(0, 2, 6, emptyBytes));
  });

  test("an entry can be decoded from the middle of a buffer", () => {
    const buffer = fromHex("ffff 0801 1002 1806 22 01 61 ffff");
    const e = codec.decodeEntry(buffer, 2, 11);
    expect([e.type, e.term, e.index, hex(e.data), hex(e.encoded as Uint8Array)]).toEqual([
      1,
      2,
      6,
      "61",
      "080110021806220161",
    ]);
  });
});

describe("messages of real etcd", () => {
  test("the empty heartbeats of etcd 3.4, 3.6 and 3.7 are decoded to the same message", () => {
    const forms = [
      "08081000180020002800300040004a0a12080a0228001000180050005800",
      "0808100018002000280030004000500058006800",
      "0808",
    ];
    const heartbeats = forms.map((form) => codec.decodeMessage(fromHex(form)));
    expect(heartbeats[0]).toEqual(heartbeats[1]);
    expect(heartbeats[2]).toEqual(heartbeats[1]);
    expect(heartbeats[0]?.snapshot).toBeUndefined();
    expect(hex(codec.encodeMessage(heartbeats[0] as Message))).toBe(forms[1]);
  });

  test("a heartbeat of etcd 3.4 is decoded", () => {
    const m = codec.decodeMessage(
      fromHex(
        "0808 1098b5bcfbb4a7de9faa01 18bde9e9d2d8e3a992b401 2002 2800 3000 4000 4a0a12080a02280010001800 5000 5800",
      ),
    );
    expect(m.type).toBe(MessageType.heartbeat);
    expect(m.to).toBe(0xaa3f793b4f6f1a98n);
    expect(m.from).toBe(0xb424a71d8a5a74bdn);
    expect(m.term).toBe(2);
  });

  test("an entry of etcd with the removal of a member is decoded and encoded", () => {
    const e = codec.decodeEntry(fromHex("0801 1002 1806 2217 0886b683f4abbfe8de74 1001 18bde9e9d2d8e3a992b401"));
    const change = codec.decodeConfChange(e.data);
    expect(change).toEqual({
      id: 8412057777307966214n,
      type: 1,
      nodeId: 0xb424a71d8a5a74bdn,
      context: emptyBytes,
    });
    expect(hex(codec.encodeConfChange(change))).toBe(hex(e.data));
  });

  test("snapshot metadata of etcd with a learner is decoded and encoded", () => {
    const text = "0a1808bde9e9d2d8e3a992b4011098b5bcfbb4a7de9faa01280010a22a1803";
    const m = codec.decodeSnapshotMetadata(fromHex(text));
    expect(m.confState.voters).toEqual([0xb424a71d8a5a74bdn]);
    expect(m.confState.learners).toEqual([0xaa3f793b4f6f1a98n]);
    expect([m.index, m.term]).toEqual([5410, 3]);
    expect(hex(codec.encodeSnapshotMetadata(m))).toBe(text);
  });
});

describe("decoders", () => {
  test("decoders read packed lists of IDs", () => {
    const state = codec.decodeConfState(fromHex("0a03 01 ac02 1201 05"));
    expect(state.voters).toEqual([1n, 300n]);
    expect(state.learners).toEqual([5n]);
  });

  test("decoders refuse counters above the safe integers, and accept IDs with 64 bits", () => {
    const tooLarge = "8080808080808010"; // 2^53
    expect(() => codec.decodeEntry(fromHex(`18${tooLarge}`))).toThrow("a counter is out of range");
    expect(() => codec.decodeHardState(fromHex(`18${tooLarge}`))).toThrow(CorruptError);
    expect(() => codec.decodeMessage(fromHex(`30${tooLarge}`))).toThrow(CorruptError);
    expect(codec.decodeHardState(fromHex("10ffffffffffffffffff01")).vote).toBe(2n ** 64n - 1n);
    expect(codec.decodeEntry(fromHex("18ffffffffffffff0f")).index).toBe(Number.MAX_SAFE_INTEGER);
  });

  test("decoders refuse unknown types, except of messages", () => {
    expect(() => codec.decodeEntry(fromHex("0803"))).toThrow("entry type 3 is unknown");
    expect(() => codec.decodeConfChange(fromHex("1004"))).toThrow("configuration change type 4 is unknown");
    expect(codec.decodeMessage(fromHex("0863")).type).toBe(99);
  });

  test("decoders skip unknown fields of all wire types, including nested groups", () => {
    const unknown = "7801 7900000000000000 00 7a0261ff 7d00000000 7b 83 01 0801 84 01 7c";
    const e = codec.decodeEntry(fromHex(`${unknown} 1806`));
    expect(e.index).toBe(6);
    expect(() => codec.decodeEntry(fromHex("7b"))).toThrow("a group does not end");
    expect(() => codec.decodeEntry(fromHex("7b 84 01"))).toThrow("a group ends that was not started");
  });

  test("the parts of a message with very many entries have all of its fields and entries", () => {
    const entries = Array.from({ length: 1250 }, (_, i) => newEntry(0, 1 + i, 8 + i, Uint8Array.of(i & 255)));
    const to = toMemberId(1n);
    const from = toMemberId(2n);
    const fields = { to, from, term: 20_000, logTerm: 1, index: 7, commit: 9 };
    const message: Message = { ...newMessage(MessageType.app, to, from, 0), ...fields, entries };
    const bytes = codec.encodeMessage(message);
    const parts: Message[] = [];
    const steps = codec.decodeInParts(bytes);
    for (let next = steps.next(); parts.push(next.value) > 0 && next.done !== true; next = steps.next());
    expect(parts.map((part) => [part.index, part.logTerm, part.entries.length])).toEqual([
      [7, 1, 512],
      [7 + 512, 512, 512],
      [7 + 1024, 1024, 1250 - 1024],
    ]);
    for (const part of parts) expect(part).toMatchObject({ ...fields, index: part.index, logTerm: part.logTerm });
    expect(parts.flatMap((part) => part.entries.map(({ index }) => index))).toEqual(entries.map(({ index }) => index));

    const large = Array.from({ length: 5 }, (_, i) => newEntry(0, 1, 8 + i, new Uint8Array(1_500_000)));
    const divisions = codec.decodeInParts(codec.encodeMessage({ ...message, entries: large }));
    expect([divisions.next().value.entries.length, divisions.next().value.entries.length]).toEqual([2, 2]);
    expect(divisions.next()).toMatchObject({ done: true, value: { index: 11, entries: [{ index: 12 }] } });

    // Such a message could make the receiver decode all entries at once.
    const divided = concatBytes([bytes, codec.encodeMessage({ ...message, entries: entries.slice(0, 1) })]);
    expect(() => codec.decodeInParts(divided).next()).toThrow("other fields are between the entries");
  });

  test("a message with more entries or fields than etcd sends is refused early", () => {
    const mib = 1024 * 1024;
    /** Returns about `bytes` bytes with copies of one field. */
    const repeated = (field: string, bytes: number): Uint8Array => {
      const one = fromHex(field);
      const all = new Uint8Array(bytes - (bytes % one.length));
      for (let at = 0; at < all.length; at += one.length) all.set(one, at);
      return all;
    };
    const emptyEntry = "3a00";
    expect(() => codec.decodeMessage(repeated(emptyEntry, 20 * mib))).toThrow("the message has too many entries");
    const others = {
      "entries with unknown fields": "3a08 2800 2800 2800 2800",
      "empty contexts": "6200",
      "unknown fields": "7800",
      groups: "7b 7c",
      "empty snapshots": "4a00",
      voters: "4a06 1204 0a02 0801",
    };
    for (const [what, field] of Object.entries(others)) {
      expect(() => codec.decodeMessage(repeated(field, 20 * mib)), what).toThrow(/too many (entries|fields)$/);
      expect(() => codec.decodeInParts(repeated(field, 20 * mib)).next(), what).toThrow(/too many (entries|fields)$/);
    }
    const nested = (tag: number, inner: Uint8Array): Uint8Array => {
      const outer = new Uint8Array(codec.bytesSize(inner.length) + 1);
      codec.putBytes(outer, 0, tag, inner);
      return outer;
    };
    const packedVoters = nested(0x4a, nested(0x12, nested(0x0a, nested(0x0a, new Uint8Array(mib)))));
    expect(() => codec.decodeMessage(packedVoters)).toThrow("a list has too many IDs");
    const shortList = nested(0x4a, nested(0x12, nested(0x0a, nested(0x0a, new Uint8Array(9000)))));
    const manyLists = concatBytes(Array<Uint8Array>(100).fill(shortList));
    expect(() => codec.decodeMessage(manyLists)).toThrow("the message has too many fields");
  });

  test("an append of etcd with the greatest possible number of entries is decoded", () => {
    // 1 MiB of entries with a revocation of lease 0 each: 2 bytes, and a header with a short ID.
    const data = new Uint8Array(12);
    const entries = Array.from({ length: (1024 * 1024) / 22 }, () => newEntry(0, 1, 1, data));
    const append = codec.encodeMessage({ ...codec.decodeMessage(fromHex("0803")), entries });
    expect(append.length).toBeGreaterThan(1024 * 1024);
    expect(codec.decodeMessage(append).entries.length).toBe(47_662);
  });

  test("errors of decoders name the place", () => {
    expect(() => codec.decodeEntry(fromHex("2205"), 0, 2, "segment 3 at 40")).toThrow("segment 3 at 40: ");
  });

  test("decoders return a value or throw a CorruptError for random bytes", async () => {
    const decoders: ((b: Uint8Array) => unknown)[] = [
      (b) => codec.decodeEntry(b),
      (b) => codec.decodeMessage(b),
      (b) => codec.decodeSnapshot(b),
      (b) => codec.decodeHardState(b),
      (b) => codec.decodeConfChange(b),
      (b) => codec.decodeConfChangeV2(b),
    ];
    await fc.assert(
      fc.property(message, fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }), fc.nat(), (m, flips, cut) => {
        const valid = codec.encodeMessage(m);
        for (const [at, value] of flips) valid[at % valid.length] = value;
        const damaged = valid.subarray(0, cut % (valid.length + 1));
        for (const decode of decoders) {
          try {
            decode(damaged);
          } catch (error) {
            expect(error).toBeInstanceOf(CorruptError);
          }
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe("encoders", () => {
  test("messages contain the existing encodings of entries", () => {
    const e = newEntry(0, 2, 6, Uint8Array.of(1));
    e.encoded = fromHex("100218062201 aa");
    const m = codec.decodeMessage(fromHex("0803"));
    expect(hex(codec.encodeMessage({ ...m, entries: [e] }))).toContain("3a07100218062201aa");
  });

  test("encoding a message stores the encodings of its entries for appends, but not for forwarded proposals", () => {
    const m = codec.decodeMessage(emptyBytes);
    const proposed = newEntry(0, 0, 0, Uint8Array.of(1));
    codec.encodeMessage({ ...m, type: MessageType.prop, entries: [proposed] });
    expect(proposed.encoded).toBeUndefined();
    const appended = newEntry(0, 1, 1, Uint8Array.of(1));
    codec.encodeMessage({ ...m, type: MessageType.app, entries: [appended] });
    expect(appended.encoded).toBeDefined();
  });

  test("encoders refuse numbers that are not safe integers", () => {
    // This encoder writes without computing the size first.
    const state = { term: 1, vote: 0n as MemberId, commit: Number.POSITIVE_INFINITY };
    expect(() => codec.writeHardState(state, new Uint8Array(32), 0)).toThrow(InvariantError);
    for (const index of [-1, 0.5, 2 ** 53, Number.NaN, Number.POSITIVE_INFINITY]) {
      expect(() => codec.encodeHardState({ term: 1, vote: 0n as MemberId, commit: index }), String(index)).toThrow();
    }
  });
});
