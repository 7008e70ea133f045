import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Metadata } from "./metadata.ts";
import { decodeGrpcMessage, encodeGrpcMessage } from "./status.ts";

describe("grpc-message", () => {
  test("any text survives its encoding for grpc-message, which is printable ASCII", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "grapheme" }), (text) => {
        const encoded = encodeGrpcMessage(text);
        expect(encoded).toMatch(/^[ -~]*$/);
        expect(decodeGrpcMessage(encoded)).toBe(text);
      }),
    );
  });

  test("grpc-message encodes the percent sign, and a percent sign without two digits stays as it is", () => {
    expect(encodeGrpcMessage("100% é")).toBe("100%25 %C3%A9");
    expect(decodeGrpcMessage("100% %zz %41")).toBe("100% %zz A");
  });
});

describe("metadata", () => {
  test("metadata refuses names that are not lower case, and values with line breaks", () => {
    const metadata = new Metadata();
    expect(() => metadata.add("Token", "x")).toThrow(TypeError);
    expect(() => metadata.add(":path", "x")).toThrow(TypeError);
    expect(() => metadata.add("token", "a\r\nb")).toThrow(TypeError);
    expect(metadata.size).toBe(0);
  });

  test("binary metadata is sent as base64 without padding, and read back as bytes", () => {
    const metadata = new Metadata().add("key-bin", Uint8Array.of(1, 2, 255, 0));
    expect(metadata.get("key-bin")).toBe("AQL/AA");
    expect(metadata.getBytes("key-bin")).toEqual(Uint8Array.of(1, 2, 255, 0));
  });

  test("metadata returns the first value of a name, or all of them", () => {
    const metadata = new Metadata().add("a", "1").add("b", "2").add("a", "3");
    expect(metadata.get("a")).toBe("1");
    expect(metadata.getAll("a")).toEqual(["1", "3"]);
    expect([...metadata]).toEqual([
      ["a", "1"],
      ["b", "2"],
      ["a", "3"],
    ]);
  });
});
