/** Flags for security, monitoring and features. */
export const serviceTable = {
  Security: [
    ["cert-file", "string", "", "File with the certificate for https client URLs."],
    ["key-file", "string", "", "File with the key of the certificate for https client URLs."],
    ["client-cert-auth", "bool", "false", "Require a valid certificate from clients."],
    [
      "client-cert-file",
      "string",
      "",
      "File with the certificate that 'quorate join' shows. The JSON gateway needs none.",
    ],
    ["client-key-file", "string", "", "File with the key of that certificate."],
    ["client-crl-file", "string", "", "File with the revocation list for certificates of clients."],
    [
      "client-cert-allowed-hostname",
      "strings",
      "",
      "Host names. The certificate of a client must be valid for one of them.",
    ],
    ["trusted-ca-file", "string", "", "File with the CAs for certificates of clients."],
    ["auto-tls", "bool", "false", "Create a self-signed certificate for https client URLs."],
    [
      "peer-cert-file",
      "string",
      "",
      "File with the certificate for https peer URLs and for connections to other members.",
    ],
    ["peer-key-file", "string", "", "File with the key of the certificate for https peer URLs."],
    ["peer-client-cert-auth", "bool", "false", "Require a valid certificate from other members."],
    ["peer-client-cert-file", "string", "", "File with a separate certificate for connections to other members."],
    ["peer-client-key-file", "string", "", "File with the key of that certificate."],
    ["peer-trusted-ca-file", "string", "", "File with the CAs for certificates of other members."],
    ["peer-cert-allowed-cn", "strings", "", "Common names. The certificate of another member must have one of them."],
    [
      "peer-cert-allowed-hostname",
      "strings",
      "",
      "Host names. The certificate of another member must be valid for one of them.",
    ],
    ["peer-auto-tls", "bool", "false", "Create a self-signed certificate for https peer URLs."],
    ["self-signed-cert-validity", "uint", "1", "Years for which self-signed certificates are valid."],
    ["peer-crl-file", "string", "", "File with the revocation list for certificates of other members."],
    [
      "peer-skip-client-san-verification",
      "bool",
      "false",
      "Do not compare the address of another member with the names in its certificate.",
    ],
    ["cipher-suites", "strings", "", "Allowed TLS 1.2 cipher suites, by their IANA names."],
    ["cors", "strings", "", "Origins of web pages that may send requests. * allows all."],
    ["host-whitelist", "strings", "*", "Host names that HTTP requests without TLS may address."],
    ["tls-min-version", "string", "TLS1.2", "Minimum TLS version: TLS1.2 or TLS1.3."],
    ["tls-max-version", "string", "", "Maximum TLS version: TLS1.2 or TLS1.3."],
  ],
  Auth: [
    ["auth-token", "string", "simple", "Type of authentication tokens: simple, or jwt with its options."],
    ["bcrypt-cost", "uint", "10", "Cost of hashing a password with bcrypt, from 4 to 31."],
    ["auth-token-ttl", "uint", "300", "Seconds after which an unused simple token expires."],
  ],
  "Profiling and Monitoring": [
    ["enable-pprof", "bool", "false", "Serve profiles under /debug/pprof/."],
    ["metrics", "string", "basic", "Level of detail: basic, or extensive with latency histograms of gRPC calls."],
    ["listen-metrics-urls", "urls", "", "Additional URLs for metrics and health checks."],
    ["warning-apply-duration", "duration", "100ms", "Log a warning when applying an entry takes longer."],
    ["warning-unary-request-duration", "duration", "300ms", "Log a warning when a request takes longer."],
  ],
  Logging: [
    ["logger", "string", "zap", "Type of the logger. Only zap is supported."],
    ["log-outputs", "strings", "default", "Where to write the log: stdout, stderr, systemd/journal or names of files."],
    ["log-level", "string", "info", "Minimum level of log lines: debug, info, warn, error, panic or fatal."],
    ["log-format", "string", "json", "Format of log lines: json or console."],
    ["enable-log-rotation", "bool", "false", "Rotate the log file."],
    [
      "log-rotation-config-json",
      "string",
      '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
      "Settings of the log rotation.",
    ],
  ],
  "Distributed tracing": [
    ["enable-distributed-tracing", "bool", "false", "Export traces with OpenTelemetry."],
    ["distributed-tracing-address", "string", "localhost:4317", "Address of the OpenTelemetry collector."],
    ["distributed-tracing-service-name", "string", "etcd", "Name of the service in traces. All members have the same."],
    ["distributed-tracing-instance-id", "string", "", "Name of this member in traces. Each member has another."],
    ["distributed-tracing-sampling-rate", "int", "0", "Number of requests traced per million."],
  ],
  Features: [
    ["corrupt-check-time", "duration", "0s", "Interval at which members compare their data. 0 disables the check."],
    ["compact-hash-check-time", "duration", "1m0s", "Interval at which the leader compares hashes of compacted data."],
    ["compaction-batch-limit", "int", "1000", "Maximum number of revisions that a compaction deletes without a pause."],
    ["compaction-sleep-interval", "duration", "0s", "Pause between two batches of a compaction. 0 means 10ms."],
    [
      "watch-progress-notify-interval",
      "duration",
      "10m0s",
      "Interval of progress notifications to watchers without events.",
    ],
    ["downgrade-check-time", "duration", "5s", "Interval at which the member checks for a downgrade."],
    [
      "bootstrap-defrag-threshold-megabytes",
      "uint",
      "0",
      "Defragment the database at start if this frees at least so many megabytes. 0 disables this.",
    ],
    ["feature-gates", "gates", "", "Features to enable or disable, as Name=true,Name=false."],
  ],
  "Unsafe feature": [
    ["force-new-cluster", "bool", "false", "Start a new cluster of one member with the existing data."],
    ["unsafe-no-fsync", "bool", "false", "Do not call fsync. A crash of the machine can lose data."],
  ],
} as const;

/** All feature gates with their defaults. The names are etcd's. */
export const featureGates: ReadonlyMap<string, boolean> = new Map([
  ["StopGRPCServiceOnDefrag", false],
  ["InitialCorruptCheck", false],
  ["CompactHashCheck", false],
  ["TxnModeWriteWithSharedBuffer", true],
  ["LeaseCheckpoint", true],
  ["LeaseCheckpointPersist", false],
  ["SetMemberLocalAddr", false],
]);

/** etcd 3.7 has added these. They are accepted without effect. */
export const laterGates: ReadonlySet<string> = new Set(["FastLeaseKeepAlive", "PriorityRequest"]);

/** Gates that switch all gates of a stage. */
export const stageGates: ReadonlyMap<string, readonly string[]> = new Map([
  ["AllAlpha", [...featureGates.keys()].filter((name) => name !== "TxnModeWriteWithSharedBuffer")],
  ["AllBeta", ["TxnModeWriteWithSharedBuffer"]],
]);
