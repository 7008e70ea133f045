import { durationMs, durationText } from "@quorate/base";
import { expect, test } from "vitest";
import { defaultOptions, type Options, parseOptions, takeVariables } from "./pflag.ts";

const rows = [
  ["write-out", "string", "simple", "", { letter: "w" }],
  ["limit", "int", "0", ""],
  ["prefix", "bool", "false", "", { letter: "p" }],
  ["endpoints", "list", "a:1", ""],
  ["command-timeout", "duration", "5s", ""],
] as const;

function parse(...args: string[]): [Options<typeof rows>, string[]] {
  const options = defaultOptions(rows);
  return [options, parseOptions(args, options)];
}

test("flags and arguments can be mixed, and -- ends the flags", () => {
  const [options, words] = parse("k", "-wjson", "--limit", "3", "-p", "--", "-x");
  expect(words).toEqual(["k", "-x"]);
  expect([options.writeOut, options.limit, options.prefix]).toEqual(["json", 3, true]);
  expect(parse("-w=table")[0].writeOut).toBe("table");
  expect(parse("-pw", "fields")[0].writeOut).toBe("fields");
  expect(parse("--endpoints=a:1,b:2")[0].endpoints).toEqual(["a:1", "b:2"]);
});

test("a flag that is not given has its default in the field of its name", () => {
  expect(defaultOptions(rows)).toMatchObject({ writeOut: "simple", limit: 0, prefix: false, commandTimeout: 5000 });
});

test("a flag cannot have the name of a method of the parsed options", () => {
  expect(() => defaultOptions([["given", "bool", "false", ""]])).toThrow("would hide a method");
});

test("a repeated list flag adds its items, and items can be in quotes", () => {
  expect(parse("--endpoints=a:1,b:2", "--endpoints", '"c:3",d:4')[0].endpoints).toEqual(["a:1", "b:2", "c:3", "d:4"]);
});

test.each([
  ["9223372036854775807", Number.MAX_SAFE_INTEGER],
  ["-9223372036854775808", Number.MIN_SAFE_INTEGER],
  ["010", 8],
  ["+0x1F", 31],
  ["-0b11", -3],
  ["0", 0],
])("the integer %s is parsed like in Go, and limited to 53 bits", (text, value) => {
  expect(parse(`--limit=${text}`)[0].limit).toBe(value);
});

test("a duration is at most the longest time of a timer", () => {
  expect(parse("--command-timeout=2000h")[0].commandTimeout).toBe(2 ** 31 - 1);
});

test("a boolean flag takes a value only after =", () => {
  expect(parse("--prefix", "false")[1]).toEqual(["false"]);
  expect(parse("--prefix=false")[0].prefix).toBe(false);
});

test.each([
  [["-ppwp=x"], { prefix: true, "write-out": "p=x" }, [], undefined],
  [["-pp=false", "k"], { prefix: false }, ["k"], undefined],
  [["-w==", "-", ""], { "write-out": "=" }, ["-", ""], undefined],
  [["-w=", "k"], { "write-out": "" }, ["k"], undefined],
  [["--write-out=", "k"], { "write-out": "" }, ["k"], undefined],
  [["--write-out=a=\nb"], { "write-out": "a=\nb" }, [], undefined],
  [["-w", "--", "-p\r"], { prefix: true, "write-out": "--" }, [], undefined],
  [["-wa", "--write-out", "-p"], { "write-out": "-p" }, [], undefined],
  [["k", "--", "--", "-p"], {}, ["k", "--", "-p"], 1],
  [["--"], {}, [], 0],
])("the command line %j sets %j, and has the arguments %j", (args, values, words, wordsBeforeDashes) => {
  const [options, found] = parse(...args);
  const given = rows.filter(([name]) => options.given(name)).map(([name]) => [name, options.get(name)]);
  expect([Object.fromEntries(given), found, options.wordsBeforeDashes]).toEqual([values, words, wordsBeforeDashes]);
});

test.each([
  [["---limit"], "bad flag syntax: ---limit"],
  [["--=1"], "bad flag syntax: --=1"],
  [["--\r"], "bad flag syntax: --\r"],
  [["--p"], "unknown flag: --p"],
  [["--limit =1"], "unknown flag: --limit "],
  [["-=1"], "unknown shorthand flag: '=' in -=1"],
  [["-p-w"], "unknown shorthand flag: '-' in -p-w"],
  [["-x\r", "--bogus"], "unknown shorthand flag: 'x' in -x"],
  [["-pw"], "flag needs an argument: 'w' in -pw"],
  [["--prefix=2", "-x"], 'invalid argument "2" for "-p, --prefix" flag'],
  [["-p=", "---"], 'invalid argument "" for "-p, --prefix" flag'],
])("the command line %j is refused for its leftmost mistake", (args, message) => {
  expect(() => parse(...args)).toThrow(message);
});

// Messages as printed by etcdctl 3.6.14.
test.each([
  [["--bogus"], "unknown flag: --bogus"],
  [["-x"], "unknown shorthand flag: 'x' in -x"],
  [["--limit"], "flag needs an argument: --limit"],
  [["-w"], "flag needs an argument: 'w' in -w"],
  [["--limit=08"], 'invalid argument "08" for "--limit" flag: strconv.ParseInt: parsing "08": invalid syntax'],
  [
    ["--limit=9223372036854775808"],
    'invalid argument "9223372036854775808" for "--limit" flag: strconv.ParseInt: parsing "9223372036854775808": value out of range',
  ],
  [["--limit", "x"], 'invalid argument "x" for "--limit" flag: strconv.ParseInt: parsing "x": invalid syntax'],
])("the command line %j is refused with etcdctl's message", (args, message) => {
  expect(() => parse(...args)).toThrow(message);
});

test("a variable sets an option without a flag, and yields to a given flag", () => {
  const [options] = parse("--limit=1");
  const warnings: string[] = [];
  const variables = { E_ENDPOINTS: "b:2", E_BOGUS: "1", E_API: "3", OTHER: "1", E_COMMAND_TIMEOUT: "9" };
  takeVariables("E_", options, variables, (text) => warnings.push(text));
  expect(options.endpoints).toEqual(["b:2"]);
  expect(options.commandTimeout).toBe(5000);
  expect(warnings).toEqual([
    'ignored E_COMMAND_TIMEOUT: invalid value "9": time: missing unit in duration "9"\n',
    "unrecognized environment variable E_BOGUS\n",
  ]);
  takeVariables("E_", options, { E_LIMIT: "2" }, expect.unreachable);
  expect(options.limit).toBe(1);
});

test.each(['"a:1,b:2"', "'a:1, b:2,'\r", '"a:1", "b:2"', "\ufeffa:1,\n b:2 "])(
  "the list %j has two clean items",
  (text) => {
    expect(parse("--endpoints", text)[0].endpoints).toEqual(["a:1", "b:2"]);
  },
);

test("variables and flags from a file with quotation marks, Windows line ends and a byte order mark count", () => {
  const [options] = parse("--limit=3\r", "--prefix\r");
  const warnings: string[] = [];
  const variables = { "\ufeffE_ENDPOINTS": '"b:2"\r', E_WRITE_OUT: "json\r", E_COMMAND_TIMEOUT: "'9s'", E_LIMIT: "\r" };
  takeVariables("E_", options, variables, (text) => warnings.push(text));
  const values = [options.endpoints, options.writeOut, options.commandTimeout];
  expect([...values, options.limit, options.prefix, warnings]).toEqual([["b:2"], "json", 9000, 3, true, []]);
});

test.each([
  ["1h30m", 5_400_000, "1h30m0s"],
  ["1.5s", 1500, "1.5s"],
  ["300ms", 300, "300ms"],
  ["0", 0, "0s"],
  ["1ns", 1e-6, "1ns"],
])("the duration %s is parsed and formatted like in Go", (text, ms, printed) => {
  expect(durationMs(text)).toBe(ms);
  expect(durationText(ms)).toBe(printed);
});

test("durations have the same precision as in Go", () => {
  expect(durationText(1.313385)).toBe("1.313385ms");
  expect(durationText(0.948526)).toBe("948.526µs");
  expect(durationText(1000.26767)).toBe("1.00026767s");
});
