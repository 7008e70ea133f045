import { CorruptError } from "@quorate/base";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ChunkedBody } from "./chunked-body.ts";

const latin1 = (text: string): Uint8Array => Buffer.from(text, "latin1");

/** Decodes a body that arrives in parts. They end at `cuts`. */
function read(wire: Uint8Array, cuts: readonly number[] = []): { data: string; over: boolean } {
  let data = "";
  const body = new ChunkedBody((bytes) => {
    data += Buffer.from(bytes).toString("latin1");
  });
  let from = 0;
  for (const to of [...cuts].sort((a, b) => a - b).concat(wire.length)) {
    body.push(wire.subarray(from, to));
    from = to;
  }
  return { data, over: body.over };
}

describe("the decoder for the chunked encoding", () => {
  test("a chunked body is decoded to the data of its chunks", () => {
    expect(read(latin1("5\r\nfirst\r\n00000006\r\nsecond\r\n"))).toEqual({ data: "firstsecond", over: false });
  });

  test("the data of a chunk can contain line ends and sizes", () => {
    expect(read(latin1("A\r\n5\r\nfirst\r\n\r\n0\r\n\r\n"))).toEqual({ data: "5\r\nfirst\r\n", over: true });
  });

  test("extensions, trailers, and bytes after the end of a chunked body are ignored", () => {
    const wire = '3;name="value"\r\nabc\r\n2 ; x\r\nde\r\n0;last\r\nTrailer: yes\r\nOther: 5\r\n\r\n3\r\nxyz\r\n';
    expect(read(latin1(wire))).toEqual({ data: "abcde", over: true });
  });

  test.each([
    ["no size", "\r\nabc\r\n", "a chunk has no size"],
    ["an invalid size", "5g\r\nfirst\r\n", "invalid byte 103 in a chunk's size"],
    ["a negative size", "-5\r\nfirst\r\n", "invalid byte 45 in a chunk's size"],
    ["a very large size", "1000000000000\r\n", "a chunk is too long"],
    ["more data than its size says", "5\r\nfirst!\r\n", "a chunk is longer than its size"],
    ["an extension without an end", `5;${"x".repeat(5000)}`, "a line is too long"],
    ["a trailer without an end", `0\r\n${"x".repeat(5000)}`, "a line is too long"],
  ])("a chunked body with %s is refused", (_what, wire, message) => {
    expect(() => read(latin1(wire))).toThrow(CorruptError);
    expect(() => read(latin1(wire))).toThrow(message);
  });

  test("a chunked body is decoded even if it arrives in parts", async () => {
    const parts = fc.array(fc.uint8Array({ minLength: 1, maxLength: 40 }), { maxLength: 6 });
    await fc.assert(
      fc.property(parts, fc.boolean(), fc.array(fc.nat({ max: 400 })), (chunks, ends, cuts) => {
        let wire = "";
        let data = "";
        for (const chunk of chunks) {
          const text = Buffer.from(chunk).toString("latin1");
          wire += `${chunk.length.toString(16)}\r\n${text}\r\n`;
          data += text;
        }
        if (ends) wire += "0\r\n\r\n";
        const within = cuts.filter((cut) => cut <= wire.length);
        expect(read(latin1(wire), within)).toEqual({ data, over: ends });
      }),
    );
  });
});
