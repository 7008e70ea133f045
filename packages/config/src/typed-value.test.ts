/** Settings as people type them: each gives the result of the clean form, or a message that names the cause. */
import { describe, expect, test } from "vitest";
import { config, load, flagRefusal } from "./testing/flags.ts";
import { serverFlags, variableOf } from "./table.ts";
import { parseInitialCluster } from "./urls.ts";

type Texts = Readonly<Record<string, string>>;

const fromFile = ["--config-file=f"];

function warnings(args: readonly string[], variables: Texts = {}, files: Texts = {}): string {
  const command = load(args, variables, files);
  if (command.kind !== "serve") throw new Error(JSON.stringify(command));
  return command.notices.map(({ level, message }) => (level === "warn" ? message : "")).join("\n");
}

const forms: readonly (readonly [string, (text: string) => string])[] = [
  ["double quotation marks", (text) => `"${text}"`],
  ["single quotation marks and a CR", (text) => `'${text}'\r`],
  ["typographic quotation marks", (text) => `“${text}”`],
  ["a CR", (text) => `${text}\r`],
  ["a BOM", (text) => `\ufeff${text}`],
  ["spaces", (text) => ` ${text} `],
];

describe("flags and variables", () => {
  test.each(forms)("every flag and variable with %s gives the result of the clean form", (_form, type) => {
    const result = (args: readonly string[], variables: Texts): unknown => {
      const command = load(args, variables);
      return command.kind === "serve" ? command.config : command.kind === "refused" && command.problems;
    };
    for (const { name, fallback } of serverFlags.filter(({ isExact }) => isExact !== true)) {
      const variable = variableOf(name);
      expect(result([`--${name}=${type(fallback)}`], {}), name).toEqual(result([`--${name}=${fallback}`], {}));
      expect(result([], { [variable]: type(fallback) }), variable).toEqual(result([], { [variable]: fallback }));
    }
  });

  test("a variable counts if its name begins with a BOM or ends with a space", () => {
    expect(config([], { "\ufeffETCD_DATA_DIR": "d", "ETCD_NAME ": " n" })).toMatchObject({ dataDir: "d", name: "n" });
    expect(config([], { "\ufeffETCD_CONFIG_FILE": '"f"\r' }, { f: "name: n" }).name).toBe("n");
  });

  test("the last flag of a script with Windows line ends counts", () => {
    expect(config(["--unsafe-no-fsync\r"]).unsafeNoFsync).toBe(true);
  });

  test("lists can have spaces, quotation marks and a comma at the end", () => {
    const c = config(['--cors="a", "b",', "--log-outputs=stderr, stdout", "--listen-peer-urls=http://[::1]:1, "]);
    expect([c.cors, c.log.outputs, c.listenPeerUrls.length]).toEqual([["a", "b"], ["stderr", "stdout"], 1]);
    expect(parseInitialCluster('a=http://a:1, b = "http://b:1" ,\n a=http://a:2, ')).toEqual(
      parseInitialCluster("a=http://a:1,b=http://b:1,a=http://a:2"),
    );
  });

  test.each([
    [["--initial-cluster", "a=http://a:1,", "b=http://b:1"], "a space after a comma ends the list"],
    [["--listen-peer-urls=http://[::1]:1 http://[::1]:2"], "separate URLs with commas"],
    [["--peer-cert-allowed-cn=,"], "the list has only commas"],
  ])("the error for %j names the cause", (args, message) => {
    expect(flagRefusal(args)[0]).toContain(message);
  });

  test("a token keeps all its characters, because the IDs depend on it, and gets a warning", () => {
    const variables = { ETCD_INITIAL_CLUSTER_TOKEN: '"t"\r' };
    expect(config([], variables).initialClusterToken).toBe('"t"\r');
    expect(warnings([], variables)).toContain("ETCD_INITIAL_CLUSTER_TOKEN has quotation marks and a carriage return");
  });

  test.each([
    [{ QUORATE_ZONE: "a # the rack" }, 'QUORATE_ZONE has a comment with "#"'],
    [{ ETCD_DATA_DIR: "~/d" }, 'ETCD_DATA_DIR has a "~"'],
    [{ ETCD_NAME: "$(POD_NAME)" }, "ETCD_NAME has a variable that was not replaced"],
    [{ ETCD_NAME: '"n' }, "ETCD_NAME has a single quotation mark"],
    [{ ETCD_NAME: "n\rETCD_DATA_DIR=d" }, "ETCD_NAME has a carriage return (CR) in its middle"],
    [{ ETCD_MAX_WALS: "010" }, "ETCD_MAX_WALS begins with 0, so it is an octal number"],
    [{ etcd_name: "n" }, "unrecognized environment variable"],
  ])("the variables %j get a warning", (variables, message) => {
    expect(warnings([], variables)).toContain(message);
  });

  test.each(["DATA", "WAL"])("a comment after a new directory in ETCD_%s_DIR is refused", (kind) => {
    const [message, , flag] = flagRefusal([], { [`ETCD_${kind}_DIR`]: "/d # SSD" }, { "/d/member/wal": "m1" });
    expect([flag, message]).toEqual([`--${kind.toLowerCase()}-dir`, expect.stringContaining("a line of its own")]);
  });

  test("a comment after a quoted directory, which systemd passes on without its space, is refused", () => {
    expect(flagRefusal([], { ETCD_DATA_DIR: "/d# SSD" })[0]).toContain("ends with a comment");
  });

  test("a member that has run in a directory with a comment keeps it, and a name such as a#1 is no comment", () => {
    const command = load([], { ETCD_DATA_DIR: "/d # SSD" }, { "/d # SSD/member/wal": "m1" });
    expect(command.config.dataDir).toBe("/d # SSD");
    expect(JSON.stringify(command.notices)).toContain("ETCD_DATA_DIR has a comment");
    expect(config(["--data-dir=/a#1"]).dataDir).toBe("/a#1");
  });

  test.each([
    ["8GiB", 8 * 2 ** 30],
    ["8Gi", 8 * 2 ** 30],
    ["8 GB", 8e9],
    ["1.5gib", 1.5 * 2 ** 30],
    ["0x1b", 27],
  ])("the size %s works in a flag, a variable and a file", (text, bytes) => {
    const expected = { quotaBackendBytes: bytes, maxRequestBytes: bytes };
    expect(config([`--quota-backend-bytes=${text}`], { ETCD_MAX_REQUEST_BYTES: text })).toMatchObject(expected);
    const f = `quota-backend-bytes: ${text}\nmax-request-bytes: ${text}`;
    expect(config(fromFile, {}, { f })).toMatchObject(expected);
  });

  test.each([
    "--quota-backend-bytes=8gigs",
    "--quota-backend-bytes=1.5",
    "--quota-backend-bytes=-1GiB",
    "--max-wals=1k",
  ])("%s is no number", (arg) => expect(flagRefusal([arg])[0]).toContain("parse error"));
});

describe("the configuration file", () => {
  test.each(["010", "1.10", "0x1F", "1e3", "1_000", "+5", "no", "Y", ".", "e1", ".inf", "12345678901234567890.0"])(
    "the word %s in a configuration file keeps its text",
    (word) => {
      const f = `name: &n ${word}\ndata-dir: *n\ninitial-cluster-token: ${word}\ncors: [${word}]`;
      const expected = { name: word, dataDir: word, initialClusterToken: word, cors: [word] };
      expect(config(fromFile, {}, { f })).toMatchObject(expected);
    },
  );

  test.each(["\r", "\r\n", "\u0085", "\u2028"])(
    "a configuration file with a comment and the line end %j is read",
    (end) => {
      const f = ["# m1", "name: a # its name", "data-dir: d", ""].join(end);
      expect(config(fromFile, {}, { f })).toMatchObject({ name: "a", dataDir: "d" });
    },
  );

  test.each([
    ["name:\u00a0a\ndata-dir: d\n", "no-break spaces"],
    ["```yaml\nname: a\n```\n", "code fence of Markdown"],
  ])("the error for the configuration file %j names the cause", (f, cause) => {
    expect(flagRefusal(fromFile, {}, { f })[0]).toContain(cause);
  });

  test("numbers in a configuration file can have an exponent", () => {
    const f = `quota-backend-bytes: 8e9\ncorrupt-check-time: 5e9\nauto-compaction-mode: revision\nauto-compaction-retention: 1e3`;
    const expected = { quotaBackendBytes: 8e9, corruptCheckTimeMs: 5000, autoCompaction: { retention: 1000 } };
    expect(config(fromFile, {}, { f })).toMatchObject(expected);
  });

  test("keys of a configuration file can have any case, and the spelling in lower case wins, as in etcd", () => {
    const f = "Data-Dir: d\nname: a\nNAME: b\nPeer-Transport-Security: {Auto-TLS: true}";
    expect(config(fromFile, {}, { f })).toMatchObject({ dataDir: "d", name: "a", peerTls: { autoTls: true } });
    expect(warnings(fromFile, {}, { f })).toContain("has both NAME and name");
  });

  test.each(["data_dir", "dataDir", "--data-dir", "ETCD_DATA_DIR"])(
    "the warning for the key %s names data-dir",
    (key) => {
      expect(warnings(fromFile, {}, { f: `${key}: d` })).toContain("it has no effect; write data-dir");
    },
  );

  test("a list in a configuration file can be a list of YAML or a text of several lines", () => {
    const f =
      "listen-peer-urls: [http://127.0.0.1:1, http://127.0.0.1:2]\ninitial-cluster: >\n  a=http://a:1,\n  b=http://b:1\n";
    const c = config(fromFile, {}, { f });
    expect([c.listenPeerUrls.length, [...parseInitialCluster(c.initialCluster).keys()]]).toEqual([2, ["a", "b"]]);
  });
});

describe("a member that has run with an odd setting", () => {
  const cases: [args: string[], variables: Texts, file: string, earlier: string, meant: string][] = [
    [fromFile, {}, "data-dir: 010", "8", "010"],
    [fromFile, {}, "name: 1.10", "1.1.etcd", "1.10.etcd"],
    [fromFile, {}, "name: n\nData-Dir: d", "n.etcd", "d"],
    [fromFile, {}, "name: n\nData-Dir: d", "false.etcd", "d"],
    [fromFile, {}, "Name: n", "default.etcd", "n.etcd"],
    [[], { ETCD_DATA_DIR: '"d"\r' }, "", '"d"\r', "d"],
    [[], { ETCD_DATA_DIR: "\r" }, "", "\r", "default.etcd"],
    [[], { "\ufeffETCD_DATA_DIR": "d" }, "", "default.etcd", "d"],
    [[], { "\ufeffETCD_CONFIG_FILE": "f", ETCD_NAME: "n" }, "data-dir: d", "n.etcd", "d"],
    [['--name="n"'], {}, "", '"n".etcd', "n.etcd"],
  ];
  test.each(cases)("a member with %j, %j and %j keeps its data in %j", (args, variables, f, earlier, meant) => {
    const old = `${earlier}/member/wal`;
    const fresh = `${meant}/member/wal`;
    const dataDir = (members: Texts): string => config(args, variables, { f, ...members }).dataDir;
    expect([dataDir({}), dataDir({ [fresh]: "b" }), dataDir({ [old]: "a" })]).toEqual([meant, meant, earlier]);
    expect(warnings(args, variables, { f, [old]: "a" })).toContain("the member keeps using its data there");
    expect(dataDir({ [old]: "linked", [fresh]: "linked" })).toBe(meant);
    expect(flagRefusal(args, variables, { f, [old]: "a", [fresh]: "b" })[0]).toContain("both contain a member");
  });

  test("a member keeps a WAL in its data directory although the file has the key Wal-Dir", () => {
    const c = config(fromFile, {}, { f: "data-dir: d\nWal-Dir: w", "d/member/wal": "a" });
    expect([c.dataDir, c.walDir]).toEqual(["d", ""]);
  });
});
