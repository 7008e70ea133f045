// `npm run bench -- --agent`: a continuous backup into a folder, at 1,000 puts per second.
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { openTarget } from "@quorate/backup";
import type { Client } from "@quorate/client";
import {
  ownBinary,
  pause,
  type Program,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  waitFor,
} from "../support/index.ts";
import { type BackupOptions, fillMebibytes, latenciesUntil, timed } from "./backup.ts";
import { quotaFlag } from "./bench-data.ts";
import { withClient } from "./member-calls.ts";
import { median } from "./table.ts";
import { threadMicrosOf, usageOf } from "./usage.ts";

type Sink = (what: string, value: number, bar?: number) => void;

interface Setup {
  readonly scope: Scope;
  readonly cluster: ServerCluster;
  readonly client: Client;
}

const putsPerSecond = 1000;
/** A machine that is too busy gets fewer puts. The results show the rate. */
const runningMax = 1000;
const timeoutMs = 600_000;

/** gzip halves these values. */
const valueOf = (bytes: number): Buffer => Buffer.from(randomBytes(bytes / 2).toString("hex"));

/** @param acknowledged gets the time of each revision. */
async function write(
  client: Client,
  isOver: (count: number) => boolean,
  acknowledged?: Map<number, number>,
): Promise<number> {
  let count = 0;
  let running = 0;
  const put = async (): Promise<void> => {
    if (running >= runningMax) return;
    running += 1;
    const { header } = await client.put({ key: Buffer.from(`busy/${count++ % 1000}`), value: valueOf(256) });
    running -= 1;
    acknowledged?.set(header?.revision ?? 0, performance.now());
  };
  await latenciesUntil(client, putsPerSecond, () => isOver(count), put);
  return count;
}

/** Waits for the first snapshot, and writes for three seconds. */
async function startAgent({ scope, cluster, client }: Setup, folder: string): Promise<Program> {
  const args = ["--endpoints", cluster.endpoints.join(), "backup", "run", folder];
  const agent = scope.spawn({ name: "agent", command: ownBinary("quoratectl"), args });
  await agent.waitForOutput(/following the cluster/, timeoutMs);
  await write(client, (count) => count >= 3 * putsPerSecond);
  return agent;
}

async function measureCpu(setup: Setup, rounds: number, puts: number, sink: Sink): Promise<void> {
  const pids = setup.cluster.members.map(({ process }) => process.pid);
  const rates: number[] = [];
  const microsPerPut = async (): Promise<number> => {
    const before = threadMicrosOf(pids);
    const startedMs = performance.now();
    const done = await write(setup.client, (count) => count >= puts);
    rates.push((1000 * done) / (performance.now() - startedMs));
    return (threadMicrosOf(pids) - before) / done;
  };
  await microsPerPut();
  const ratios: number[] = [];
  for (let before = await microsPerPut(); ratios.length < rounds;) {
    const agent = await startAgent(setup, setup.scope.dir());
    const recorded = await microsPerPut();
    await agent.stop();
    const after = await microsPerPut();
    ratios.push((2 * recorded) / (before + after));
    before = after;
  }
  sink("puts per second", median(rates));
  for (const [at, ratio] of ratios.entries()) sink(`CPU of three members, round ${at + 1}`, ratio);
  sink("CPU of three members, against no agent", median(ratios), 1.15);
}

/** Writes until `isOver`, and waits until the target has everything. */
async function measureAge(setup: Setup, folder: string, isOver: (count: number) => boolean, sink: Sink): Promise<void> {
  const target = await openTarget(folder, {});
  const shipped = async (): Promise<number> => (await target.timelines())[0]?.segments.at(-1)?.last ?? 0;
  const acknowledged = new Map<number, number>();
  const startedMs = performance.now();
  let ageMs = 0;
  const writing = write(setup.client, isOver, acknowledged);
  while ((await Promise.race([writing, pause(50)])) === undefined) {
    const atMs = acknowledged.get(await shipped());
    if (atMs !== undefined) ageMs = Math.max(ageMs, performance.now() - atMs);
  }
  sink("puts per second", (1000 * acknowledged.size) / (performance.now() - startedMs));
  if (ageMs === 0) throw new Error("the agent has shipped nothing");
  const { header } = await setup.client.status();
  await waitFor("the last revision", async () => (await shipped()) === header?.revision);
  sink("highest age of the newest write in the target, s", ageMs / 1000, 2);
}

async function measureExport({ scope, client }: Setup, folder: string, rounds: number, sink: Sink): Promise<void> {
  const file = join(scope.dir(), "export.db");
  const restored = join(scope.dir(), "restored");
  const etcdutl = realBinary("etcdutl-3.7") ?? "etcdutl";
  const exports: number[] = [];
  const restores: number[] = [];
  while (exports.length < rounds) {
    for (const path of [file, restored]) rmSync(path, { recursive: true, force: true });
    exports.push(await timed(ownBinary("quoratectl"), ["backup", "export", folder, file]));
    restores.push(await timed(etcdutl, ["snapshot", "restore", file, "--data-dir", restored]));
  }
  const { stdout } = await runProgram(etcdutl, ["hashkv", file], { timeoutMs });
  const { hash } = await client.hashKv(0, { timeoutMs });
  if (Number.parseInt(stdout) !== hash) throw new Error(`the member has the hash ${hash}, and the export ${stdout}`);
  sink("export, s", median(exports) / 1000);
  sink("etcdutl snapshot restore, s", median(restores) / 1000);
  sink("export, against that restore", median(exports) / median(restores), 3);
}

async function withCluster(program: string, members: number, use: (setup: Setup) => Promise<void>): Promise<void> {
  const scope = new Scope();
  try {
    // An election on a busy machine would fail puts.
    const flags = ["--log-level=error", "--election-timeout=10000", quotaFlag];
    const cluster = await ServerCluster.start(scope, { program, members, flags });
    await withClient((await cluster.leader()).clientUrl, (client) => use({ scope, cluster, client }));
  } finally {
    await scope.close();
  }
}

/** @param events the least number of events in an export. */
export async function runAgentBench({ servers, rounds, mebibytes }: BackupOptions, events: number): Promise<object[]> {
  const results: object[] = [];
  for (const server of servers) {
    const sinkFor =
      (size: number): Sink =>
      (what, value, bar) => {
        const [load = 0] = loadavg();
        results.push({ server, mebibytes: size, what, value, bar, load });
        const notes = `load ${load.toFixed(1)}${bar === undefined ? "" : `, bar ${bar}`}`;
        console.log(
          `${String(size).padStart(5)} MiB  ${server.padEnd(9)} ${what.padEnd(68)} ${value.toFixed(2)}  (${notes})`,
        );
      };
    for (const size of mebibytes) {
      await withCluster(server, 1, async (setup) => {
        const folder = setup.scope.dir();
        await fillMebibytes(setup.client, size, valueOf);
        const agent = await startAgent(setup, folder);
        const sink = sinkFor(size);
        await measureAge(setup, folder, (count) => count >= events, sink);
        await measureExport(setup, folder, rounds, sink);
        await setup.client.auth.roleAdd("causes-a-snapshot");
        const isSaved = (count: number): boolean => count >= 3 * putsPerSecond && agent.output.includes("have changed");
        await measureAge(
          setup,
          folder,
          (count) => isSaved(count) || agent.exit !== undefined,
          (what, ...rest) => sink(`during a snapshot: ${what}`, ...rest),
        );
        sink("peak memory of the agent, MB", usageOf([agent.pid]).peakMegabytes, 200);
      });
    }
    await withCluster(server, 3, (setup) => measureCpu(setup, rounds, events / 10, sinkFor(0)));
  }
  return results;
}
