import { describe, expect, test } from "vitest";
import { config, load, flagRefusal } from "./testing/flags.ts";

describe("the configuration file", () => {
  const file = `# a comment
name: n1
data-dir: "n1.data"   # behind a value
listen-client-urls: http://127.0.0.1:2379
advertise-client-urls: http://127.0.0.1:2379
heartbeat-interval: 200
watch-progress-notify-interval: 5000000000
log-outputs: [stderr, 'x y']
cipher-suites:
- TLS_RSA_WITH_AES_128_CBC_SHA
  # between
- TLS_RSA_WITH_AES_256_CBC_SHA
wal-dir:
pre-vote: false
proxy: 'off'
discovery-fallback: 'proxy'
someday: 1
quota-backend-bytes: 9007199254740993
listen-peer-urls: https://127.0.0.1:1
peer-transport-security: &tls
  cert-file: c
  key-file: k
  client-cert-auth: yes
  allowed-cn: [a, b]
client-transport-security:
  <<: *tls
  allowed-cn:
  client-cert-auth: off
socket-options: {reuse-port: true}
`;

  test("a configuration file replaces flags and variables", () => {
    const files = { f: file, c: "", k: "" };
    const command = load(["--name=other", "--config-file", "f"], { ETCD_HEARTBEAT_INTERVAL: "z" }, files);
    if (command.kind !== "serve") throw new Error(JSON.stringify(command));
    expect(command.config).toMatchObject({
      name: "n1",
      dataDir: "n1.data",
      walDir: "",
      heartbeatIntervalMs: 200,
      watchProgressNotifyIntervalMs: 5000,
      preVote: false,
      cipherSuites: ["TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_RSA_WITH_AES_256_CBC_SHA"],
    });
    expect(command.config.log.outputs).toEqual(["stderr", "x y"]);
    expect(command.config.peerTls).toMatchObject({ certFile: "c", allowedCommonNames: ["a", "b"] });
    expect(command.notices.map((notice) => notice.fields["key"])).toContain("someday");
    expect(JSON.stringify(command.notices)).toContain("socket-reuse-port");
  });

  test("a configuration file can limit the common names of clients", () => {
    const f = `listen-client-urls: https://127.0.0.1:1
advertise-client-urls: https://127.0.0.1:1
client-transport-security: {cert-file: f, key-file: f, trusted-ca-file: f, allowed-cn: [a, "Example, Inc."]}`;
    expect(config(["--config-file=f"], {}, { f }).clientTls.allowedCommonNames).toEqual(["a", "Example, Inc."]);
  });

  test("empty texts and other spellings that etcd accepts are valid", () => {
    const text = "initial-cluster-state: ''\nlog-level: INFO\nauto-compaction-retention: ''\nwal-dir: /mnt/wal//\n";
    const c = config(["--config-file=f"], {}, { f: text });
    expect([c.initialClusterState, c.log.level, c.autoCompaction.mode, c.walDir]).toEqual([
      "new",
      "info",
      "off",
      "/mnt/wal",
    ]);
  });

  test("a configuration file can be JSON, and its name can come from a variable", () => {
    const json = '{\n  "name": "j",\n\t"client-transport-security": {"client-cert-auth": false}\n}';
    const c = config([], { ETCD_CONFIG_FILE: "f" }, { f: json });
    expect([c.name, c.clientTls.clientCertAuth]).toEqual(["j", false]);
  });

  test("a configuration file can be empty or repeat a key, and the last value counts", () => {
    expect(config(["--config-file=f"], {}, { f: "# name: a\n" }).name).toBe("default");
    expect(config(["--config-file=f"], {}, { f: "name: a\nname: b" }).name).toBe("b");
  });

  test.each([
    ["1000000", 1],
    ["100000000", 100],
    ["0", 300],
  ])("the duration %s in a configuration file gives %i ms", (ns, ms) => {
    const f = `warning-unary-request-duration: ${ns}`;
    expect(config(["--config-file=f"], {}, { f }).warningUnaryRequestDurationMs).toBe(ms);
  });

  test.each([
    [
      "backend-batch-interval: 100",
      "f: invalid value for backend-batch-interval: 100 nanoseconds are less than 1ms. Durations in this file are nanoseconds: write 100000000 for 100ms, or 100000000000 for 100s",
    ],
    ["grpc-keepalive-interval: 7200000", expect.stringContaining("7200000 nanoseconds are less than 10ms")],
    ["discovery-config: {dial-timeout: 2}", expect.stringContaining("dial-timeout: 2 nanoseconds")],
    ["experimental-compaction-sleep-interval: 999999", expect.stringContaining("999999 nanoseconds")],
    ["heartbeat-interval: abc", 'f: invalid value "abc" for heartbeat-interval: must be a number'],
    [
      "grpc-keepalive-interval: 10m",
      'f: invalid value "10m" for grpc-keepalive-interval: must be a whole number of nanoseconds',
    ],
    [
      "listen-peer-urls: ftp://a",
      "unexpected error setting up listen-peer-urls: URL scheme must be http, https, unix, or unixs: ftp://a",
    ],
    ["name: a\n---\nname: b", expect.stringMatching(/^f: line 2: Source contains multiple documents/)],
    ["just words", "f: every line must have the form key: value"],
    ["name: *other", expect.stringMatching(/^f: Unresolved alias/)],
    ["name: !!binary YQ==", expect.stringMatching(/^f: binary values/)],
    ["peer-transport-security: 1", "invalid peer-transport-security"],
    ["name: [a", expect.stringMatching(/^f: line 1: Flow sequence .* must .* end with a \]$/)],
    ["a:\n  b: 1\n c: 2", "f: line 3: All mapping items must start at the same column"],
  ])("the configuration file %j is refused", (text, message) => {
    expect(flagRefusal(["--config-file=f"], {}, { f: text }).slice(0, 2)).toEqual([message, 1]);
  });

  test("a configuration file with a value that contains itself is refused with one line", () => {
    const message = "f: a value contains itself, or has more than 100 levels";
    for (const f of ["cors: &a [*a]", "socket-options: &a {b: *a}"]) {
      expect(flagRefusal(["--config-file=f"], {}, { f }).slice(0, 2)).toEqual([message, 1]);
    }
  });

  test("a configuration file with an error after a million carriage returns is refused before the test times out", () => {
    const f = `a: b${"\r".repeat(1_000_000)}c: d: e`;
    expect(flagRefusal(["--config-file=f"], {}, { f })[0]).toMatch(/^f: line 1000001: Nested mappings/);
  });

  test("a configuration file with a wrong merge key is refused with one line", () => {
    const message = "f: Merge sources must be maps or map aliases";
    expect(flagRefusal(["--config-file=f"], {}, { f: "<<: name" }).slice(0, 2)).toEqual([message, 1]);
  });
});
