import * as api from "@quorate/api";
import { concatBytes, runAtOnce, utf8Encode } from "@quorate/base";
import { describe, expect, test, vi } from "vitest";
import { requestFromJson } from "./from-json.ts";
import { JsonError, jsonLimitsOf, JsonValues } from "./json-values.ts";
import { schemaOf } from "./schema.ts";
import { partBytes, responseToJson, toJsonInParts } from "./to-json.ts";

const b = utf8Encode;

function refusalOf(act: () => unknown): string {
  try {
    act();
  } catch (error) {
    if (error instanceof JsonError) return `${error.status} ${error.message}`;
    throw error;
  }
  return "accepted";
}

describe("cutting a stream into JSON objects", () => {
  function valuesOf(text: string, chunkBytes = 1e9, bytesMax = 1e9): object[] {
    const values = new JsonValues({ ...jsonLimitsOf(0, 128), bytesMax });
    const bytes = Buffer.from(text);
    const found = [] as object[];
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      values.push(bytes.subarray(at, at + chunkBytes));
      for (let value = values.next(); value !== undefined; value = values.next()) found.push(value);
    }
    values.end();
    return found;
  }

  test.each<[string, object[]]>([
    [" \t\r\n", []],
    ['{}{"a":1} \r\n\t{ "b" : [{}, []] }\n', [{}, { a: 1 }, { b: [{}, []] }]],
    [String.raw`{"a":"}]\"}","b":"\\","é":" {\\\"\n"}{}`, [{ a: '}]"}', b: "\\", é: ' {\\"\n' }, {}]],
    ['{"a":999999999999999,"b":true,"c":false}', [{ a: 999_999_999_999_999, b: true, c: false }]],
    [
      '{} {"é":9007199254740993,"b":[-9223372036854775808, 1]} {"c":2}',
      [{}, { é: "9007199254740993", b: ["-9223372036854775808", 1] }, { c: 2 }],
    ],
    [
      '{"a":1234567890123456.5e+10,"b":1.234567890123456E-10}',
      [{ a: "1234567890123456.5e+10", b: "1.234567890123456E-10" }],
    ],
    [
      '{"a":"12345678901234567890","b":[1,2,3,4,5,6,7,8,9]}',
      [{ a: "12345678901234567890", b: [1, 2, 3, 4, 5, 6, 7, 8, 9] }],
    ],
  ])(
    "the input %j gives the same objects in chunks of any size, and long numbers keep their digits",
    (text, values) => {
      for (const chunkBytes of [1, 2, 3, 7, 1000]) expect(valuesOf(text, chunkBytes)).toEqual(values);
    },
  );

  test.each([
    ["[]", /^3 the request must be a JSON object, which begins with \{$/],
    ["{} 5", /begins with \{$/],
    ["é", /begins with \{$/],
    ["\ufeff{}", /begins with \{; save it as UTF-8 without a byte order mark$/],
    ['{"a":{}', /^3 unexpected EOF/],
    ['{"a":1 "b":2}', /^3 invalid JSON at position 7; check/],
    ['{"password":secret}', /^3 invalid JSON; check quotation marks and commas$/],
    ["{12345678901234567890:1}", /^3 invalid JSON/],
    ['{"a":1234567890-1234567890}', /^3 invalid JSON/],
  ])("the input %j is refused with a message that does not quote it", (text, message) => {
    expect(refusalOf(() => valuesOf(text))).toMatch(message);
  });

  test.each([1, 4, 1000])(
    "the limit of bytes counts for each object, without the spaces before it (chunks of %i)",
    (size) => {
      expect(valuesOf('   {"a":"12"}\n\n{"b":"34"}', size, 10)).toEqual([{ a: "12" }, { b: "34" }]);
      expect(refusalOf(() => valuesOf('{} {"a":"123"}', size, 10))).toMatch(/^8 .*more than 10 bytes of JSON/);
    },
  );

  test.each([1, 63, 64, 100, 1e9])(
    "escapes are found at each position of a long text, in chunks of %i bytes",
    (chunkBytes) => {
      const ends = ['"}', "\\", '\\"}', "\\".repeat(70), `${"\\".repeat(70)}"}`, '"'.repeat(70)];
      const objects = ends.flatMap((end) => Array.from({ length: 130 }, (_, at) => ({ a: "x".repeat(at) + end })));
      expect(valuesOf(objects.map((one) => JSON.stringify(one)).join(""), chunkBytes)).toEqual(objects);
    },
  );

  test.each([133_000, 200_000])("an object of %i bytes gets no buffer of megabytes", (bytes) => {
    const allocate = vi.spyOn(Buffer, "allocUnsafeSlow");
    valuesOf(JSON.stringify({ a: "x".repeat(bytes) }), 65_536);
    const sizes = allocate.mock.calls.map(([size]) => size);
    allocate.mockRestore();
    expect(Math.max(...sizes)).toBeLessThan(4 * bytes);
  });

  test("an object can have 1,000 levels and 200,000 items, also the second one of a stream", () => {
    const deep = (levels: number): string => `{"a":${"[".repeat(levels - 1)}${"]".repeat(levels - 1)}}`;
    const wide = (items: number): string => `{"a":[${"0,".repeat(items - 2)}0]}`;
    expect(valuesOf(deep(1000) + wide(200_000))).toHaveLength(2);
    expect(refusalOf(() => valuesOf(deep(1001)))).toBe("3 the JSON has more than 1000 levels");
    expect(refusalOf(() => valuesOf(wide(200_001)))).toBe("3 the JSON has more than 200000 items");
  });

  test("waiting chunks and a begun object count as held bytes until they are parsed", () => {
    const values = new JsonValues({ bytesMax: 100, itemsMax: 100 });
    for (const chunk of ["{}", '{"a"']) values.push(Buffer.from(chunk));
    expect([values.heldBytes, values.next(), values.heldBytes, values.next(), values.heldBytes]).toEqual([
      6,
      {},
      4,
      undefined,
      4,
    ]);
    values.push(Buffer.from(":1}"));
    expect([values.heldBytes, values.next(), values.heldBytes]).toEqual([7, { a: 1 }, 0]);
  });
});

describe("requests in JSON", () => {
  const encoded = (name: string, json: object): Uint8Array => requestFromJson(schemaOf(name), json);

  test.each<[string, object, Uint8Array]>([
    [
      "RangeRequest",
      { key: "YQ==", range_end: "Yg", limit: 5, sortOrder: "DESCEND", sort_target: 2, keysOnly: true },
      api.encodeRangeRequest({ key: b("a"), rangeEnd: b("b"), limit: 5, sortOrder: 2, sortTarget: 2, keysOnly: true }),
    ],
    ["RangeRequest", { key: "", rangeEnd: null, unknown: [1], toString: 1 }, new Uint8Array()],
    [
      "PutRequest",
      { key: "YWJj\r\nZA==\n", value: "-_8", lease: "-9223372036854775808" },
      api.encodePutRequest({ key: b("abcd"), value: Uint8Array.of(0xfb, 0xff), lease: -(2n ** 63n) }),
    ],
    ["MemberRemoveRequest", { ID: "18446744073709551615" }, api.encodeMemberRemoveRequest({ id: 2n ** 64n - 1n })],
    [
      "RangeRequest",
      { limit: "1e3", revision: "1.2345678901234E+14" },
      api.encodeRangeRequest({ limit: 1000, revision: 123456789012340 }),
    ],
    ["RangeRequest", { limit: "2.0", revision: "-300e-2" }, api.encodeRangeRequest({ limit: 2, revision: -3 })],
    ["MemberRemoveRequest", { ID: "1.8446744073709551615e19" }, api.encodeMemberRemoveRequest({ id: 2n ** 64n - 1n })],
    ["MemberAddRequest", { peerURLs: ["é", "", "b"] }, api.encodeMemberAddRequest({ peerUrls: ["é", "", "b"] })],
    [
      "AuthUserAddRequest",
      { name: "ann", password: "", options: {} },
      api.encodeAuthUserAddRequest({ name: "ann", options: {} }),
    ],
    ["Compare", { target: "VALUE", value: "" }, api.encodeCompare({ target: 3, value: new Uint8Array() })],
    ["Compare", { version: null, mod_revision: 0 }, api.encodeCompare({ modRevision: 0 })],
    [
      "Compare",
      { key: "YQ==", version: 1, range_end: "Yg==" },
      concatBytes([api.encodeCompare({ key: b("a"), version: 1 }), api.encodeCompare({ rangeEnd: b("b") })]),
    ],
    ["AlarmRequest", { action: "1" }, api.encodeAlarmRequest({ action: 1 })],
    [
      "TxnRequest",
      { success: [{ request_txn: { failure: [{ requestPut: { key: "YQ==" } }] } }, { request_range: {} }] },
      api.encodeTxnRequest({
        success: [{ requestTxn: { failure: [{ requestPut: { key: b("a") } }] } }, { requestRange: {} }],
      }),
    ],
  ])("the %s %j becomes the message that a gRPC client sends", (name, json, message) => {
    expect(encoded(name, json)).toEqual(message);
  });

  test.each<[string, string, unknown[], string]>([
    ["PutRequest", "key", [5, true, "Y", "YWJjZ", "YQ=", "Y Q==", "YQ\n=", "===="], "a text in base64"],
    ["PutRequest", "prev_kv", ["true", 1], "true or false"],
    [
      "PutRequest",
      "lease",
      [1.5, "1.5", "15e-1", "1e", "1e19", "", "x", true, ["1"], "9223372036854775808", "-9223372036854775809"],
      "a whole number of type int64",
    ],
    ["MemberRemoveRequest", "ID", [-1, "18446744073709551616"], "a whole number of type uint64"],
    ["AuthUserAddRequest", "password", [5, {}], "a text"],
    ["AuthUserAddRequest", "options", [[], "x", 1], "an object"],
    ["TxnRequest", "success", [[null]], "an object"],
    ["TxnRequest", "success", [{}], "a list"],
    [
      "RangeRequest",
      "sort_order",
      ["descend", "constructor", ["NONE"], 2 ** 31, -(2 ** 31) - 1],
      "one of NONE, ASCEND, DESCEND",
    ],
  ])("a %s with a wrong value for %s is refused with the name of the field (%#)", (name, field, values, wanted) => {
    const refusals = values.map((value) => refusalOf(() => encoded(name, { [field]: value })));
    expect(refusals).toEqual(values.map(() => `3 invalid value for field ${field}: it must be ${wanted}`));
  });

  test.each([
    ["enum", -(2n ** 31n), 2n ** 31n - 1n],
    ["int32", -(2n ** 31n), 2n ** 31n - 1n],
    ["uint32", 0n, 2n ** 32n - 1n],
    ["int64", -(2n ** 63n), 2n ** 63n - 1n],
    ["uint64", 0n, 2n ** 64n - 1n],
  ] as const)("a field of type %s takes its smallest and its largest number, and returns them", (type, least, most) => {
    const field = { no: 1, name: "n", type, inner: undefined, labels: new Map() };
    const schema = { byNumber: [undefined, field], byName: new Map([["n", field]]) };
    for (const n of [least, most]) {
      expect(responseToJson(schema, requestFromJson(schema, { n: `${n}` }))).toBe(
        type.endsWith("64") ? `{"n":"${n}"}` : `{"n":${n}}`,
      );
    }
    for (const n of [least - 1n, most + 1n]) expect(() => requestFromJson(schema, { n: `${n}` })).toThrow(JsonError);
  });

  test("base64 may mix both alphabets, lack its padding and have line breaks, and nothing else", () => {
    const signs = ["R", "/", "-", "=", "\n", " ", "Ł"];
    const textsOf = (length: number): string[] =>
      length === 0 ? [""] : textsOf(length - 1).flatMap((text) => signs.map((sign) => text + sign));
    const others = ["+_+_", "YQ\r\n==\r\n", "YQ=\n=", "YQ\t==", "YQ\f==", "YQ\v==", "YQ\0", "YQ==YQ==", "YWJj===="];
    const texts = [...[0, 1, 2, 3, 4].flatMap(textsOf).flatMap((text) => [text, `YWJj${text}`]), ...others];
    const wrongOnes = texts.filter((text) => {
      const joined = text.replace(/[\r\n]/g, "");
      const isValid = /^([\w+/-]{4})*([\w+/-]{2}(==)?|[\w+/-]{3}=?)?$/.test(joined);
      const encode = (): Uint8Array => requestFromJson(schemaOf("PutRequest"), { key: text });
      if (!isValid) return refusalOf(encode) === "accepted";
      return !Buffer.from(joined, "base64").equals(api.decodePutRequest(encode()).key);
    });
    expect(wrongOnes).toEqual([]);
  });

  test("a field in both spellings, or two alternatives of one field, exclude each other", () => {
    expect(refusalOf(() => encoded("RangeRequest", { range_end: "", key: "", rangeEnd: "" }))).toBe(
      "3 the fields range_end and range_end exclude each other",
    );
    expect(refusalOf(() => encoded("Compare", { version: 1, key: "", lease: 2 }))).toBe(
      "3 the fields version and lease exclude each other",
    );
  });
});

describe("responses in JSON", () => {
  const kv = (key: string, value = ""): Uint8Array => api.encodeKeyValue({ key: b(key), value: b(value) });
  const inParts = (name: string, message: Uint8Array): Buffer[] => runAtOnce(toJsonInParts(schemaOf(name), message));

  test.each<[string, Uint8Array, string]>([
    ["RangeResponse", new Uint8Array(), "{}"],
    [
      "RangeResponse",
      api.encodeRangeResponse({
        header: { clusterId: 2n ** 64n - 1n, revision: 7 },
        kvs: [kv("a"), kv("b", "ÿ")],
        more: true,
      }),
      '{"header":{"cluster_id":"18446744073709551615","revision":"7"},"kvs":[{"key":"YQ=="},{"key":"Yg==","value":"w78="}],"more":true}',
    ],
    [
      "AuthUserListResponse",
      api.encodeAuthUserListResponse({ header: {}, users: ['é"\n', ""] }),
      String.raw`{"header":{},"users":["é\"\n",""]}`,
    ],
    [
      "AlarmResponse",
      api.encodeAlarmResponse({ alarms: [{ alarm: 1 }, { alarm: 9 }] }),
      '{"alarms":[{"alarm":"NOSPACE"},{"alarm":9}]}',
    ],
    ["HashResponse", concatBytes([Uint8Array.of(0x7a, 2, 0x10, 1), api.encodeHashResponse({ hash: 5 })]), '{"hash":5}'],
  ])("a %s has etcd's names, no zero values and no unknown fields (%#)", (name, message, json) => {
    expect(responseToJson(schemaOf(name), message)).toBe(json);
    expect(inParts(name, message).map(String)).toEqual([json]);
  });

  test("a long range inside a transaction is converted in parts of bounded size, with a pause after each", () => {
    const kvs = Array.from({ length: 100 }, (_, at) => kv(`k${at}`, "v".repeat(1000)));
    const message = api.encodeTxnResponse({
      succeeded: true,
      responses: [{ responseRange: { kvs, count: 100 } }, { responsePut: {} }],
    });
    const parts = inParts("TxnResponse", message);
    expect(Buffer.concat(parts).toString()).toBe(responseToJson(schemaOf("TxnResponse"), message));
    expect(parts.map(({ length }) => length >= partBytes && length < partBytes + 1500)).toEqual([
      true,
      true,
      true,
      true,
      false,
    ]);
    expect([...toJsonInParts(schemaOf("TxnResponse"), message)]).toHaveLength(4);
  });
});
