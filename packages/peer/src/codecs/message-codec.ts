/**
 * The `message` stream: encoded `raftpb.Message`s, each with its length.
 *
 * ```
 * length, 8 bytes big-endian | message
 * 00 00 00 00 00 00 00 14    | 08 08 10 00 18 00 20 00 28 00 30 00 40 00 50 00 58 00 68 00   stream heartbeat
 * ```
 */
import { emptyBytes, noMember, type Steps } from "@quorate/base";
import {
  decodeInParts,
  decodeMessage,
  entriesPerPart,
  type Message,
  MessageType,
  messageSize,
  writeMessage,
} from "@quorate/raft";
import type { ChunkBuilder } from "./chunk-builder.ts";
import { checkFrameSize, counterAt, FrameParser } from "./frame-parser.ts";
import { ownedBytes } from "./owned-bytes.ts";

/** Encodes messages for one stream. It may have a state for each connection. */
export interface FrameEncoder {
  message(message: Message, out: ChunkBuilder): void;
  /** Writes a heartbeat of the stream. The reader ignores it. */
  heartbeat(out: ChunkBuilder): void;
}

const streamHeartbeat: Message = {
  type: MessageType.heartbeat,
  to: noMember,
  from: noMember,
  term: 0,
  logTerm: 0,
  index: 0,
  entries: [],
  commit: 0,
  snapshot: undefined,
  reject: false,
  rejectHint: 0,
  context: emptyBytes,
  vote: noMember,
};

/** Appends the length of `message`, and its bytes. */
export function writeLengthAndMessage(message: Message, out: ChunkBuilder): void {
  const size = messageSize(message);
  out.counter(size);
  out.reserve(size);
  out.used = writeMessage(message, out.scratch, out.used);
}

/** Encodes the message stream. It has no state. */
export const messageEncoder: FrameEncoder = {
  message: writeLengthAndMessage,
  heartbeat: (out) => writeLengthAndMessage(streamHeartbeat, out),
};

/** A shorter message cannot have more than `entriesPerPart` entries. */
const dividedBytesMin = 2 * entriesPerPart;

/**
 * Decodes the message in `[from, to)`. Copies the bytes if `reused`.
 *
 * @returns the rest of the work if the message has very many entries.
 */
export function deliverMessage(
  buffer: Uint8Array,
  from: number,
  to: number,
  reused: boolean,
  deliver: (message: Message) => void,
): Steps<void> | undefined {
  const bytes = ownedBytes(buffer, from, to, reused);
  if (bytes.length >= dividedBytesMin) return startParts(decodeInParts(bytes), deliver);
  deliver(decodeMessage(bytes));
  return undefined;
}

/** Delivers the first part of a message. @returns the delivery of the other parts, if there are any. */
export function startParts(
  parts: Generator<Message, Message, undefined>,
  deliver: (message: Message) => void,
): Steps<void> | undefined {
  const steps = deliverParts(parts, deliver);
  return steps.next().done === true ? undefined : steps;
}

function* deliverParts(
  parts: Generator<Message, Message, undefined>,
  deliver: (message: Message) => void,
): Steps<void> {
  for (;;) {
    const next = parts.next();
    deliver(next.value);
    if (next.done === true) return;
    yield;
  }
}

/** Decodes the message stream. Ignores stream heartbeats. */
export class MessageDecoder extends FrameParser {
  readonly #onMessage: (message: Message) => void;

  constructor(onMessage: (message: Message) => void) {
    super();
    this.#onMessage = onMessage;
  }

  protected override scan(buffer: Uint8Array, from: number, to: number): number {
    this.needed = 8;
    if (to - from < 8) return -1;
    const length = counterAt(buffer, from, "message stream");
    checkFrameSize(length, "message stream");
    this.needed = 8 + length;
    return to - from < this.needed ? -1 : from + this.needed;
  }

  protected override onFrame(buffer: Uint8Array, from: number, to: number, reused: boolean): Steps<void> | undefined {
    return deliverMessage(buffer, from + 8, to, reused, (message) => {
      const linkOnly = message.type === MessageType.heartbeat && message.from === noMember && message.to === noMember;
      if (!linkOnly) this.#onMessage(message);
    });
  }
}
