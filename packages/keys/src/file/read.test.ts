import { expect, test } from "vitest";
import { readKeyFile } from "./read.ts";
import { fileBytesMax } from "./tree.ts";

const read = (file: string | Buffer, path = "-") => readKeyFile(Buffer.from(file), path);
const pairsOf = async (file: string | Buffer, path?: string) =>
  (await read(file, path)).entries.map(
    ({ name, value }) => `${Buffer.from(name).toString()}=${Buffer.from(value).toString("latin1")}`,
  );
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le");
const header = '"header":{"cluster_id":14841639068965178418,"member_id":1,"revision":9}';

test.each([
  [
    "bare JSON values",
    '{"b": 1.10, "a": 12345678901234567890, "c": true, "d": 1e3}',
    "a=12345678901234567890 b=1.10 c=true d=1e3",
  ],
  [
    "bare YAML values",
    "a: 1.10\nb: 007\nc: no\nd: 2026-01-01\n1.0: 0x1F\nnull: !!int 010",
    "1.0=0x1F a=1.10 b=007 c=no d=2026-01-01 null=010",
  ],
  ["names that objects treat specially", '{"__proto__": "p", "10": "", "9": "n", "": "e"}', "=e 10= 9=n __proto__=p"],
  ["binary values", '{"a": {"base64": "/wA="}, "b": {"base64": ""}}', "a=\xff\0 b="],
  ["binary values in YAML", "a: !!binary |\n  /w\n  A=\nb: {base64: /wA}", "a=\xff\0 b=\xff\0"],
  ["comments in JSON", '// why\n{"a": "//x" /* y */}', "a=//x"],
  ["a byte order mark and CRLF", '\ufeff{\r\n"a": "1"\r\n}\r\n', "a=1"],
  ["UTF-16 of PowerShell", utf16('{"a": "1"}\r\n'), "a=1"],
  ["big-endian UTF-16", utf16("a: 1\r\n").swap16(), "a=1"],
  ["a block text with CRLF", "a: |\r\n  x\r\n  y\r\nb: 'null' # z\r\n", "a=x\ny\n b=null"],
  ["double quotes in YAML", 'a: &x "1\\t\n  2" # c\nb: *x\nc: !!binary "/w=="\nd: ""', "a=1\t 2 b=1\t 2 c=\xff d="],
  ["anchors", "a: &pool 007\nb: *pool", "a=007 b=007"],
  ["several documents", "---\nb: 2\n---\n\ufeffa: 1\n...\n---\n", "a=1 b=2"],
  ["only comments", "# nothing\n", ""],
  ["keys with the names of etcdctl's fields", '{"header": {"base64": "aA=="}, "kvs": "k"}', "header=h kvs=k"],
  [
    "the output of etcdctl",
    `{${header},"kvs":[{"key":"YQ==","version":1,"value":"MQ=="},{"key":"Yg=="},{"key":"Yw==","lease":7}],"count":3}`,
    "a=1 b=",
  ],
  ["the output of etcdctl without keys", `{${header}}`, ""],
  [
    "the output of Consul",
    '[{"key":"app/","flags":0,"value":""},{"key":"app/a","flags":0,"value":"MQ=="}]',
    "app/= app/a=1",
  ],
])("a key file with %s is read exactly", async (_title, file, expected) => {
  expect((await pairsOf(file)).join(" ")).toBe(expected);
});

test.each([
  ['{\n"a": "1"\n"b": "2"}', "line 3: invalid JSON: a comma is missing"],
  ['{\n"a": "1",\n}', "line 3: invalid JSON: a name in double quotes must follow"],
  ['{\n"a": "1"', "line 2: invalid JSON: the closing } is missing"],
  ["{\na: 1}", "line 2: invalid JSON: a text lacks its double quotes"],
  ['{"a": 007}', "line 1: invalid JSON: a number with leading zeros"],
  ['{"a": "C:\\data"}', "line 1: invalid JSON: a backslash"],
  ['{"a": "1"}\n{"b": "2"}', "line 2: invalid JSON: more text follows"],
  ['{"a": "1",\n"\\u0061": "2"}', 'line 2: the name "a" is repeated; line 1 has it too'],
  ["a: 1\n---\n'a': 1", 'line 3: the name "a" is repeated; line 1'],
  ['{\n"a": {"b": "1"}}', 'line 2: the value of "a" is a nested object'],
  ["x: 1\na:\n  base64: aA==\n  b: 1", 'line 2: the value of "a" is a nested object'],
  ["a: [1, 2]", 'line 1: the value of "a" is a list'],
  ["[".repeat(100_000), "line 1: the file has nested objects or lists"],
  ['{"a": null}', 'line 1: "a" has no value'],
  ["a: 1\ncolour: #fff", 'line 2: "colour" has no value'],
  ["a: !secret x", "line 1: a value that begins with ! is a tag"],
  ['a: "1"\nb: "C:\\data"', "line 2: invalid YAML: Invalid escape"],
  ['a: "1"\nb: "2', "line 2: invalid YAML: Missing closing"],
  ['a: "long value"\nb: "2" x', "line 2: invalid YAML"],
  ["a: *b", "line 1: an alias has no anchor"],
  ["a: 1\nb: c: d", "line 2: invalid YAML"],
  ["[a]: 1\n", "line 1: invalid JSON"],
  ["? [a]\n: 1\n", "line 1: a name is not a text"],
  ["A=1\nB=2", "line 1: the file has no names with values"],
  ['{"a": {"base64": "a!=="}}', "line 1: the text is not valid base64"],
  ['{"a": "\\ud800"}', "line 1: the text has half of a surrogate pair"],
  ['[{"key": "a", "value": "true"}]', "line 1: the list is not from `consul kv export`"],
  [Buffer.from("a: 1\nb: caf\xe9", "latin1"), "line 2: the text is not valid UTF-8"],
  [Buffer.from("a: 1", "utf16le"), "line 1: the text has a control character"],
  [utf16("a: 12").subarray(0, -1), "line 1: the file ends in the middle of a character"],
])("a bad key file is refused with its line (row %#)", async (file, message) => {
  await expect(read(file)).rejects.toThrow(message);
});

test.each([
  ["```yaml\na: 1\n```\n", "Markdown"],
  ["a:\u00a01\nb: 2\n", "no-break space"],
  ['{\n\u00a0"a": "1"}', "no-break space"],
])("the error for the pasted text %j names its cause", async (file, cause) => {
  await expect(read(file)).rejects.toMatchObject({ advice: expect.stringContaining(cause) });
});

test("the extension of a key file decides between JSON and YAML", async () => {
  expect(await pairsOf("{a: 007}", "keys.YML")).toEqual(["a=007"]);
  await expect(read('"a": "1"', "keys.json")).rejects.toThrow("line 1: invalid JSON");
});

test("a key file above the size limit is refused", async () => {
  await expect(readKeyFile(new Uint8Array(fileBytesMax + 1), "-")).rejects.toThrow("larger than 256 MiB");
});

test.each([
  [`{${header},"kvs":[{"key":"YQ==","value":"MQ=="}],"more":true,"count":2}`, { isPartial: true, warnings: [] }],
  [
    `{${header},"kvs":[{"key":"YQ=="}],"count":1}`,
    { isPartial: false, warnings: [expect.stringContaining("--keys-only")] },
  ],
  [`{${header},"kvs":[{"key":"YQ==","lease":1}],"count":1}`, { warnings: [expect.stringContaining("lease")] }],
  ['[{"key":"a","flags":42,"value":""}]', { warnings: [expect.stringContaining("flags")] }],
])("a key file tells what it lacks, and what an import leaves out (row %#)", async (file, expected) => {
  expect(await read(file)).toMatchObject(expected);
});
