import { describe, expect, test } from "vitest";
import { load, flagRefusal } from "./testing/flags.ts";

describe("checks before anything starts", () => {
  // Messages as logged by etcd 3.6.14 under "failed to verify flags" or "discovery failed".
  test.each([
    [
      ["--listen-client-urls", "http://127.0.0.1:1"],
      "--advertise-client-urls is required when --listen-client-urls is set explicitly",
    ],
    [
      ["--listen-client-urls", "http://foo:1", "--advertise-client-urls", "http://foo:1"],
      "expected IP in URL for binding (http://foo:1)",
    ],
    [
      ["--election-timeout", "300"],
      "--election-timeout[300ms] should be at least as 5 times as --heartbeat-interval[100ms]",
    ],
    [["--election-timeout", "60000"], "--election-timeout[60000ms] is too long, and should be set less than 50000ms"],
    [["--heartbeat-interval", "0"], "--heartbeat-interval must be >0 (set to 0ms)"],
    [["--log-format", "bogus"], "unknown log format: bogus, supported values json, console"],
    [["--log-level", "bogus"], 'unrecognized level: "bogus"'],
    [["--logger", "capnslog"], "--logger=capnslog is removed in v3.5"],
    [["--auto-compaction-mode", "bogus"], 'unknown auto-compaction-mode "bogus"'],
    [["--auto-compaction-retention", "xx"], 'error parsing CompactionRetention: time: invalid duration "xx"'],
    [["--auto-compaction-retention", "-1"], 'error parsing CompactionRetention: time: missing unit in duration "-1"'],
    [["--auth-token", "bogus"], "auth: invalid auth options"],
    [["--auth-token", "jwt,foo"], "auth: invalid auth options"],
    [["--discovery-token", "x"], "both --discovery-token and --discovery-endpoints must be set"],
    [
      ["--discovery-fallback", "proxy"],
      'v2 proxy is deprecated, and --discovery-fallback can\'t be configured as "proxy"',
    ],
    [
      ["--initial-cluster", "a=http://127.0.0.1:1", "--discovery-srv", "foo"],
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"',
    ],
    [["--tls-min-version", "TLS1.9"], 'unexpected TLS version "TLS1.9" (must be one of: TLS1.2, TLS1.3)'],
    [
      ["--tls-min-version", "TLS1.3", "--tls-max-version", "TLS1.2"],
      "min version (TLS1.3) is greater than max version (TLS1.2)",
    ],
    [
      ["--tls-min-version", "TLS1.3", "--cipher-suites", "x"],
      "cipher suites cannot be configured when only TLS1.3 is enabled",
    ],
    [["--cipher-suites", "foo"], 'unexpected TLS cipher suite "foo"'],
    [["--compact-hash-check-time", "0s"], "--compact-hash-check-time must be >0 (set to 0s)"],
    [
      ["--feature-gates", "LeaseCheckpoint=false,LeaseCheckpointPersist=true"],
      "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint",
    ],
    [
      ["--experimental-initial-corrupt-check", "--feature-gates", "InitialCorruptCheck=true"],
      "cannot specify both flags: --experimental-initial-corrupt-check=true and --feature-gates=InitialCorruptCheck=true at the same time, please just use --feature-gates=InitialCorruptCheck=true",
    ],
    [
      ["--experimental-corrupt-check-time", "5s", "--corrupt-check-time", "5s"],
      "cannot set --experimental-corrupt-check-time and --corrupt-check-time at the same time, please use --corrupt-check-time only",
    ],
    [
      ["--listen-client-urls", "https://127.0.0.1:1", "--advertise-client-urls", "https://127.0.0.1:1"],
      "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme",
    ],
    [
      ["--listen-peer-urls", "https://127.0.0.1:1"],
      "cannot listen on TLS for 127.0.0.1:1: KeyFile and CertFile are not presented",
    ],
    [
      ["--cert-file", "nofile", "--key-file", "nofile"],
      "open nofile: no such file or directory (given by --cert-file)",
    ],
    [["--config-file", "/nonexistent"], "open /nonexistent: no such file or directory"],
  ])("the command line %j ends with status 1", (args, message) => {
    expect(flagRefusal(args).slice(0, 2)).toEqual([message, 1]);
  });

  const files = { c: "", k: "", ca: "", crl: "" };
  const secure = (side: "client" | "peer"): string[] =>
    side === "client"
      ? ["--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1"]
      : ["--listen-peer-urls=https://127.0.0.1:1", "--initial-advertise-peer-urls=https://127.0.0.1:1"];
  const clientPair = ["--cert-file=c", "--key-file=k"];
  const peerPair = ["--peer-cert-file=c", "--peer-key-file=k"];
  const tlsForMetrics = [...clientPair, "--client-cert-auth", "--listen-metrics-urls=https://0.0.0.0:2"];
  test.each([
    [["--peer-trusted-ca-file=ca"], /^--peer-trusted-ca-file is not enforced: .* only to this member's connections/],
    [["--client-cert-file=c"], /^--client-cert-file is given without --client-key-file; .* enforces nothing/],
    [["--peer-client-key-file=k"], /^--peer-client-key-file is given without --peer-client-cert-file; .* no effect/],
    [["--cipher-suites=TLS_RSA_WITH_RC4_128_SHA"], /does not support some of the cipher suites/],
    [["--listen-client-urls=", "--advertise-client-urls=http://127.0.0.1:1"], /^--listen-client-urls is empty/],
    [["--v2-deprecation=not-yet"], /^--v2-deprecation is deprecated/],
  ])("%j starts with a warning, because etcd accepts it too", (args, message) => {
    const command = load(args, {}, files);
    expect(command.kind === "serve" && command.notices).toContainEqual(
      expect.objectContaining({ level: "warn", message: expect.stringMatching(message) as unknown }),
    );
  });

  test.each([
    [["--client-cert-auth"], /^--client-cert-auth cannot be enforced: no client URL uses TLS, so everyone can connect/],
    [["--client-cert-auth", "--auto-tls"], /^--client-cert-auth cannot be enforced: no client URL uses TLS/],
    [["--trusted-ca-file=ca", ...clientPair], /^--trusted-ca-file cannot be enforced: no client URL uses TLS/],
    [["--peer-client-cert-auth", ...peerPair], /^--peer-client-cert-auth cannot be enforced: no peer URL uses TLS/],
    [["--peer-cert-allowed-cn=a", ...peerPair], /^--peer-cert-allowed-cn cannot be enforced: no peer URL uses TLS/],
    [
      [...secure("client"), ...clientPair, "--client-crl-file=crl"],
      /^--client-crl-file cannot be enforced: .* does not request certificates from clients/,
    ],
    [
      [...secure("client"), ...clientPair, "--client-cert-allowed-hostname=a"],
      /hostname cannot be enforced: .* does not request certificates from /,
    ],
    [
      [...secure("peer"), ...peerPair, "--peer-cert-allowed-hostname=a"],
      /hostname .* --peer-trusted-ca-file, or remove/,
    ],
    [
      [...tlsForMetrics, "--listen-client-urls=http://0.0.0.0:1", "--advertise-client-urls=http://10.0.0.1:1"],
      /^--client-cert-auth cannot be enforced: no client URL uses TLS/,
    ],
    [[...secure("client"), "--auto-tls", "--client-cert-auth"], /--auto-tls accepts every client certificate/],
    [
      [...secure("peer"), "--peer-auto-tls", "--peer-trusted-ca-file=ca"],
      /--peer-auto-tls accepts every client certificate/,
    ],
    [["--auto-tls", "--self-signed-cert-validity=0"], /^selfSignedCertValidity is invalid/],
    [
      [...secure("peer"), ...peerPair, "--cipher-suites=TLS_RSA_WITH_RC4_128_SHA"],
      /supports none of these cipher suites/,
    ],
  ])("%j is refused, because the flag could not restrict any client or peer", (args, message) => {
    const [text, code] = flagRefusal(args, {}, files);
    expect([text, code]).toEqual([expect.stringMatching(message), 1]);
  });

  test("flags that restrict connections are accepted if they can take effect", () => {
    const names = ["--client-cert-allowed-hostname=a,b", "--client-crl-file=crl", "--trusted-ca-file=ca"];
    const command = load([...secure("client"), ...clientPair, ...names], {}, files);
    expect([command.kind, JSON.stringify(command).includes("not enforced")]).toEqual(["serve", false]);
    // Valid: this member only connects to others with TLS, while a cluster changes from http to https.
    expect(load(["--peer-trusted-ca-file=ca", "--peer-crl-file=crl"], {}, files).kind).toBe("serve");
    const mixed = "http://127.0.0.1:1,https://127.0.0.1:1";
    const urls = [`--listen-client-urls=${mixed}`, `--advertise-client-urls=${mixed}`];
    expect(load([...urls, ...clientPair, "--client-cert-auth"], {}, files).kind).toBe("serve");
    expect(load([...secure("client"), "--auto-tls"], {}, files).kind).toBe("serve");
    expect(load(tlsForMetrics, {}, files).kind).toBe("serve");
  });

  test("an empty --log-outputs is refused, because the member would run without a log", () => {
    expect(flagRefusal(["--log-outputs="])).toEqual([
      'open sink "": open : no such file or directory',
      1,
      "--log-outputs",
    ]);
  });

  test("the error for every refused command line names a flag", () => {
    const command = load(["--heartbeat-interval=0", "--log-format=bogus", "--tls-min-version=1"]);
    expect(command.kind === "refused" && command.problems.map((problem) => problem.flag)).toEqual([
      "--log-format",
      "--heartbeat-interval",
      "--tls-min-version",
    ]);
  });
});
