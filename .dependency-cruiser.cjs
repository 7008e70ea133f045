// The layers: a package imports only packages below it, only through their entry points, and without circles.
// scripts/layers.mjs runs these rules, and checks with examples that they still work.
"use strict";

/** The packages that each package may import. */
const below = {};
const layers = [
  ["base"],
  ["api"],
  ["raft", "mvcc"],
  ["state", "wal", "backend", "watch"],
  ["datadir"],
  ["member"],
  ["machine"],
  ["platform"],
  ["calls", "locks", "grpc", "peer", "client"],
  ["keys", "config"],
  ["server", "proxy", "doctor", "backup"],
  ["daemon"],
  ["console", "hosted"],
  ["cli", "sim", "crash", "explore", "history"],
];
const lower = [];
for (const layer of layers) {
  for (const name of layer) below[name] = [...lower];
  lower.push(...layer);
}
below.raft = ["base"]; // The Raft algorithm needs nothing else.
below.calls = ["base", "api"]; // Knows no transport and no member.
below.grpc = ["base"]; // Knows nothing about etcd.
below.config = ["base", "platform"]; // Only reads flags, variables and files.
below.client = ["base", "api", "grpc", "platform"]; // Users install it without the server.
below.keys = ["base", "api", "platform", "client"]; // Knows only etcd's API.
below.proxy = ["base", "api", "platform", "calls", "grpc", "client"]; // Knows no member, only etcd's API.
below.doctor = ["base", "api", "mvcc", "backend", "datadir", "platform", "client"]; // Sees a cluster from outside.
below.backup = ["base", "api", "mvcc", "state", "backend", "platform", "client", "keys"]; // Knows etcd's API and database file.
below.console = ["base", "api", "client", "keys", "doctor"]; // Knows no member, only etcd's API.
below.history = ["base"]; // Checks recordings of any etcd.
below.sim.push("history");
below.crash.push("sim"); // For the model of the store.

/** The folders and files of the larger packages, from the bottom. Each imports only from the lines before its own. */
const rooms = {
  "packages/datadir/src": ["options", "records", "files", "inspection", "index"],
  "packages/member/src": [
    "options",
    "peer-rpc",
    "core-context raft-config stop-reason",
    "identity listener",
    "context",
    "elections member-versions",
    "requests",
    "membership leases",
    "applying",
    "snapshots",
    "loop controllers",
    "parts",
    "messages",
    "member",
    "index",
  ],
  "packages/member/src/identity": ["handshake", "fencing", "split-brain", "identity"],
  "packages/member/src/controllers": [
    "versions recovery space",
    "joining publishing",
    "addresses",
    "seed-peers",
    "operations",
    "policy",
  ],
  "packages/member/src/membership": ["advice", "facts", "2-decision", "3-proposal", "1-request 4-effect"],
  "packages/server/src": [
    "network",
    "http",
    "audit auth tls disk traffic background-jobs gateway discovery",
    "status",
    "metrics",
    "calls",
    "services endpoints",
    "listeners",
    "boot",
    "server",
    "index",
  ],
  "packages/daemon/src": ["launcher seed-urls volumes", "start join", "process", "check index"],
};

/** These packages compile without Node's types. */
const core = "^packages/(base|api|raft|mvcc|state|wal|backend|watch|datadir|member|machine)/";
/** Files for tests and benchmarks only. */
const testCode = "\\.test\\.ts$|/(testing|conformance|test|testdata|fixtures)/";
/** Files that other packages may import: index.ts, helpers for tests, and the other entries in a package.json. */
const entryPoints = `^packages/(${[
  "[^/]+/src/index\\.ts",
  "[^/]+/(src/)?(testing|conformance)/.*",
  "(api|client)/src/protocol\\.ts",
  "base/src/release\\.ts",
  "client/src/concurrency/queue-rules\\.ts",
  "client/src/typed/(input|tls-settings)\\.ts",
  "config/src/(version|yaml)\\.ts",
  "daemon/src/(check/index|join/index|start/index|start/seed-peers)\\.ts",
  "doctor/src/finding\\.ts",
  "hosted/src/(embed|test-cluster)/index\\.ts",
  "keys/src/difference\\.ts",
  "platform/src/(cluster-key/index|code-cache|followed-file|log-output|names/index|other-processes|part-files|small-files|tcp|tls/(names|pem|renewed-ca))\\.ts",
].join("|")})$`;

function roomRules([folder, lines]) {
  const pathOf = (some) => `^${folder}/(${some.join(" ").replaceAll(" ", "|")})[/.]`;
  const downwards = lines.flatMap((line, at) =>
    line.split(" ").map((room) => ({
      name: `room-${room}-imports-down`,
      comment: `${room} may import ${lines.slice(0, at).join(" ") || "nothing"} in ${folder}`,
      severity: "error",
      from: { path: pathOf([room]), pathNot: testCode },
      to: { path: `^${folder}/`, pathNot: pathOf([room, ...lines.slice(0, at)]) },
    })),
  );
  const known = {
    name: "known-room",
    comment: "the folder or file has no line in `rooms`; add it to .dependency-cruiser.cjs",
    severity: "error",
    from: { path: `^${folder}/`, pathNot: [testCode, pathOf(lines)] },
    to: {},
  };
  return [...downwards, known];
}

/** @type {import("dependency-cruiser").IConfiguration} */
module.exports = {
  forbidden: [
    ...Object.entries(below).map(([name, allowed]) => ({
      name: `${name}-imports-down`,
      comment: `${name} may import ${allowed.length > 0 ? allowed.join(", ") : "no other package"}`,
      severity: "error",
      from: { path: `^packages/${name}/`, pathNot: testCode },
      to: { path: "^packages/", pathNot: `^packages/(${[name, ...allowed].join("|")})/` },
    })),
    ...Object.entries(rooms).flatMap(roomRules),
    {
      name: "one-door",
      comment: "ask split-brain/decide.ts, which has the order of the rules",
      severity: "error",
      from: { pathNot: [testCode, "^packages/member/src/identity/split-brain/decide\\.ts$"] },
      to: { path: "^packages/member/src/identity/(fencing|split-brain)/[^/]+-rules\\.ts$" },
    },
    {
      name: "known-package",
      comment: "the package has no layer; add it to .dependency-cruiser.cjs",
      severity: "error",
      from: { path: "^packages/", pathNot: `^packages/(${Object.keys(below).join("|")})/` },
      to: {},
    },
    {
      name: "import-index",
      comment: "import other packages only through index.ts, and in tests also through ./testing and ./conformance",
      severity: "error",
      from: { path: "^packages/([^/]+)/" },
      to: { path: "^packages/", pathNot: ["^packages/$1/", entryPoints] },
    },
    {
      name: "tests-import-index",
      comment: "tests and scripts import packages only through index.ts, ./testing and ./conformance",
      severity: "error",
      from: { path: "^(tests|scripts)/" },
      to: { path: "^packages/", pathNot: entryPoints },
    },
    {
      name: "services-without-grpc",
      comment: "handlers use the interfaces of base/src/calls.ts, so that any transport can serve them",
      severity: "error",
      from: { path: "^packages/server/src/(calls|services)/", pathNot: testCode },
      to: { path: "^packages/grpc/" },
    },
    {
      name: "no-test-code",
      comment: "production code must not import code for tests",
      severity: "error",
      // The crash explorer is a test program, not production code.
      from: { path: "^packages/", pathNot: [testCode, "^packages/crash/"] },
      to: { path: testCode },
    },
    {
      name: "packages-stand-alone",
      comment: "packages do not import from tests or scripts",
      severity: "error",
      from: { path: "^packages/", pathNot: testCode },
      to: { path: "^(tests|scripts)/" },
    },
    {
      name: "core-without-node",
      comment: "the core gets clock, random numbers, disk and network as ports",
      severity: "error",
      from: { path: core, pathNot: testCode },
      to: { dependencyTypes: ["core"] },
    },
    {
      name: "no-library",
      comment: "add a new library to docs/adr/0001 and to this rule",
      severity: "error",
      from: { path: "^packages/[^/]+/src/", pathNot: testCode },
      to: {
        path: "node_modules/",
        pathNot:
          "node_modules/(@aws-sdk/credential-provider-node|@peculiar/x509|@rgrove/parse-xml|@smithy/core|age-encryption|agent-base|aws4fetch|bcryptjs|diff|fastest-levenshtein|https?-proxy-agent|jose|jsonc-parser|reflect-metadata|valibot|ws|yaml)/",
      },
    },
    {
      name: "no-circle",
      comment: "modules import each other in a circle",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "resolvable",
      comment: "the imported file does not exist",
      severity: "error",
      from: {},
      // These are built files. The root package exports the last two.
      to: { couldNotResolve: true, pathNot: ["/dist/", "^quorate/(testing|embed)$"] },
    },
  ],
  options: {
    // dependency-cruiser does not know `node:ffi` as a module of Node.
    builtInModules: { add: ["ffi"] },
    doNotFollow: { path: "node_modules" },
    exclude: { path: "(^|/)(dist|\\.peers|fixtures|testdata)/|^tests/interop/peers/" },
    tsPreCompilationDeps: true,
    combinedDependencies: true,
    moduleSystems: ["es6"],
    parser: "tsc",
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["quorate-source", "import", "node", "default", "types"],
      extensions: [".ts", ".tsx", ".mjs", ".js", ".json"],
    },
  },
};
