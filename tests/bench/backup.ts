// `npm run bench -- --backup`: snapshots of a large database on an idle and on a busy member, restores, and the longest
// wait of requests during a defragmentation.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { KvError } from "@quorate/api";
import type { Client } from "@quorate/client";
import { ownBinary, pause, realBinary, runProgram, Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { withClient } from "./member-calls.ts";
import { resetPeak, usageOf } from "./usage.ts";

export interface BackupOptions {
  readonly rounds: number;
  readonly servers: readonly string[];
  /** Sizes of the database in mebibytes. */
  readonly mebibytes: readonly number[];
}

export interface BackupResult {
  readonly server: string;
  readonly mebibytes: number;
  /** What was measured, with its unit. */
  readonly what: string;
  readonly value: number;
}

type Sink = (what: string, value: number) => void;

const mebibyte = 2 ** 20;
const valueBytes = 16 * 1024;
const putsPerSecond = 1000;
const tool = "etcdctl-3.7";

const keyOf = (number: number): Buffer => Buffer.from(`backup/${String(number).padStart(9, "0")}`);

/** Writes values that do not repeat, so that no program can save work. */
export async function fillMebibytes(
  client: Client,
  mebibytes: number,
  valueOf = (bytes: number, number: number): Buffer => Buffer.alloc(bytes, `${number} `),
): Promise<void> {
  const count = (mebibytes * mebibyte) / valueBytes;
  let next = 0;
  const write = async (): Promise<void> => {
    for (let number = next++; number < count; number = next++) {
      const value = valueOf(valueBytes, number);
      await client.put({ key: keyOf(number), value });
    }
  };
  await Promise.all(Array.from({ length: 32 }, write));
}

/** Sends requests at a constant rate until `isOver`. Returns the sorted latencies in milliseconds. */
export async function latenciesUntil(
  client: Client,
  perSecond: number,
  isOver: () => boolean,
  call: (client: Client, number: number) => Promise<unknown>,
): Promise<number[]> {
  const latencies: number[] = [];
  const calls: Promise<void>[] = [];
  const startedMs = performance.now();
  while (!isOver()) {
    const due = Math.floor(((performance.now() - startedMs) / 1000) * perSecond);
    while (calls.length < due) {
      const sentMs = performance.now();
      const number = calls.length;
      calls.push(call(client, number).then(() => void latencies.push(performance.now() - sentMs)));
    }
    await pause(1);
  }
  await Promise.all(calls);
  return latencies.sort((a, b) => a - b);
}

const putSmall = (client: Client, number: number): Promise<unknown> =>
  client.put({ key: Buffer.from(`busy/${number % 1000}`), value: Buffer.alloc(256, "v") });

export async function timed(command: string, args: readonly string[]): Promise<number> {
  const startedMs = performance.now();
  const { code, stderr } = await runProgram(command, args, { timeoutMs: 300_000 });
  if (code !== 0) throw new Error(`${command} ${args.join(" ")} ended with ${code}\n${stderr}`);
  return performance.now() - startedMs;
}

/** Saves a snapshot with etcdctl, so that only the servers differ. */
async function measureSnapshots(member: ServerMember, client: Client, file: string, sink: Sink): Promise<void> {
  const save = (): Promise<number> =>
    timed(realBinary(tool) ?? "", ["--endpoints", member.clientUrl, "snapshot", "save", file]);
  await save();
  const pids = [member.process.pid];
  const before = usageOf(pids).peakMegabytes;
  resetPeak(pids);
  sink("snapshot, idle member: ms", await save());
  sink("snapshot: more memory, MB", usageOf(pids).peakMegabytes - before);
  let isOver = false;
  const load = latenciesUntil(client, putsPerSecond, () => isOver, putSmall);
  await pause(1000);
  sink("snapshot, 1,000 puts/s: ms", await save());
  isOver = true;
  const latencies = await load;
  sink("puts during the snapshot: p99, ms", latencies[Math.floor(latencies.length * 0.99)] ?? 0);
}

async function measureRestore(server: string, file: string, dir: string, sink: Sink): Promise<void> {
  const command = server === "quorate" ? ownBinary("quorateutl") : (realBinary("etcdutl-3.7") ?? "");
  const target = join(dir, "restored");
  sink("restore: ms", await timed(command, ["snapshot", "restore", file, "--data-dir", target]));
  rmSync(target, { recursive: true });
}

/** Half of the data is deleted before. */
async function measureDefragmentation(server: string, client: Client, mebibytes: number, sink: Sink): Promise<void> {
  const half = keyOf((mebibytes * mebibyte) / valueBytes / 2);
  const { header } = await client.deleteRange({ key: keyOf(0), rangeEnd: half });
  await client.compact({ revision: header?.revision ?? 0, physical: true });
  let isOver = false;
  // etcd blocks all writes meanwhile, which can take longer than its request timeout. Quorate must answer each one.
  let timeouts = 0;
  const countTimeout = (error: unknown): void => {
    if (!(error instanceof KvError && error.code === "timeout")) throw error;
    timeouts += 1;
  };
  const put = (to: Client, number: number): Promise<unknown> => putSmall(to, number).catch(countTimeout);
  const load = latenciesUntil(client, 200, () => isOver, put);
  await pause(500);
  const startedMs = performance.now();
  await client.defragment();
  sink("defragmentation: ms", performance.now() - startedMs);
  isOver = true;
  sink("puts during the defragmentation: longest, ms", (await load).at(-1) ?? 0);
  sink("puts during the defragmentation: timed out", timeouts);
  if (timeouts > 0 && !server.startsWith("etcd"))
    throw new Error(`${timeouts} puts timed out while ${server} defragmented`);
}

async function measure(server: string, mebibytes: number, sink: Sink): Promise<void> {
  const scope = new Scope();
  try {
    const dir = newDataDir(scope);
    const flags = ["--log-level=error", quotaFlag];
    const cluster = await ServerCluster.start(scope, { program: server, members: 1, dir, flags });
    const [member] = cluster.members as [ServerMember];
    const file = join(dir, "backup.db");
    await withClient(member.clientUrl, async (client) => {
      await fillMebibytes(client, mebibytes);
      await measureSnapshots(member, client, file, sink);
      await measureRestore(server, file, dir, sink);
      await measureDefragmentation(server, client, mebibytes, sink);
    });
    await cluster.stop();
  } finally {
    await scope.close();
  }
}

/** Measures all sizes, prints each result at once, and returns all. */
export async function runBackup({ rounds, servers, mebibytes }: BackupOptions): Promise<readonly BackupResult[]> {
  const results: BackupResult[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const size of mebibytes) {
      for (const server of round % 2 === 0 ? servers : servers.toReversed()) {
        await measure(server, size, (what, value) => {
          results.push({ server, mebibytes: size, what, value });
          console.log(`${String(size).padStart(5)} MiB  ${server.padEnd(9)} ${what.padEnd(46)} ${value.toFixed(1)}`);
        });
      }
    }
  }
  return results;
}
