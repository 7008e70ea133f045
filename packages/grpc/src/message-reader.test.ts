import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type MessageFault, MessageReader } from "./message-reader.ts";
import { grpcMessage } from "./testing/raw-peer.ts";

function read(chunks: readonly Uint8Array[], bytesMax = 1000, encoding?: string) {
  const messages: Uint8Array[] = [];
  const faults: MessageFault[] = [];
  const sink = {
    takeMessage: (message: Uint8Array) => messages.push(message),
    takeFault: (fault: MessageFault) => faults.push(fault),
  };
  const reader = new MessageReader(sink, bytesMax, encoding);
  for (const chunk of chunks) reader.feed(Buffer.from(chunk), 0, chunk.length);
  return { messages: messages.map((message) => Buffer.from(message).toString("hex")), faults, reader };
}

describe("message reader", () => {
  test("messages are read correctly regardless of how their bytes are split into chunks", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 80 }), { maxLength: 6 }),
        fc.array(fc.nat({ max: 500 }), { maxLength: 8 }),
        (bodies, cuts) => {
          const whole = Buffer.concat(bodies.map((body) => grpcMessage(body)));
          const at = [0, ...cuts.filter((cut) => cut <= whole.length).sort((a, b) => a - b), whole.length];
          const chunks = at.slice(1).map((end, i) => whole.subarray(at[i], end));
          const { messages, faults, reader } = read(chunks);
          expect(messages).toEqual(bodies.map((body) => Buffer.from(body).toString("hex")));
          expect(faults).toEqual([]);
          expect(reader.atBoundary).toBe(true);
        },
      ),
    );
  });

  test("a message that lies in one chunk is not copied", () => {
    let message: Uint8Array | undefined;
    const reader = new MessageReader({ takeMessage: (m) => (message = m), takeFault: () => {} }, 100, undefined);
    const chunk = grpcMessage(Buffer.from("abc"));
    reader.feed(chunk, 0, chunk.length);
    expect(message?.buffer).toBe(chunk.buffer);
  });

  test("the reader allocates no memory for the announced length of a message", () => {
    const { reader } = read([Buffer.from([0, 0x7f, 0, 0, 0]).subarray(0, 5)], 0x7fff_ffff);
    expect(reader.heldBytes).toBe(0);
    expect(reader.atBoundary).toBe(false);
  });

  test("a message over the limit is refused with grpc-go's text as soon as its length is known", () => {
    const { faults } = read([Buffer.from([0, 0, 0, 0x03, 0xe9])], 1000);
    expect(faults).toEqual([{ code: 8, message: "grpc: received message larger than max (1001 vs. 1000)" }]);
  });

  test("one frame cannot contain many large compressed messages", () => {
    const message = grpcMessage(gzipSync(Buffer.alloc(1000)), true);
    const { messages, faults } = read([Buffer.concat(Array.from({ length: 8 }, () => message))], 1000, "gzip");
    expect(messages).toHaveLength(2);
    expect(faults).toMatchObject([{ code: 8 }]);
    const { messages: others } = read(Array(8).fill(message), 1000, "gzip");
    expect(others).toHaveLength(8);
  });

  test("a message with gzip encoding is decompressed", () => {
    const body = Buffer.alloc(500, "x");
    const { messages } = read([grpcMessage(gzipSync(body), true)], 1000, "gzip");
    expect(messages).toEqual([body.toString("hex")]);
  });

  test("a gzip bomb is refused when its output reaches the limit", () => {
    const { messages, faults } = read([grpcMessage(gzipSync(Buffer.alloc(1_000_000)), true)], 2000, "gzip");
    expect(messages).toEqual([]);
    expect(faults[0]?.code).toBe(8);
  });

  test("a compressed message is an INTERNAL error if the call has no encoding or the data is corrupt", () => {
    expect(read([grpcMessage(Buffer.from("x"), true)]).faults[0]?.message).toBe(
      "grpc: compressed flag set with identity or empty encoding",
    );
    expect(read([grpcMessage(Buffer.from("x"), true)], 1000, "gzip").faults[0]?.code).toBe(13);
  });

  test("small compressed messages in one frame are read as if each had its own frame", async () => {
    const text = Buffer.from("a small message");
    const zipped = gzipSync(text);
    const kinds: readonly Buffer[] = [
      grpcMessage(zipped, true),
      grpcMessage(gzipSync(Buffer.alloc(0)), true),
      grpcMessage(gzipSync(Buffer.alloc(900, "x")), true),
      grpcMessage(text),
      grpcMessage(Buffer.concat([zipped, zipped]), true), // Two gzip files count as one.
      grpcMessage(Buffer.concat([zipped, Buffer.from("ignored")]), true),
      grpcMessage(zipped.subarray(0, -4), true), // Cut short.
      grpcMessage(Buffer.alloc(20), true), // Not compressed at all.
      grpcMessage(Buffer.concat([zipped.subarray(0, -4), Buffer.of(1, 0, 0, 0)]), true), // With a wrong size.
    ];
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...kinds), { maxLength: 8 }), (frames) => {
        const together = read([Buffer.concat(frames)], 10_000, "gzip");
        const single = read(frames, 10_000, "gzip");
        expect([together.messages, together.faults]).toEqual([single.messages, single.faults]);
      }),
      { numRuns: 1000 },
    );
  });
});

test("a large incomplete message counts with its whole buffer", () => {
  const reader = new MessageReader({ takeMessage: () => undefined, takeFault: () => undefined }, 2_000_000, undefined);
  const start = Buffer.alloc(200_000);
  start.writeUInt32BE(1_000_000, 1);
  reader.feed(start, 0, start.length);
  expect(reader.heldBytes).toBe(1_000_000);
});
