/** Bytes that are expensive to parse, sent at once on one connection. */
import { connect } from "node:net";
import { encodeRangeRequest } from "@quorate/api";
import { clientPreface, frame, grpcMessage, HpackEncoder, settingsFrame, uint32 } from "@quorate/grpc/testing";
import { pause } from "../support/index.ts";
import { requestHead } from "./crowds.ts";
import type { LargeStream } from "./largest-streams.ts";

const megabytes = 4;
const frameType = { data: 0, headers: 1, windowUpdate: 8, continuation: 9 } as const;
const initialWindow = 4;
const endStream = 1;
const endHeaders = 4;
const frameBytesMax = 16_384;
const observedMs = 1500;

const repeated = (text: string): Buffer => Buffer.alloc(megabytes * 2 ** 20, text);

/** Returns a header block of 64 KB: a field with a name of 4,000 bytes, and then 30,000 fields with the same name. */
function longNames(): Buffer {
  const name = Buffer.alloc(4000, "a");
  const length = Buffer.of(127, ((name.length - 127) & 127) | 128, (name.length - 127) >> 7);
  const first = Buffer.concat([Buffer.of(0x40), length, name, Buffer.of(0)]);
  const block = Buffer.concat([first, Buffer.alloc(60_000, Buffer.of(0x7e, 0))]);
  const frames: Buffer[] = [];
  for (let at = 0; at < block.length; at += frameBytesMax) {
    const type = at === 0 ? frameType.headers : frameType.continuation;
    const flags = at + frameBytesMax >= block.length ? endHeaders : 0;
    frames.push(frame(type, flags, 1, block.subarray(at, at + frameBytesMax)));
  }
  return Buffer.concat([clientPreface, settingsFrame(), ...frames]);
}

/** Returns 20,000 reads whose responses must wait, because the windows of their streams are closed. */
function blockedReads(): Buffer {
  const encoder = new HpackEncoder();
  const read = grpcMessage(encodeRangeRequest({ key: Buffer.from("absent") }));
  const calls = Array.from({ length: 20_000 }, (_, i) => [
    requestHead(2 * i + 1, "Range", encoder),
    frame(frameType.data, endStream, 2 * i + 1, read),
  ]);
  const windows = [settingsFrame([initialWindow, 0]), frame(frameType.windowUpdate, 0, 0, uint32(2 ** 30))];
  return Buffer.concat([clientPreface, ...windows, ...calls.flat()]);
}

/** @param parts each one is followed by a pause. */
const flood = (what: string, ...parts: readonly (() => Buffer)[]): LargeStream => ({
  what,
  run: async (url) => {
    const socket = connect(Number(new URL(url).port), "127.0.0.1");
    socket.on("error", () => undefined).resume();
    for (const part of parts) {
      socket.write(part());
      await pause(observedMs);
    }
    socket.destroy();
    return "ok";
  },
});

const chunked = "GET /health HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";

export const rawFloods: readonly LargeStream[] = [
  flood("30,000 headers with the same long name", longNames),
  flood("20,000 responses whose windows open at once", blockedReads, () => settingsFrame([initialWindow, 1000])),
  flood("HTTP/1.1 requests without a host", () => repeated("GET / HTTP/1.1\r\n\r\n")),
  flood("HTTP/1.1 requests that Node refuses", () => repeated("GET / HTTP/1.1\r\nHost:\r\nExpect:x\r\n\r\n")),
  flood("HTTP/1.1 body in chunks of one byte", () => Buffer.concat([Buffer.from(chunked), repeated("1\r\nx\r\n")])),
];
