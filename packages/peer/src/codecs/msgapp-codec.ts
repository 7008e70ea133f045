/**
 * The `msgapp` stream: only appends, without the fields that both sides already know. Integers have 8 bytes,
 * big-endian.
 *
 * ```
 * 00                                                        stream heartbeat
 * 01 | count | count x (length | raftpb.Entry) | commit     entries that continue the previous append
 * 02 | length | raftpb.Message                              a complete append
 * ```
 *
 * For each connection, both sides store the term and index of the last entry, at first 0 and 0. The next append usually
 * continues there. Example of an append with commit index 5 and no entries: `01 0000000000000000 0000000000000005`.
 */
import { CorruptError, emptyBytes, type LogIndex, type MemberId, noMember, type Steps, type Term } from "@quorate/base";
import {
  bytesPerPart,
  decodeEntry,
  type Entry,
  encodeEntry,
  entriesPerPart,
  type Message,
  messageEntriesMax,
  MessageType,
} from "@quorate/raft";
import type { ChunkBuilder } from "./chunk-builder.ts";
import { checkFrameSize, counterAt, FrameParser } from "./frame-parser.ts";
import { deliverMessage, type FrameEncoder, startParts, writeLengthAndMessage } from "./message-codec.ts";
import { ownedBytes } from "./owned-bytes.ts";

const where = "msgapp stream";
const kindHeartbeat = 0;
const kindEntries = 1;
const kindMessage = 2;

/** Returns the index that the next append continues after `message`. */
function lastIndexOf(message: Message): LogIndex {
  const last = message.entries[message.entries.length - 1];
  return last === undefined ? message.index : last.index;
}

/** Encodes the appends of one connection. */
export class MsgAppEncoder implements FrameEncoder {
  #term: Term = 0;
  #index: LogIndex = 0;

  heartbeat(out: ChunkBuilder): void {
    out.byte(kindHeartbeat);
  }

  message(message: Message, out: ChunkBuilder): void {
    const continues =
      this.#index === message.index && this.#term === message.logTerm && message.logTerm === message.term;
    if (!continues) {
      out.byte(kindMessage);
      writeLengthAndMessage(message, out);
      this.#term = message.term;
      this.#index = lastIndexOf(message);
      return;
    }
    const entries = message.entries;
    out.byte(kindEntries);
    out.counter(entries.length);
    for (const entry of entries) {
      const encoded = encodeEntry(entry);
      out.counter(encoded.length);
      out.bytes(encoded);
    }
    out.counter(message.commit);
    this.#index += entries.length;
  }
}

/** Decodes the appends of one connection. Ignores stream heartbeats. */
export class MsgAppDecoder extends FrameParser {
  readonly #to: MemberId;
  readonly #from: MemberId;
  readonly #onMessage: (message: Message) => void;
  #term: Term = 0;
  #index: LogIndex = 0;
  /** The number of bytes that `scan` has already checked in an incomplete frame. */
  #scanned = 0;
  #entriesLeft = 0;

  /** @param from the peer. @param to this member. */
  constructor(from: MemberId, to: MemberId, onMessage: (message: Message) => void) {
    super();
    this.#from = from;
    this.#to = to;
    this.#onMessage = onMessage;
  }

  protected override scan(buffer: Uint8Array, from: number, to: number): number {
    const kind = buffer[from];
    if (kind === kindHeartbeat) return from + 1;
    if (kind !== kindEntries && kind !== kindMessage) {
      throw new CorruptError(where, `failed to parse type ${kind} in msgappv2 stream`);
    }
    this.needed = 9;
    if (to - from < 9) return -1;
    if (kind === kindEntries) return this.#scanEntries(buffer, from, to);
    const length = counterAt(buffer, from + 1, where);
    checkFrameSize(length, where);
    this.needed = 9 + length;
    return to - from < this.needed ? -1 : from + this.needed;
  }

  #scanEntries(buffer: Uint8Array, from: number, to: number): number {
    if (this.#scanned === 0) {
      this.#scanned = 9;
      this.#entriesLeft = counterAt(buffer, from + 1, where);
      if (this.#entriesLeft > messageEntriesMax) throw new CorruptError(where, "error limit exceeded: entries");
    }
    const have = to - from;
    let scanned = this.#scanned;
    let left = this.#entriesLeft;
    let needed = scanned + 8;
    while (left > 0 && have >= needed) {
      const next = needed + counterAt(buffer, from + scanned, where);
      checkFrameSize(next, where);
      if (next > have) {
        needed = next;
        break;
      }
      scanned = next;
      needed = next + 8;
      left--;
    }
    if (left === 0 && have >= needed) {
      this.#scanned = 0;
      return from + needed;
    }
    // The lengths of the other entries and the commit index must still come, so make room for them now.
    needed += 8 * left;
    checkFrameSize(needed, where);
    this.#scanned = scanned;
    this.#entriesLeft = left;
    this.needed = needed;
    return -1;
  }

  protected override onFrame(buffer: Uint8Array, from: number, to: number, reused: boolean): Steps<void> | undefined {
    switch (buffer[from]) {
      case kindHeartbeat:
        return undefined;
      case kindEntries: {
        const count = counterAt(buffer, from + 1, where);
        const commit = counterAt(buffer, to - 8, where);
        const entries = new EntryReader(count === 0 ? emptyBytes : ownedBytes(buffer, from + 9, to - 8, reused));
        if (count > entriesPerPart || to - from > bytesPerPart)
          return startParts(this.#continuedInParts(entries, count, commit), this.#onMessage);
        this.#onMessage(this.#continued(entries.read(count), commit));
        return undefined;
      }
      default:
        return deliverMessage(buffer, from + 9, to, reused, (message) => {
          this.#term = message.term;
          this.#index = lastIndexOf(message);
          this.#onMessage(message);
        });
    }
  }

  /** Decodes an append with very many entries as several shorter ones. */
  *#continuedInParts(reader: EntryReader, count: number, commit: LogIndex): Generator<Message, Message, undefined> {
    for (let left = count; ;) {
      const entries = reader.read(Math.min(left, entriesPerPart));
      left -= entries.length;
      const message = this.#continued(entries, commit);
      if (left === 0) return message;
      yield message;
    }
  }

  #continued(entries: Entry[], commit: LogIndex): Message {
    const previous = this.#index;
    this.#index += entries.length;
    return {
      type: MessageType.app,
      to: this.#to,
      from: this.#from,
      term: this.#term,
      logTerm: this.#term,
      index: previous,
      entries,
      commit,
      snapshot: undefined,
      reject: false,
      rejectHint: 0,
      context: emptyBytes,
      vote: noMember,
    };
  }
}

/** Decodes entries, each with its length. They use the memory of `owned`. */
class EntryReader {
  readonly #owned: Uint8Array;
  #at = 0;

  constructor(owned: Uint8Array) {
    this.#owned = owned;
  }

  /** Returns the next entries: `count`, or fewer if they have more than about 2 MiB. */
  read(count: number): Entry[] {
    const owned = this.#owned;
    const entries: Entry[] = [];
    const end = this.#at + bytesPerPart;
    for (let i = 0; i < count && (i === 0 || this.#at < end); i++) {
      const start = this.#at + 8;
      this.#at = start + counterAt(owned, this.#at, where);
      entries.push(decodeEntry(owned, start, this.#at));
    }
    return entries;
  }
}
