import { describe, expect, test } from "vitest";
import { config, load, flagRefusal } from "./testing/flags.ts";

describe("the configuration", () => {
  test("the default configuration equals that of etcd 3.6", () => {
    const c = config([]);
    expect(c).toMatchObject({
      name: "default",
      dataDir: "default.etcd",
      initialCluster: "default=http://localhost:2380",
      initialClusterState: "new",
      heartbeatIntervalMs: 100,
      electionTimeoutMs: 1000,
      snapshotCount: 10000,
      snapshotCatchupEntries: 5000,
      quotaBackendBytes: 2147483648,
      maxRequestBytes: 1572864,
      grpcKeepaliveIntervalMs: 7200000,
      preVote: true,
      strictReconfigCheck: true,
      authToken: { kind: "simple", ttlSeconds: 300 },
      autoCompaction: { mode: "off" },
      watchProgressNotifyIntervalMs: 600000,
    });
    expect(c.featureGates.TxnModeWriteWithSharedBuffer).toBe(true);
  });

  test("--max-concurrent-streams=0 means no limit", () => {
    expect(config(["--max-concurrent-streams=0"]).maxConcurrentStreams).toBe(4_294_967_295);
  });

  test.each([
    ["0", 600_000],
    ["-1s", 600_000],
    ["1ms", 100],
    ["101ms", 101],
  ])("--watch-progress-notify-interval=%s means %i ms", (interval, expected) => {
    expect(config([`--watch-progress-notify-interval=${interval}`]).watchProgressNotifyIntervalMs).toBe(expected);
  });

  test("URLs are sorted and duplicates are removed", () => {
    const c = config(["--listen-peer-urls", "http://127.0.0.1:2,http://[::1]:3, http://127.0.0.1:2,unix://a:1"]);
    expect(c.listenPeerUrls.map((url) => url.text)).toEqual(["http://127.0.0.1:2", "http://[::1]:3", "unix://a:1"]);
    expect(c.listenPeerUrls[1]).toMatchObject({ host: "::1", port: 3 });
  });

  test("the default initial cluster uses the member's name and advertised peer URLs", () => {
    const c = config(["--name=a", "--initial-advertise-peer-urls=http://h:1"]);
    expect(c.initialCluster).toBe("a=http://h:1");
  });

  test("flags of older etcd versions work, with warnings", () => {
    const command = load([
      "--experimental-corrupt-check-time=5s",
      "--experimental-initial-corrupt-check",
      "--max-snapshots=3",
    ]);
    if (command.kind !== "serve") throw new Error(command.kind);
    expect(command.config.corruptCheckTimeMs).toBe(5000);
    expect(command.config.featureGates.InitialCorruptCheck).toBe(true);
    const warnings = command.notices.map((notice) => notice.message);
    expect(warnings).toContain("--experimental-corrupt-check-time is deprecated; write --corrupt-check-time");
    expect(warnings).toContain("--max-snapshots is deprecated in etcd, but still works in Quorate");
  });

  test.each([
    ["a.log,b.log", "{}", "requires a single file path"],
    ["a.log", "{maxsize: 1}", "put it in single quotation marks"],
    ["a.log", '{"maxsize": "1"}', '"maxsize" must be a whole number'],
    ["a.log", '{"max_size": 1}', 'unknown setting "max_size"'],
  ])("the rotation of %s with the settings %s is refused", (output, settings, text) => {
    const [message] = flagRefusal([
      "--enable-log-rotation",
      `--log-outputs=${output}`,
      `--log-rotation-config-json=${settings}`,
    ]);
    expect(message).toContain(text);
  });

  const olderGate = "--experimental-enable-lease-checkpoint";

  test.each([
    [[], [true, false, false]],
    [["--feature-gates=LeaseCheckpoint=false"], [false, false, false]],
    [["--feature-gates=LeaseCheckpointPersist=false"], [true, false, false]],
    [["--feature-gates=LeaseCheckpointPersist=true"], [true, true, false]],
    [["--feature-gates=LeaseCheckpoint=true"], [true, false, true]],
    [["--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true"], [true, true, true]],
    [["--feature-gates=AllAlpha=true"], [true, true, true]],
    [["--feature-gates=AllAlpha=false"], [false, false, false]],
    [["--feature-gates=AllAlpha=true,LeaseCheckpoint=false"], [false, true, false]],
    [[olderGate], [true, false, true]],
    [[`${olderGate}=false`], [false, false, false]],
    [[`${olderGate}-persist=false`], [true, false, false]],
    [
      [olderGate, `${olderGate}-persist`],
      [true, true, true],
    ],
  ])("with the flags %j, lease checkpoints are on, stored and requested: %j", (flags, expected) => {
    const { featureGates, areLeaseCheckpointsRequested } = config(flags);
    const { LeaseCheckpoint, LeaseCheckpointPersist } = featureGates;
    expect([LeaseCheckpoint, LeaseCheckpointPersist, areLeaseCheckpointsRequested]).toEqual(expected);
  });

  test("the feature gates of etcd 3.7 are accepted", () => {
    const gates = "--feature-gates=FastLeaseKeepAlive=false,PriorityRequest=true,InitialCorruptCheck=true";
    expect(config([gates]).featureGates.InitialCorruptCheck).toBe(true);
  });

  test("a flag without effect gives a warning", () => {
    const flags = (...args: string[]): unknown[] => {
      const command = load(args);
      if (command.kind !== "serve") throw new Error(command.kind);
      return command.notices.flatMap((notice) => notice.fields["flag"] ?? []);
    };
    expect(flags("--enable-pprof", "--memory-mlock")).toEqual(["--enable-pprof", "--memory-mlock"]);
    expect(flags("--enable-log-rotation")).toEqual(["--enable-log-rotation"]);
    expect(flags("--enable-log-rotation", "--log-outputs=a.log")).toEqual([]);
    expect(flags()).toEqual([]);
  });

  test("flags that etcd ignores are accepted with and without a value", () => {
    expect(config(["--snapshot", "--vv=3", "--name=a"]).name).toBe("a");
  });

  test.each([
    ["periodic", "1", { mode: "periodic", retentionMs: 3600000 }],
    ["periodic", "90m", { mode: "periodic", retentionMs: 5400000 }],
    ["revision", "1000", { mode: "revision", retention: 1000 }],
    ["revision", "0", { mode: "off" }],
  ])("auto compaction %s %s", (mode, retention, expected) => {
    const c = config([`--auto-compaction-mode=${mode}`, `--auto-compaction-retention=${retention}`]);
    expect(c.autoCompaction).toEqual(expected);
  });
});
