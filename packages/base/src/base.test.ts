import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  compareBytes,
  concatBytes,
  crc32cUpdate,
  equalBytes,
  errorText,
  hexId,
  InvariantError,
  invariant,
  parseHexId,
  SeededRandom,
  symbolsOf,
  utf8Decode,
  utf8DecodeStrictly,
  utf8Encode,
} from "./index.ts";

describe("bytes", () => {
  test("compareBytes and equalBytes agree with Buffer.compare", async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), fc.uint8Array(), (a, b) => {
        expect(Math.sign(compareBytes(a, b))).toBe(Buffer.compare(a, b));
        expect(equalBytes(a, b)).toBe(Buffer.compare(a, b) === 0);
      }),
    );
  });

  test("compareBytes agrees with Buffer.compare for long byte strings with a common start", async () => {
    const end = fc.uint8Array({ maxLength: 6 });
    await fc.assert(
      fc.property(fc.integer({ min: 240, max: 270 }), fc.nat({ max: 3 }), end, end, (length, skip, endOfA, endOfB) => {
        const a = concatBytes([new Uint8Array(length + skip), endOfA]).subarray(skip);
        const b = concatBytes([new Uint8Array(length), endOfB]);
        expect(Math.sign(compareBytes(a, b))).toBe(Buffer.compare(a, b));
      }),
    );
  });

  test("concatBytes joins its parts in order", () => {
    expect([...concatBytes([Uint8Array.of(1), new Uint8Array(0), Uint8Array.of(2, 3)])]).toEqual([1, 2, 3]);
  });

  test("utf8Encode and utf8Decode agree with Buffer, also for malformed text", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "binary" }), (text) => {
        expect(utf8Encode(text).toHex()).toBe(Buffer.from(text, "utf8").toString("hex"));
        expect(utf8Decode(utf8Encode(text))).toBe(Buffer.from(text, "utf8").toString("utf8"));
      }),
    );
  });

  test.each([
    ["efbbbf61", "\ufeffa", "\ufeffa"],
    ["61ff", "a\ufffd", undefined],
    ["eda080", "\ufffd\ufffd\ufffd", undefined],
  ])(
    "the bytes %s keep their byte order mark, and only the strict decoder refuses them if they are malformed",
    (hex, text, strictly) => {
      const bytes = Buffer.from(hex, "hex");
      expect([utf8Decode(bytes), utf8DecodeStrictly(bytes)]).toEqual([text, strictly]);
    },
  );
});

describe("crc32c", () => {
  test("crc32cUpdate gives the check value of the Castagnoli polynomial", () => {
    expect(crc32cUpdate(0, utf8Encode("123456789"))).toBe(0xe3069283);
  });

  test("crc32cUpdate gives the same checksum for bytes in one or two parts", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(200), (bytes, cut) => {
        const at = Math.min(cut, bytes.length);
        const chained = crc32cUpdate(crc32cUpdate(0, bytes, 0, at), bytes, at);
        expect(chained).toBe(crc32cUpdate(0, bytes));
      }),
    );
  });
});

describe("ids", () => {
  test("an ID is formatted and parsed in etcd's hexadecimal form", async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), (id) => {
        expect(parseHexId(hexId(id))).toBe(id);
      }),
    );
    expect(parseHexId("")).toBeUndefined();
    expect(parseHexId("0x1")).toBeUndefined();
    expect(parseHexId("11111111111111111")).toBeUndefined();
  });
});

describe("random", () => {
  test("SeededRandom gives the same numbers for the same seed, and others for another seed", () => {
    const draw = (seed: number): number[] => {
      const random = new SeededRandom(seed);
      return Array.from({ length: 8 }, () => random.below(1000));
    };
    expect(draw(7)).toEqual(draw(7));
    expect(draw(7)).not.toEqual(draw(8));
  });

  test("SeededRandom.below returns every value below its bound, and no other", () => {
    const random = new SeededRandom(1);
    const seen = new Set(Array.from({ length: 500 }, () => random.below(7)));
    expect([...seen].sort((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6]);
  });
});

describe("invariant", () => {
  test("the error of a broken invariant has its message and its details", () => {
    expect(() => invariant(false, "commit is past the end", () => ({ index: 3, id: 255n }))).toThrow(
      "commit is past the end (index=3, id=ff)",
    );
    expect(() => invariant(false, "no")).toThrow(InvariantError);
  });
});

test("the text of a failed connection to a name with several addresses has the cause for each address", () => {
  const causes = ["connect ECONNREFUSED ::1:2380", "connect ETIMEDOUT 127.0.0.1:2380"];
  const error = new AggregateError(causes.map((cause) => new Error(cause)));
  expect(errorText(error)).toBe("connect ECONNREFUSED ::1:2380; connect ETIMEDOUT 127.0.0.1:2380");
});

test("each symbol is valid UTF-8, and other bytes are numbers", async () => {
  const lenient = new TextDecoder("utf-8", { ignoreBOM: true });
  // Bytes at the limits: of ASCII, of continuations, of the lengths, of surrogates and of the last code point.
  const byte = fc.constantFrom(
    0x7f,
    0x80,
    0x8f,
    0x90,
    0x9f,
    0xa0,
    0xbf,
    0xc1,
    0xc2,
    0xe0,
    0xed,
    0xef,
    0xf0,
    0xf4,
    0xf5,
  );
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 4 }), fc.array(byte, { maxLength: 6 }), (any, edges) => {
      const bytes = Uint8Array.from([...edges, ...any]);
      const symbols = [...symbolsOf(bytes)];
      const valid = symbols.filter((symbol) => typeof symbol === "string" && symbol !== "\ufffd");
      expect(valid.join("")).toBe(lenient.decode(bytes).replaceAll("\ufffd", ""));
    }),
  );
});
