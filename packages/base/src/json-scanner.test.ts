import * as fc from "fast-check";
import { expect, test } from "vitest";
import { utf8Decode, utf8Encode } from "./utf8.ts";
import { JsonScanner } from "./json-scanner.ts";
import { runAtOnce } from "./steps.ts";

const scannerOf = (text: string): JsonScanner => new JsonScanner(utf8Encode(text));

test("the scanner finds the same fields and values as JSON.parse", async () => {
  const names = fc.string({ maxLength: 20 });
  await fc.assert(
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

test("the scanner finds the same items as JSON.parse, and refuses the same malformed lists", async () => {
  const itemsOf = (text: string): unknown[] => {
    const scanner = scannerOf(text);
    const found = [] as unknown[];
    runAtOnce(scanner.items((item) => void found.push(JSON.parse(utf8Decode(item)))));
    scanner.expectEnd();
    return found;
  };
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.constantFrom(0, 1), (items, indent) => {
      const text = `${JSON.stringify(items, undefined, indent)}\n`;
      expect(itemsOf(text)).toEqual(JSON.parse(text));
    }),
  );
  for (const text of ["", "{}", "[", "[1", "[1,", "[1,]", "[,1]", "[1 2]", "[]x"]) {
    expect(() => itemsOf(text), text).toThrow(SyntaxError);
  }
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

test("the number of names can be limited", () => {
  const scanner = (namesMax: number): JsonScanner => new JsonScanner(utf8Encode('{"a":1,"b":{"c":2}}'), namesMax);
  const read = (json: JsonScanner): void => runAtOnce(json.fields(() => json.fields(() => undefined)));
  expect(() => read(scanner(3))).not.toThrow();
  expect(() => read(scanner(2))).toThrow("too many names");
});
