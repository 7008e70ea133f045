/**
 * Codec of `raftpb.Message`, in the format of etcd 3.6. Fields are in ascending order. Numbers and booleans are always
 * written. Empty entries and contexts and a missing snapshot are omitted. etcd can read this format since version 3.4.
 *
 * | no. | field | no. | field | no. | field |
 * | --- | --- | --- | --- | --- | --- |
 * | 1 | type | 6 | index | 11 | rejectHint |
 * | 2 | to | 7 | entries | 12 | context |
 * | 3 | from | 8 | commit | 13 | vote |
 * | 4 | term | 9 | snapshot | 14 | responses (never sent; ignored) |
 * | 5 | logTerm | 10 | reject | | |
 *
 * For example, the empty heartbeat that keeps a stream open: `08 08 10 00 18 00 20 00 28 00 30 00 40 00 50 00 58 00 68
 * 00`.
 */
import { concatBytes, CorruptError, emptyBytes, type MemberId, noMember } from "@quorate/base";
import { type Entry, type Message, MessageType, type Snapshot } from "../types.ts";
import { encodeEntry, entrySize, readEntry, writeEntry } from "./entry.ts";
import { readSnapshot, snapshotSize, writeSnapshot } from "./snapshot.ts";
import { bytesSize, WireCursor, idSize, putBytes, putId, putUvarint, uvarintSize } from "./wire.ts";

/**
 * Maximum number of entries in one message. An append of etcd has at most 1 MiB of entries with at least 22 bytes each,
 * so about 48,000.
 */
export const messageEntriesMax = 65_536;

/**
 * A message with more entries is decoded in parts, so that decoding one and writing its entries to the log takes a few
 * milliseconds.
 */
export const entriesPerPart = 512;
/** A part ends after this number of bytes, too. Members send at most about 1 MiB, or one larger entry. */
export const bytesPerPart: number = 2 * 1024 * 1024;

/** Maximum number of fields besides the entries. etcd sends 13 at most. */
const otherFieldsMax = 1000;

/** Maximum size of the other fields of a message with very many entries. An append has no context and no snapshot. */
const otherBytesMax = 64 * 1024;

const noEntries: readonly Entry[] = [];
const cursor: WireCursor = new WireCursor(emptyBytes, 0, 0, "");

/**
 * Returns the encoded size of `message`. Encodes and caches the entries of an append, because the log and the messages
 * to other members need the same bytes.
 */
export function messageSize(message: Message): number {
  let size = 12 + idSize(message.to) + idSize(message.from) + idSize(message.vote);
  size += uvarintSize(message.term) + uvarintSize(message.logTerm) + uvarintSize(message.index);
  size += uvarintSize(message.commit) + uvarintSize(message.rejectHint);
  const append = message.type === MessageType.app;
  for (const entry of message.entries) {
    size += 1 + bytesSize(append ? encodeEntry(entry).length : entrySize(entry));
  }
  if (message.snapshot !== undefined) size += 1 + bytesSize(snapshotSize(message.snapshot));
  if (message.context.length !== 0) size += 1 + bytesSize(message.context.length);
  return size;
}

/** Writes `message` at `at`, and returns its end. Call `messageSize` before. */
export function writeMessage(message: Message, buffer: Uint8Array, at: number): number {
  buffer[at] = 0x08;
  buffer[at + 1] = message.type;
  buffer[at + 2] = 0x10;
  let next = putId(buffer, at + 3, message.to);
  buffer[next] = 0x18;
  next = putId(buffer, next + 1, message.from);
  buffer[next] = 0x20;
  next = putUvarint(buffer, next + 1, message.term);
  buffer[next] = 0x28;
  next = putUvarint(buffer, next + 1, message.logTerm);
  buffer[next] = 0x30;
  next = putUvarint(buffer, next + 1, message.index);
  for (const entry of message.entries) {
    buffer[next] = 0x3a;
    next = putUvarint(buffer, next + 1, entrySize(entry));
    next = writeEntry(entry, buffer, next);
  }
  buffer[next] = 0x40;
  next = putUvarint(buffer, next + 1, message.commit);
  if (message.snapshot !== undefined) {
    buffer[next] = 0x4a;
    next = putUvarint(buffer, next + 1, snapshotSize(message.snapshot));
    next = writeSnapshot(message.snapshot, buffer, next);
  }
  buffer[next] = 0x50;
  buffer[next + 1] = message.reject ? 1 : 0;
  buffer[next + 2] = 0x58;
  next = putUvarint(buffer, next + 3, message.rejectHint);
  if (message.context.length !== 0) next = putBytes(buffer, next, 0x62, message.context);
  buffer[next] = 0x68;
  return putId(buffer, next + 1, message.vote);
}

export function encodeMessage(message: Message): Uint8Array {
  const bytes = new Uint8Array(messageSize(message));
  writeMessage(message, bytes, 0);
  return bytes;
}

/**
 * Decodes a message of any etcd version in `[from, to)` of `bytes`. Fields can be missing. etcd 3.4 and 3.5 add an
 * empty snapshot to each message, which is ignored.
 *
 * Byte fields, also those of entries, are parts of `bytes`, so the caller must not change `bytes` afterwards. An
 * unknown message type is returned too, and Raft ignores it.
 *
 * @throws CorruptError for invalid bytes, a counter above the safe integers, or too many entries or fields.
 */
export function decodeMessage(
  bytes: Uint8Array,
  from = 0,
  to: number = bytes.length,
  where = "raftpb.Message",
): Message {
  const c = cursor;
  c.reset(bytes, from, to, where);
  let type = 0;
  let target: bigint = noMember;
  let sender: bigint = noMember;
  let term = 0;
  let logTerm = 0;
  let index = 0;
  let entries: Entry[] | undefined;
  let commit = 0;
  let snapshot: Snapshot | undefined;
  let reject = false;
  let rejectHint = 0;
  let context = emptyBytes;
  let vote: bigint = noMember;
  for (let tag = c.tag(); tag !== 0; tag = c.tag()) {
    switch (tag) {
      case 0x08:
        type = c.uint32();
        break;
      case 0x10:
        target = c.id();
        break;
      case 0x18:
        sender = c.id();
        break;
      case 0x20:
        term = c.uvarint();
        break;
      case 0x28:
        logTerm = c.uvarint();
        break;
      case 0x30:
        index = c.uvarint();
        break;
      case 0x3a: {
        const outer = c.enter();
        if (entries === undefined) entries = [];
        else if (entries.length === messageEntriesMax) c.fail("the message has too many entries");
        entries.push(readEntry(c));
        c.leave(outer);
        break;
      }
      case 0x40:
        commit = c.uvarint();
        break;
      case 0x4a: {
        const outer = c.enter();
        snapshot = readSnapshot(c);
        c.leave(outer);
        break;
      }
      case 0x50:
        reject = c.bool();
        break;
      case 0x58:
        rejectHint = c.uvarint();
        break;
      case 0x62:
        context = c.bytes();
        break;
      case 0x68:
        vote = c.id();
        break;
      default:
        c.skip(tag);
    }
  }
  if (type !== MessageType.snap && snapshot !== undefined && isEmpty(snapshot)) snapshot = undefined;
  return {
    type: type as MessageType,
    to: target as MemberId,
    from: sender as MemberId,
    term,
    logTerm,
    index,
    entries: entries ?? noEntries,
    commit,
    snapshot,
    reject,
    rejectHint,
    context,
    vote: vote as MemberId,
  };
}

/**
 * Divides a message into one or more messages with at most `entriesPerPart` entries and about 2 MiB each. The receiver can
 * process other work between them, and after this call. The result is the same as if the sender had sent several shorter
 * appends or proposals.
 *
 * @param partBytes A part ends after this number of bytes.
 * @returns a decoder that returns the last message, and yields those before it.
 * @throws CorruptError as `decodeMessage`, and if there are very many other fields, or if very many entries have other
 *   fields between them.
 */
export function decodeInParts(
  bytes: Uint8Array,
  partBytes: number = bytesPerPart,
): Generator<Message, Message, undefined> {
  return decodeParts(bytes, cutsOf(bytes, partBytes));
}

function* decodeParts(bytes: Uint8Array, cuts: readonly number[] | undefined): Generator<Message, Message, undefined> {
  if (cuts === undefined) return decodeMessage(bytes);
  const end = cuts[cuts.length - 1] as number;
  if ((cuts[0] as number) + bytes.length - end > otherBytesMax)
    throw new CorruptError("raftpb.Message", "the fields besides the entries are too large");
  const whole = decodeMessage(concatBytes([bytes.subarray(0, cuts[0]), bytes.subarray(end)]));
  let { index, logTerm } = whole;
  for (let i = 1; ; i++) {
    const { entries } = decodeMessage(bytes, cuts[i - 1], cuts[i]);
    const part = { ...whole, index, logTerm, entries };
    if (cuts[i] === end) return part;
    yield part;
    const last = entries[entries.length - 1] as Entry;
    index = last.index;
    logTerm = last.term;
  }
}

/**
 * Returns where the entries of an encoded message start, and where each part of them ends. Undefined if there is only one
 * part.
 */
function cutsOf(bytes: Uint8Array, partBytes: number): number[] | undefined {
  const c = cursor;
  c.reset(bytes, 0, bytes.length, "raftpb.Message");
  const cuts: number[] = [];
  let count = 0;
  let end = 0;
  /** The position and the number of entries at the start of the current part. */
  let partStart = 0;
  let partCount = 0;
  let others = 0;
  let isConsecutive = true;
  for (let at = 0, tag = c.tag(); tag !== 0; at = c.at, tag = c.tag()) {
    if (tag !== 0x3a) {
      others += 1;
      if (others > otherFieldsMax) c.fail("the message has too many fields");
      c.skip(tag);
      continue;
    }
    if (count === messageEntriesMax) c.fail("the message has too many entries");
    if (count === 0 || count === partCount + entriesPerPart || at >= partStart + partBytes) {
      cuts.push(at);
      partCount = count;
      partStart = at;
    }
    if (count > 0 && at !== end) isConsecutive = false;
    c.at = c.lengthEnd();
    end = c.at;
    count += 1;
  }
  if (cuts.length < 2) return undefined;
  if (!isConsecutive) c.fail("other fields are between the entries");
  cuts.push(end);
  return cuts;
}

function isEmpty(snapshot: Snapshot): boolean {
  return snapshot.metadata.index === 0 && snapshot.data.length === 0;
}
