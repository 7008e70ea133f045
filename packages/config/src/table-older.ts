/** Flags of older etcd versions. They are accepted, so that old command lines keep working. */
import { define, type FlagDefinition, type FlagKind } from "./definition.ts";

const deprecation = (old: string, use: string): string => `--${old} is deprecated; write --${use}`;

interface Renamed {
  readonly name: string;
  readonly kind: FlagKind;
  readonly silent?: true;
}

const renamed: readonly Renamed[] = [
  { name: "corrupt-check-time", kind: "duration" },
  { name: "compact-hash-check-time", kind: "duration" },
  { name: "compaction-batch-limit", kind: "int" },
  { name: "compaction-sleep-interval", kind: "duration" },
  { name: "watch-progress-notify-interval", kind: "duration" },
  { name: "downgrade-check-time", kind: "duration" },
  { name: "warning-apply-duration", kind: "duration" },
  { name: "bootstrap-defrag-threshold-megabytes", kind: "uint" },
  { name: "memory-mlock", kind: "bool" },
  { name: "snapshot-catchup-entries", kind: "uint" },
  { name: "peer-skip-client-san-verification", kind: "bool", silent: true },
  { name: "enable-distributed-tracing", kind: "bool" },
  { name: "distributed-tracing-address", kind: "string" },
  { name: "distributed-tracing-service-name", kind: "string" },
  { name: "distributed-tracing-instance-id", kind: "string" },
  { name: "distributed-tracing-sampling-rate", kind: "int" },
];

const renamedFlags: FlagDefinition[] = renamed.map(({ name, kind, silent }) => {
  const old = `experimental-${name}`;
  const text = deprecation(old, name);
  return {
    name: old,
    kind,
    fallback: kind === "bool" ? "false" : kind === "string" ? "" : kind === "duration" ? "0s" : "0",
    group: "Older names",
    help: `Older name of --${name}.`,
    replacement: name,
    ...(silent === true ? {} : { deprecation: text }),
  };
});

/** Older flags, their feature gates, and whether they cause a warning, as in etcd. */
const gated: readonly (readonly [flag: string, gate: string, warns?: true])[] = [
  ["stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"],
  ["initial-corrupt-check", "InitialCorruptCheck"],
  ["compact-hash-check-enabled", "CompactHashCheck", true],
  ["txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer", true],
  ["enable-lease-checkpoint", "LeaseCheckpoint"],
  ["enable-lease-checkpoint-persist", "LeaseCheckpointPersist"],
];

const gatedFlags: FlagDefinition[] = gated.map(([name, gate, warns]) => {
  const old = `experimental-${name}`;
  const text = warns === undefined ? undefined : deprecation(old, `feature-gates=${gate}=true`);
  return {
    name: old,
    kind: "bool",
    fallback: gate === "TxnModeWriteWithSharedBuffer" ? "true" : "false",
    group: "Older names",
    help: `Older form of --feature-gates=${gate}=true.`,
    gate,
    ...(text === undefined ? {} : { deprecation: text }),
  };
});

/** Older flags that follow no pattern. */
export const olderTable = {
  "Older names": [
    [
      "experimental-warning-unary-request-duration",
      "duration",
      "0s",
      "Older name of --warning-unary-request-duration.",
      {
        replacement: "warning-unary-request-duration",
        deprecation:
          "--experimental-warning-unary-request-duration is deprecated; write --warning-unary-request-duration",
      },
    ],
    [
      "log-output",
      "strings",
      "default",
      "Older name of --log-outputs.",
      { replacement: "log-outputs", deprecation: "--log-output is a flag of etcd 3.4; use --log-outputs" },
    ],
    [
      "debug",
      "bool",
      "false",
      "Older form of --log-level=debug.",
      { deprecation: "--debug is a flag of etcd 3.4; use --log-level=debug" },
    ],
  ],
} as const;

/** Flags of etcd 3.4 or 3.5 that have no effect here. The operator gets a warning. */
const withoutEffect: readonly (readonly [name: string, kind: FlagKind])[] = [
  ["proxy", "string"],
  ["proxy-failure-wait", "uint"],
  ["proxy-refresh-interval", "uint"],
  ["proxy-dial-timeout", "uint"],
  ["proxy-write-timeout", "uint"],
  ["proxy-read-timeout", "uint"],
  ["experimental-enable-v2v3", "string"],
  ["log-package-levels", "string"],
  ["next-cluster-version-compatible", "bool"],
];

const ignoredFlags: FlagDefinition[] = withoutEffect.map(([name, kind]) => ({
  name,
  kind,
  fallback: kind === "bool" ? "false" : kind === "uint" ? "0" : "",
  group: "Older names",
  help: "Flag of an older version of etcd. Accepted without effect.",
  deprecation: `--${name} has no effect; it is a flag of an older version of etcd; remove it`,
}));

/** Flags that every version of etcd accepts with or without a value, and ignores. */
const neverLookedAt: FlagDefinition[] = [
  "cluster-active-size",
  "cluster-remove-delay",
  "cluster-sync-interval",
  "config",
  "force",
  "max-result-buffer",
  "max-retry-attempts",
  "peer-heartbeat-interval",
  "peer-election-timeout",
  "retry-interval",
  "snapshot",
  "v",
  "vv",
  "test.coverprofile",
  "test.outputdir",
].map((name) => ({ name, kind: "ignored", fallback: "", group: "Older names", help: "" }));

export const olderFlags: readonly FlagDefinition[] = [
  ...renamedFlags,
  ...gatedFlags,
  ...define(olderTable),
  ...ignoredFlags,
  ...neverLookedAt,
];
