import { spawn } from "node:child_process";
import { encodeWatchResponse, newResponseHeader } from "@quorate/api";
import { once } from "node:events";
import { afterAll, expect, test } from "vitest";
import { Scope } from "../support/index.ts";
import { linePlot } from "./line-plot.ts";
import { parseReport } from "./load.ts";
import { memoryOf, parseMemory } from "./memory.ts";
import { functionShares } from "./profile.ts";
import { formatSizes } from "./sizes-table.ts";
import { type Cell, formatTable, median } from "./table.ts";
import { formatTurns, parseLoop, turnsBetween } from "./turns-table.ts";
import { usageOf } from "./usage.ts";
import { EventCounter } from "./watch/event-counter.ts";
import { type Target, formatMeasurements } from "./own-clients/table.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** Returns a report in the format of the load generator. */
function reportOf({
  rate,
  p50,
  p99,
  errors = "",
}: {
  rate: number;
  p50: number;
  p99: number;
  errors?: string;
}): string {
  return [
    "Summary:",
    `  Requests/sec:\t${rate}`,
    "",
    "Latency distribution:",
    "  10% in 0.0001 secs.",
    `  50% in ${p50} secs.`,
    `  99% in ${p99} secs.`,
    "  99.9% in 9.0000 secs.",
    errors,
  ].join("\n");
}

const cell: Cell = {
  round: 1,
  server: "quorate",
  workload: "put",
  requests: 10,
  requestsPerSecond: 300,
  p50Ms: 1,
  p99Ms: 4,
  errors: 0,
  cpuMicrosPerRequest: 50,
  peakMegabytes: 80,
};

test("the report of a load is parsed: rate, latencies in milliseconds, and no failed requests", () => {
  const result = parseReport(reportOf({ rate: 1234.5, p50: 0.002, p99: 0.0105 }), 10);
  expect(result).toEqual({ requests: 10, requestsPerSecond: 1234.5, p50Ms: 2, p99Ms: 10.5, errors: 0 });
});

test("failed requests are counted from the error distribution of a report", () => {
  const errors = "\nError distribution:\n  [7]\trpc error: code = Unavailable\n  [2]\tetcdserver: request timed out\n";
  expect(parseReport(reportOf({ rate: 1, p50: 1, p99: 1, errors }), 10).errors).toBe(9);
});

test("a load generator without a report is an error", () => {
  expect(() => parseReport("dial tcp: connection refused", 10)).toThrow(/no report.*connection refused/);
});

test("the median of an even number of values is the mean of the two in the middle", () => {
  expect(median([5, 1, 3])).toBe(3);
  expect(median([4, 1, 3, 2])).toBe(2.5);
});

test("the table of loads shows medians, failures, and the median of the ratios within each round", () => {
  const rounds = (server: string, rates: readonly number[]): Cell[] =>
    rates.map((requestsPerSecond, round) => ({ ...cell, server, round, requestsPerSecond }));
  const cells = [...rounds("etcd-3.7", [100, 200, 400]), ...rounds("quorate", [300, 100, 800])];
  const lines = formatTable(cells, ["etcd-3.7", "quorate", "etcd-3.4"]).split("\n");
  expect(lines[1]).toMatch(/^put +etcd-3\.7 +200 /);
  expect(lines[2]).toMatch(/quorate +300 /);
  expect(lines[3]).toMatch(/ratio +2\.00× +1\.00×/);
  expect(lines[4]).toMatch(/etcd-3\.4 +failed/);
});

test("a CPU profile gives the time of each function, without idle time", () => {
  const frame = (functionName: string, url = "", lineNumber = -1) => ({ functionName, url, lineNumber });
  const shares = functionShares({
    nodes: [
      { id: 1, callFrame: frame("(idle)") },
      { id: 2, callFrame: frame("apply", "file:///dist/quorate.mjs", 41) },
      { id: 3, callFrame: frame("(program)") },
      { id: 4, callFrame: frame("apply", "file:///dist/quorate.mjs", 41) },
    ],
    samples: [1, 2, 3, 4, 1],
    timeDeltas: [500, 30, 40, 30, 500],
  });
  expect(shares).toEqual([
    { name: "apply quorate.mjs:42", percent: 60 },
    { name: "(program)", percent: 40 },
  ]);
});

test("memory is parsed in megabytes by kind, and a missing kind is 0", () => {
  const status = "Name:\tetcd\nVmRSS:\t  2048 kB\nRssAnon:\t  1024 kB\nRssFile:\t   512 kB\n";
  expect(parseMemory(status)).toEqual({ rssMegabytes: 2, anonMegabytes: 1, fileMegabytes: 0.5, shmemMegabytes: 0 });
});

test("the table of sizes shows medians, and Quorate divided by the smallest other value", () => {
  const one = (server: string, round: number, value: number) => ({ round, server, what: "RSS, MB", value });
  const measured = [one("etcd-3.4", 1, 500), one("etcd-3.7", 1, 400), one("quorate", 1, 100), one("quorate", 2, 300)];
  const lines = formatSizes(measured, ["etcd-3.4", "etcd-3.7", "quorate"]).split("\n");
  expect(lines[1]).toMatch(/^RSS, MB +500 +400 +200 +0\.50×$/);
});

test("the table of sizes has no ratio for a missing value, and shows details below", () => {
  const lines = formatSizes(
    [{ round: 1, server: "quorate", what: "RSS, MB", value: 5, detail: "anon 3" }],
    ["etcd-3.7", "quorate"],
  ).split("\n");
  expect(lines[1]).toMatch(/^RSS, MB +– +5\.0 +–$/);
  expect(lines.at(-1)).toMatch(/^round 1 +quorate +RSS, MB +anon 3$/);
});

/** Returns a metrics page with the number of turns below 1 ms, 5 ms, 20 ms and above. */
function loopPage(turns: readonly number[], longest: number, late = 0): string {
  let below = 0;
  const buckets = ["0.001", "0.005", "0.02", "+Inf"].map((bound, i) => {
    below += turns[i] ?? 0;
    return `quorate_loop_turn_duration_seconds_bucket{le="${bound}"} ${below}`;
  });
  return [
    ...buckets,
    `quorate_loop_turn_longest_seconds ${longest}`,
    "etcd_server_leader_changes_seen_total 1",
    `etcd_server_heartbeat_send_failures_total ${late}`,
  ].join("\n");
}

test("turns are counted between two readings of the metrics", () => {
  const before = parseLoop(loopPage([500, 10, 1, 1], 0.09));
  const quiet = turnsBetween(before, parseLoop(loopPage([1499, 11, 1, 1], 0.09, 3)));
  expect(quiet).toEqual({
    turns: 1000,
    over5ms: 0,
    over20ms: 0,
    p999Ms: 1,
    longestMs: 5,
    leaderChanges: 0,
    lateHeartbeats: 3,
  });
  const loud = turnsBetween(before, parseLoop(loopPage([1490, 15, 4, 3], 0.15)));
  expect(loud).toMatchObject({
    turns: 1000,
    over5ms: 5,
    over20ms: 2,
    p999Ms: Number.POSITIVE_INFINITY,
    longestMs: 150,
  });
});

test("a metrics page without turns is an error", () => {
  expect(() => parseLoop("etcd_server_has_leader 1")).toThrow("say nothing of the loop's turns");
});

test("the table of turns has one line for both followers, and adds up the rounds", () => {
  const turns = { turns: 400, over5ms: 1, over20ms: 0, p999Ms: 2, longestMs: 7, leaderChanges: 0, lateHeartbeats: 0 };
  const row = { round: 1, what: "compaction", role: "follower" as const, ...turns };
  const lines = formatTurns([{ ...row, role: "leader" }, row, { ...row, longestMs: 9 }]).split("\n");
  expect(lines[1]).toMatch(/^compaction +leader +400 +1 +0\.250 +0 +2\.0 +7\.0 +0 +0$/);
  expect(lines[2]).toMatch(/^ +followers +800 +2 +0\.250 +0 +2\.0 +9\.0 +0 +0$/);
});

test("the CPU time of a process includes its child processes", async () => {
  const busy = "i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done";
  const parent = spawn("sh", ["-c", `(${busy}; echo; exec sleep 60) & wait`], {
    stdio: ["ignore", "pipe", "ignore"],
    detached: true, // Its own process group, so that both can be stopped.
  });
  const pid = parent.pid as number;
  scope.defer(async () => {
    process.kill(-pid, "SIGKILL");
    await once(parent, "close");
  });
  await once(parent.stdout, "data");
  const usage = usageOf([pid]);
  expect(usage.cpuMicros).toBeGreaterThan(0);
  expect(usage.peakMegabytes).toBeGreaterThan(0.1);
});

test("children may end while a process is measured, but the process itself may not", async () => {
  const program = scope.spawn({ name: "parent", command: "sh", args: ["-c", "echo runs; while :; do (:); done"] });
  await program.waitForOutput(/runs/);
  for (let round = 0; round < 2000; round++) {
    expect(usageOf([program.pid]).peakMegabytes).toBeGreaterThan(0);
    expect(memoryOf(program.pid).rssMegabytes).toBeGreaterThan(0);
  }
  await program.kill();
  expect(() => usageOf([program.pid])).toThrow("ENOENT");
  expect(() => memoryOf(program.pid)).toThrow("ENOENT");
});

test("a plot has a line for each name, a mark for each point, and powers of ten on its axes", () => {
  const svg = linePlot({
    title: "Memory & more",
    xTitle: "keys",
    lines: [
      {
        name: "quorate",
        points: [
          { x: 10_000, y: 60 },
          { x: 1_000_000, y: 280 },
        ],
      },
      { name: "etcd", points: [{ x: 10_000, y: 30 }] },
    ],
  });
  expect(svg).toContain("Memory &amp; more");
  expect(svg.match(/<polyline/g)).toHaveLength(2);
  expect(svg.match(/<circle/g)).toHaveLength(3);
  for (const tick of ["10", "100", "1k", "10k", "1M"]) expect(svg).toContain(`>${tick}<`);
  // The first point is at the left edge, and the last one at the right edge.
  expect(/<polyline points="70\.0,[\d.]+ 530\.0,/.test(svg)).toBe(true);
});

/** Encodes a response of a Watch stream as a gRPC message. */
function watchMessage(answer: Parameters<typeof encodeWatchResponse>[0]): Buffer {
  const bytes = encodeWatchResponse({ header: { ...newResponseHeader(), revision: 2 ** 40 }, ...answer });
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}

test("events of a Watch stream are counted even if the messages arrive in parts", () => {
  const event = { type: 0, kv: Buffer.alloc(300, "x"), prevKv: undefined };
  const stream = Buffer.concat([
    watchMessage({ created: true, watchId: 300 }),
    watchMessage({ events: [event, event], watchId: -1 }),
    watchMessage({ events: [event] }),
    watchMessage({ canceled: true, cancelReason: "Z" }),
  ]);
  for (const pieceBytes of [1, 7, 100, stream.length]) {
    const counter = new EventCounter();
    for (let at = 0; at < stream.length; at += pieceBytes) {
      counter.feed(stream, at, Math.min(stream.length, at + pieceBytes));
    }
    expect([counter.created, counter.events, counter.canceled]).toEqual([1, 3, 1]);
  }
});

test("the table of leases shows whether each ratio meets its target, compared with the best etcd", () => {
  const one = (server: string, what: string, value: number, target: Target) => ({
    round: 1,
    server,
    what,
    value,
    target,
  });
  const lines = formatMeasurements(
    [
      one("etcd-3.6", "rate", 50, { atLeast: 1.2 }),
      one("etcd-3.7", "rate", 100, { atLeast: 1.2 }),
      one("quorate", "rate", 110, { atLeast: 1.2 }),
      one("etcd-3.7", "CPU", 10, { atMost: 0.7 }),
      one("quorate", "CPU", 5, { atMost: 0.7 }),
      { round: 1, server: "quorate", what: "turn", value: 21, limitOfOurs: 20 },
    ],
    ["etcd-3.6", "etcd-3.7", "quorate"],
  ).split("\n");
  expect(lines[1]).toMatch(/^rate +50\.0 +100 +110 +1\.10× +≥ 1\.2× +missed$/);
  expect(lines[2]).toMatch(/^CPU +– +10\.0 +5\.00 +0\.50× +≤ 0\.7× +met$/);
  expect(lines[3]).toMatch(/^turn +– +– +21\.0 +– +≤ 20 +missed$/);
});
