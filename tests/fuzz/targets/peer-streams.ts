/** Streams between members: message and append streams, their chunked encoding, and the response before them. */
import type { Socket } from "node:net";
import { concatBytes, CorruptError, noMember, runAtOnce, type Steps, toMemberId, utf8Encode } from "@quorate/base";
import {
  decodeConfChange,
  decodeConfChangeV2,
  decodeMessage,
  encodeConfChange,
  encodeConfChangeV2,
  encodeMessage,
  type Message,
  MessageType,
  newEntry,
} from "@quorate/raft";
import {
  ChunkBuilder,
  ChunkedBody,
  MessageDecoder,
  messageEncoder,
  messageWith,
  MsgAppDecoder,
  MsgAppEncoder,
  ResponseSplitter,
} from "@quorate/peer/testing";
import { expectStable, readInParts } from "../engine/cuts.ts";
import { mutatedMessage } from "../engine/protobuf.ts";
import { chunkedBodyOf } from "../engine/http-connection.ts";
import { expectSame, refusalOr, type Target } from "../engine/target.ts";

const members = { from: toMemberId(1n), to: toMemberId(2n) };

const append = (index: number): Message =>
  messageWith({
    ...members,
    type: MessageType.app,
    term: 3,
    logTerm: 3,
    index,
    commit: 4,
    entries: [newEntry(0, 3, index + 1, utf8Encode("data")), newEntry(1, 3, index + 2, utf8Encode("change"))],
  });

const snapshot: Message = messageWith({
  ...members,
  type: MessageType.snap,
  term: 5,
  snapshot: {
    data: utf8Encode("{}"),
    metadata: {
      confState: {
        voters: [members.from],
        learners: [members.to],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      },
      index: 9,
      term: 5,
    },
  },
});

interface FrameParser {
  push(bytes: Uint8Array): void;
  /** Undefined if all work is done in `push`. */
  finish?(): Steps<void>;
}

/** The parser may not keep the memory of a part, so the part is overwritten after each call. */
function pushAll(parser: FrameParser, parts: readonly Buffer[]): string {
  const end = refusalOr([CorruptError], () => {
    for (const part of parts) {
      parser.push(part);
      part.fill(0xee);
      if (parser.finish !== undefined) runAtOnce(parser.finish());
    }
  });
  return end ?? "read";
}

function streamOf(messages: readonly Message[], encoder: typeof messageEncoder): Uint8Array {
  const out = new ChunkBuilder();
  for (const message of messages) encoder.message(message, out);
  encoder.heartbeat(out);
  // Without the chunked encoding: the size and CR LF before the content, and CR LF after it.
  return concatBytes(out.take()).slice(10, -2);
}

type NewParser = (take: (message: Message) => void) => FrameParser;

/** Returns all messages. With fewer bytes, a parser may still wait where it refuses the whole input. */
function messagesOf(newParser: NewParser, parts: readonly Buffer[]): Message[] {
  const seen: Message[] = [];
  const parser = newParser((message) => void seen.push(message));
  pushAll(parser, parts);
  return seen;
}

/** Reads a stream. Members send such messages, so what our encoder writes for them must have the same meaning. */
function readStream(
  input: Uint8Array,
  newParser: NewParser,
  encoder: typeof messageEncoder,
  isSent: (message: Message) => boolean,
): void {
  const asText = (messages: readonly Message[]): string[] =>
    messages.map((message) => Buffer.from(encodeMessage(message)).toString("hex"));
  const messages: Message[] = [];
  const seen = readInParts(input, (parts) => {
    messages.splice(0, messages.length, ...messagesOf(newParser, parts));
    return asText(messages);
  });
  if (!messages.every(isSent)) return;
  const again = messagesOf(newParser, [Buffer.from(streamOf(messages, encoder))]);
  expectSame(asText(again), seen, "the encoded messages differ from the decoded ones");
}

/** The encoder writes one byte for the type. */
const hasKnownType = ({ type }: Message): boolean => type < 128;

const isAppend = ({ type, from, to, snapshot, context, reject, rejectHint, vote }: Message): boolean =>
  type === MessageType.app &&
  from === members.from &&
  to === members.to &&
  snapshot === undefined &&
  context.length + rejectHint === 0 &&
  !reject &&
  vote === noMember;

export const messageStream: Target = {
  name: "message-stream",
  seeds: () => [streamOf([append(7), snapshot], messageEncoder)],
  run: (input) => readStream(input, (take) => new MessageDecoder(take), messageEncoder, hasKnownType),
};

export const appendStream: Target = {
  name: "append-stream",
  seeds: () => [streamOf([append(7), append(9), append(11)], new MsgAppEncoder())],
  run: (input) =>
    readStream(input, (take) => new MsgAppDecoder(members.from, members.to, take), new MsgAppEncoder(), isAppend),
};

/** Messages in POST requests and in streams, and the changes of members in their entries. */
export const raftMessages: Target = {
  name: "raft-messages",
  seeds: () => [encodeMessage(append(7)), encodeMessage(snapshot)],
  mutate: mutatedMessage,
  run(input) {
    const message = refusalOr([CorruptError], () => decodeMessage(input));
    if (typeof message !== "string" && hasKnownType(message)) expectStable(message, encodeMessage, decodeMessage);
    const change = refusalOr([CorruptError], () => decodeConfChange(input));
    if (typeof change !== "string") expectStable(change, encodeConfChange, decodeConfChange);
    const joint = refusalOr([CorruptError], () => decodeConfChangeV2(input));
    if (typeof joint !== "string") expectStable(joint, encodeConfChangeV2, decodeConfChangeV2);
  },
};

export const chunkedBody: Target = {
  name: "chunked-body",
  words: ["\r\n", "0\r\n\r\n", ";"],
  seeds: () => [utf8Encode("5\r\nhello\r\nA;name=value\r\n0123456789\r\n0\r\nName: value\r\n\r\n")],
  microsecondsPerByte: 10,
  run: async (input) => {
    const ours = readInParts(input, (parts) => {
      let data = "";
      const body = new ChunkedBody((bytes) => {
        data += Buffer.from(bytes).toString("latin1");
      });
      const end = pushAll(body, parts);
      return { data, end, over: body.over };
    });
    const expected = await chunkedBodyOf(input);
    if (expected !== undefined) expectSame([ours.over, ours.data], [true, expected], "Node reads another body");
  },
};

/** Separates the head of a response from its body. */
export const responseHead: Target = {
  name: "response-head",
  words: ["HTTP/1.1 100 Continue\r\n\r\n", "HTTP/1.1 200 OK\r\n", "\r\n\r\n"],
  seeds: () => [utf8Encode("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nA: b\r\n\r\nbody")],
  run: (input) =>
    void readInParts(input, (parts) => {
      const heads: Uint8Array[] = [];
      const body: Uint8Array[] = [];
      const splitter = new ResponseSplitter();
      splitter.attach({ push: (bytes: Uint8Array) => heads.push(Uint8Array.from(bytes)) } as unknown as Socket);
      const { onread } = splitter;
      for (const part of parts) {
        for (let at = 0; at < part.length; at += onread.buffer.length) {
          const piece = part.subarray(at, at + onread.buffer.length);
          onread.buffer.set(piece);
          onread.callback(piece.length, onread.buffer);
        }
      }
      splitter.readBody((bytes) => void body.push(Uint8Array.from(bytes)));
      return [concatBytes(heads), concatBytes(body)];
    }),
};
