import { runAtOnce, utf8Decode, utf8Encode } from "@quorate/base";
import fc from "fast-check";
import { expect, test } from "vitest";
import { JsonScanner } from "./json-scanner.ts";
import { decodeV2Store, decodeV2StoreInParts } from "./v2-store.ts";

const scannerOf = (text: string): JsonScanner => new JsonScanner(utf8Encode(text));

test("the scanner finds the same fields and values as JSON.parse", () => {
  const names = fc.string({ maxLength: 20 });
  fc.assert(
    fc.property(fc.dictionary(names, fc.jsonValue()), fc.constantFrom(0, 1, "\t"), (value, indent) => {
      const found: [string, unknown][] = [];
      // -0 becomes 0.
      const parsed = JSON.parse(JSON.stringify(value)) as Record<string, unknown>;
      const scanner = scannerOf(` ${JSON.stringify(value, undefined, indent)}\n`);
      const fields = scanner.fields((name) => {
        // A value that is not read is skipped.
        const value: unknown =
          name.length % 2 === 0 ? JSON.parse(utf8Decode(runAtOnce(scanner.value()))) : parsed[name];
        found.push([name, value]);
      });
      runAtOnce(fields);
      expect(Object.fromEntries(found)).toEqual(parsed);
    }),
  );
});

test("the scanner refuses a text that ends too early or has no value", () => {
  for (const text of [
    "",
    " ",
    "{",
    '{"a',
    '{"a"',
    '{"a":',
    '{"a":1',
    '{"a":[1',
    `{"a":${"1".repeat(2000)}}`,
    `{"a":${" ".repeat(2000)}1}`,
    '{"a":"x',
    "{1:2}",
    '{"a" 1}',
    '{"a":1 "b":2}',
    "{,}",
  ]) {
    expect(() => runAtOnce(scannerOf(text).fields(() => undefined)), text).toThrow(SyntaxError);
  }
});

test("a snapshot with millions of tiny objects is decoded quickly (X15)", () => {
  const id = '"1":{"Children":{"raftAttributes":{"Value":"{\\"peerURLs\\":[\\"http://a:1\\"]}"}}}';
  const objects = `[${"{},".repeat(5_000_000)}{}]`;
  const data = utf8Encode(
    `{"Root":{"Path":"/","Children":{"1":{"Children":${objects}},"0":{"Children":{"members":{"Children":{${id}}}}}}}}`,
  );
  const startedMs = performance.now();
  expect(decodeV2Store(data)?.members).toMatchObject([{ id: 1n, peerUrls: ["http://a:1"] }]);
  expect(performance.now() - startedMs).toBeLessThan(1000);
  const large = utf8Encode(`{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"1":${objects}}}}}}}}`);
  const limits = { membersMax: 10, namesMax: 100, nodeBytesMax: 128 * 1024 };
  expect(() => runAtOnce(decodeV2StoreInParts(large, limits))).toThrow("too large");
});

test("the number of names can be limited", () => {
  const scanner = (namesMax: number): JsonScanner => new JsonScanner(utf8Encode('{"a":1,"b":{"c":2}}'), namesMax);
  const read = (json: JsonScanner): void => runAtOnce(json.fields(() => json.fields(() => undefined)));
  expect(() => read(scanner(3))).not.toThrow();
  expect(() => read(scanner(2))).toThrow("too many names");
});
