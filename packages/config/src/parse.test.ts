import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { config, load, flagRefusal } from "./testing/flags.ts";
import { serverFlags, variableOf } from "./table.ts";

/** Invalid command lines, with the first line that etcd 3.6.14 prints. */
const unreadable: readonly (readonly [args: string[], message: string])[] = [
  [["--no-such"], "flag provided but not defined: -no-such"],
  [["--name"], "flag needs an argument: -name"],
  [["---x"], "bad flag syntax: ---x"],
  [["---"], "bad flag syntax: ---"],
  [["-="], "bad flag syntax: -="],
  [["--no-such=a=b", "--help"], "flag provided but not defined: -no-such"],
  [["--name", "--", "--no-such"], "flag provided but not defined: -no-such"],
  [["--name", "--help", "---x"], "bad flag syntax: ---x"],
  [["--name=", "--data-dir"], "flag needs an argument: -data-dir"],
  [["--max-wals=x", "--no-such"], 'invalid value "x" for flag -max-wals: parse error'],
  [["--max-wals=x", "--help"], 'invalid value "x" for flag -max-wals: parse error'],
  [["--=x"], "bad flag syntax: --=x"],
  [["--enable-pprof=maybe"], 'invalid boolean value "maybe" for -enable-pprof: parse error'],
  [["--heartbeat-interval", "x"], 'invalid value "x" for flag -heartbeat-interval: parse error'],
  [["--grpc-keepalive-min-time", "5"], 'invalid value "5" for flag -grpc-keepalive-min-time: parse error'],
  [["--initial-cluster-state", "bogus"], 'invalid value "bogus" for flag -initial-cluster-state: invalid value'],
  [["--v2-deprecation", "never"], 'invalid value "never" for flag -v2-deprecation: invalid value "never"'],
  [["--v2-deprecation", "gone,x"], 'invalid value "gone,x" for flag -v2-deprecation: invalid value "x"'],
  [["--snapshot-count", "-1"], 'invalid value "-1" for flag -snapshot-count: parse error'],
  [
    ["--snapshot-count", "99999999999999999999"],
    'invalid value "99999999999999999999" for flag -snapshot-count: value out of range',
  ],
  [
    ["--max-concurrent-streams", "4294967296"],
    'invalid value "4294967296" for flag -max-concurrent-streams: strconv.ParseUint: parsing "4294967296": value out of range',
  ],
  [["--feature-gates", "Foo=true"], 'invalid value "Foo=true" for flag -feature-gates: unrecognized feature gate: Foo'],
  [
    ["--feature-gates", "LeaseCheckpoint"],
    'invalid value "LeaseCheckpoint" for flag -feature-gates: missing bool value for LeaseCheckpoint',
  ],
  [
    ["--feature-gates", "LeaseCheckpoint=maybe"],
    'invalid value "LeaseCheckpoint=maybe" for flag -feature-gates: invalid value of LeaseCheckpoint=maybe, err: strconv.ParseBool: parsing "maybe": invalid syntax',
  ],
  [
    ["--listen-client-urls", "ftp://127.0.0.1:1"],
    'invalid value "ftp://127.0.0.1:1" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: ftp://127.0.0.1:1',
  ],
  [
    ["--listen-client-urls", "http://127.0.0.1"],
    'invalid value "http://127.0.0.1" for flag -listen-client-urls: URL address does not have the form "host:port": http://127.0.0.1',
  ],
  [
    ["--listen-client-urls", "http://127.0.0.1:1/x"],
    'invalid value "http://127.0.0.1:1/x" for flag -listen-client-urls: URL must not contain a path: http://127.0.0.1:1/x',
  ],
  [
    ["--listen-client-urls", "127.0.0.1:1"],
    'invalid value "127.0.0.1:1" for flag -listen-client-urls: parse "127.0.0.1:1": first path segment in URL cannot contain colon',
  ],
  [
    ["--listen-client-urls", "http://127.0.0.1:abc"],
    'invalid value "http://127.0.0.1:abc" for flag -listen-client-urls: parse "http://127.0.0.1:abc": invalid port ":abc" after host',
  ],
  [
    ["--listen-client-urls", "http://[::1:2"],
    `invalid value "http://[::1:2" for flag -listen-client-urls: parse "http://[::1:2": missing ']' in host`,
  ],
  [
    ["--listen-client-urls", "http://127.0.0.1:2379,x"],
    'invalid value "http://127.0.0.1:2379,x" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: x',
  ],
];

const real = fileURLToPath(new URL("../../../.peers/bin/etcd-3.6", import.meta.url));

describe("Go's flag syntax", () => {
  test("flags can have one dash or two, and their value after = or as the next word", () => {
    for (const args of [["-name", "x"], ["--name", "x"], ["-name=x"], ["--name=x"]]) {
      expect(config(args).name).toBe("x");
    }
  });

  test("a later flag replaces an earlier one", () => {
    expect(config(["--name=a", "--name=b"]).name).toBe("b");
  });

  test("a boolean flag takes a value only after =", () => {
    expect(config(["--pre-vote=false"]).preVote).toBe(false);
    expect(config(["--pre-vote=F"]).preVote).toBe(false);
    expect(flagRefusal(["--pre-vote", "false"])).toEqual(['"false" is not a valid flag', 1, "false"]);
  });

  test.each([
    [["-", "--no-such"], "-"],
    [["x", "--help"], "x"],
    [["--", "--name=a"], "--name=a"],
    [["--", "--"], "--"],
  ])("the flags of %j end before %j, which is refused", (args, word) => {
    expect(flagRefusal(args)).toEqual([`"${word}" is not a valid flag`, 1, word]);
  });

  test.each(unreadable)("the invalid command line %j exits with 2", (args, message) => {
    expect(flagRefusal(args).slice(0, 2)).toEqual([message, 2]);
  });

  test.skipIf(!existsSync(real))("real etcd 3.6 refuses the same command lines with the same texts", () => {
    for (const [args, message] of unreadable) {
      const { status, stderr } = spawnSync(real, args, { encoding: "utf8", timeout: 10_000, env: {} });
      expect([args, status, stderr.split("\n")[0]]).toEqual([args, 2, message]);
    }
  });

  test("--help ignores the flags after it, but --version does not hide an invalid flag", () => {
    expect(load(["--help", "--no-such"]).kind).toBe("help");
    expect(load(["-h"]).kind).toBe("help");
    expect(load(["--version"]).kind).toBe("version");
    expect(load(["--version", "--no-such"]).kind).toBe("refused");
  });

  test("--help says which flags have no effect", () => {
    const command = load(["--help"]);
    const help = command.kind === "help" ? command.stdout : "";
    expect(help).toMatch(/--enable-pprof false\n.* Accepted without effect\.\n/);
    expect(help).not.toMatch(/--data-dir ''\n.* Accepted without effect\.\n/);
  });

  test("--help begins with the version of Quorate", () => {
    const command = load(["--help"]);
    expect(command.kind === "help" && command.stdout).toMatch(/^Quorate \d+\.\d+\.\d+\n/);
  });

  test("--help lists every flag except those of older etcd versions", () => {
    const command = load(["--help"]);
    for (const flag of serverFlags) {
      if (flag.group === "Older names") continue;
      expect(command.kind === "help" && command.stdout).toContain(`  --${flag.name} `);
    }
  });
});

describe("variables", () => {
  test("a variable sets a flag that is not on the command line", () => {
    const command = load(["--name", "x"], { ETCD_HEARTBEAT_INTERVAL: "50", ETCD_DATA_DIR: "", ETCD_FOO: "1" });
    expect(command.kind === "serve" && [command.config.heartbeatIntervalMs, command.config.dataDir]).toEqual([
      50,
      "x.etcd",
    ]);
    const notices = command.kind === "serve" ? command.notices : [];
    expect(notices).toContainEqual({
      level: "info",
      message: "recognized and used environment variable",
      fields: { "variable-name": "ETCD_HEARTBEAT_INTERVAL", "variable-value": "50" },
    });
    expect(notices).toContainEqual({
      level: "warn",
      message: "unrecognized environment variable",
      fields: { "environment-variable": "ETCD_FOO" },
      isMisspelt: true,
    });
  });

  test.each(["ETCD_ROOT_PASSWORD", "ETCD_S3_SECRET_KEY", "ETCD_DISCOVERY_PASSWROD", "etcd_discovery_password"])(
    "the warning about the unknown variable %s does not show its value",
    (name) => {
      const text = JSON.stringify(load([], { [name]: "hunter2" }).notices);
      expect(text).toContain(name);
      expect(text).not.toContain("hunter2");
    },
  );

  test.each([
    "ETCD_ROOT_PASSWORD",
    "ETCD_ROOT_PASSWORD_FILE",
    "ALLOW_NONE_AUTHENTICATION",
    "ALLOW_NONE_AUTHENTICATION_FILE",
  ])("the warning about Bitnami's %s says that it enables no authentication, and what does", (name) => {
    const advice = expect.stringMatching(/enables no authentication.*quoratectl auth enable/);
    expect(load([], { [name]: "no" }).notices).toContainEqual({
      level: "warn",
      message: "unrecognized environment variable",
      fields: { "environment-variable": name, advice },
    });
  });

  test("a flag and its variable cannot both be set", () => {
    const [message, exitCode] = flagRefusal(["--name", "y"], { ETCD_NAME: "x" });
    expect(message).toContain("conflicting environment variable is shadowed by corresponding command-line flag");
    expect(message).toContain("ETCD_NAME");
    expect(exitCode).toBe(1);
  });

  test("the error for an invalid variable names the variable", () => {
    const expected = ['invalid value "z" for ETCD_HEARTBEAT_INTERVAL: parse error', 1, "ETCD_HEARTBEAT_INTERVAL"];
    expect(flagRefusal([], { ETCD_HEARTBEAT_INTERVAL: "z" })).toEqual(expected);
  });

  test("every flag has its own variable", () => {
    expect(new Set(serverFlags.map((flag) => variableOf(flag.name))).size).toBe(serverFlags.length);
  });
});
