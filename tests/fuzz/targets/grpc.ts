/** HTTP/2 frames, header blocks and gRPC messages. */
import { gzipSync } from "node:zlib";
import { concatBytes, utf8Encode } from "@quorate/base";
import {
  ConnectionError,
  frame,
  FrameReader,
  grpcMessage,
  HpackDecoder,
  HpackEncoder,
  MessageReader,
  settingsFrame,
} from "@quorate/grpc/testing";
import { readInParts } from "../engine/cuts.ts";
import { randomGrpcMessage } from "../engine/http2-frames.ts";
import { expectSame, refusalOr, type Target } from "../engine/target.ts";

/** Returns each frame as text, and the error at the end. */
function framesOf(parts: readonly Buffer[]): string[] {
  const seen: string[] = [];
  let data = "";
  const reader = new FrameReader({
    onFrame: (type, flags, stream, bytes, start, end) =>
      seen.push(`${type} ${flags} ${stream} ${bytes.toString("hex", start, end)}`),
    onDataStart: (flags, stream, length) => {
      data = `data ${flags} ${stream} ${length} `;
    },
    onDataPiece: (bytes, start, end) => {
      data += bytes.toString("hex", start, end);
    },
    onDataEnd: () => seen.push(data),
  });
  const end = refusalOr([ConnectionError], () => parts.forEach((part) => reader.feed(part)));
  return [...seen, end ?? "read"];
}

export const http2Frames: Target = {
  name: "http2-frames",
  seeds: () => [
    concatBytes([settingsFrame([4, 65_535]), frame(1, 4, 1, utf8Encode("block")), frame(0, 1, 1, utf8Encode("data"))]),
    frame(0, 8, 3, Uint8Array.of(2, 65, 66, 0, 0)),
  ],
  run: (input) => void readInParts(input, framesOf),
};

const listBytesMax = 2000;

/** The input has several header blocks, each after its length in one byte. */
export const headerBlocks: Target = {
  name: "hpack",
  seeds: () => {
    const encoder = new HpackEncoder();
    const lists = [
      [":method", "POST", ":path", "/etcdserverpb.KV/Range", "te", "trailers", "user-agent", "grpc-go/1.6"],
      [":status", "200", "x-bin", "AAEC", "authorization", "a.b.c", "grpc-timeout", "5S"],
    ];
    return lists.map((list) => {
      const block = Uint8Array.from(encoder.encode(list));
      return concatBytes([Uint8Array.of(block.length), block, Uint8Array.of(block.length), block]);
    });
  },
  run(input) {
    const decoder = new HpackDecoder(listBytesMax);
    const encoder = new HpackEncoder();
    const second = new HpackDecoder(Number.POSITIVE_INFINITY);
    for (let at = 0; at < input.length;) {
      const end = Math.min(input.length, at + 1 + (input[at] as number));
      const source = Buffer.from(input.buffer, input.byteOffset, input.length);
      const list = refusalOr([ConnectionError], () => decoder.decode(source, at + 1, end));
      if (typeof list === "string") return;
      const fields = list.fields.flatMap(({ name, value }) => [name, value]);
      const encoded = Buffer.from(encoder.encode(fields));
      const again = second.decode(encoded, 0, encoded.length).fields.flatMap(({ name, value }) => [name, value]);
      expectSame(again, fields, "the encoded fields differ from the decoded ones");
      at = end;
    }
  },
};

const messageBytesMax = 10_000;

/** The first byte selects the encoding of the call. */
export const grpcMessages: Target = {
  name: "grpc-messages",
  seeds: () => [
    concatBytes([Uint8Array.of(0), grpcMessage(utf8Encode("first")), grpcMessage(utf8Encode("second"))]),
    concatBytes([Uint8Array.of(1), grpcMessage(gzipSync("hello hello hello"), true), grpcMessage(new Uint8Array(0))]),
  ],
  mutate: (input, random) => concatBytes([input, randomGrpcMessage(random, 1.2 * messageBytesMax)]),
  run(input) {
    const encoding = [undefined, "gzip", "identity"][(input[0] ?? 0) % 3];
    readInParts(input.subarray(1), (parts) => {
      const seen: string[] = [];
      const sink = {
        takeMessage: (message: Uint8Array) => void seen.push(Buffer.from(message).toString("hex")),
        takeFault: (fault: { readonly code: number; readonly message: string }) =>
          void seen.push(`${fault.code} ${fault.message}`),
      };
      const reader = new MessageReader(sink, messageBytesMax, encoding);
      // The limit for each call depends on the parts.
      for (const part of parts) reader.feed(part, 0, part.length, Number.POSITIVE_INFINITY);
      return [...seen, reader.atBoundary];
    });
  },
};
