// `npm run bench -- --usage`: the time and the peak memory of `quoratectl usage` for a database of 2 GiB.
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Backend } from "@quorate/backend";
import { silentLogger, utf8Encode } from "@quorate/base";
import type { DatabaseUsage } from "@quorate/doctor";
import { encodeKeyValue, noLease, revisionKey } from "@quorate/mvcc";
import { NodeClock, NodeDisk } from "@quorate/platform";
import { ownBinary, runProgram, Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { timed } from "./backup.ts";
import { newDataDir } from "./bench-data.ts";

const databaseBytes = 2 * 2 ** 30;
const valueBytes = 256;
const barMegabytes = 300;
const printPeak = "data:text/javascript,process.on('exit',()=>console.error(process.resourceUsage().maxRSS))";

/** Each row has its own key and its own prefix, which needs the most memory. Returns the number of keys. */
async function fill(path: string): Promise<number> {
  const backend = await Backend.open(new NodeDisk(), path, {
    clock: new NodeClock(),
    logger: silentLogger,
    pageCacheBytesMax: 2 ** 24,
    batchIntervalMs: 100,
    batchLimit: 10_000,
    noSync: true,
  });
  const bucket = utf8Encode("key");
  const value = new Uint8Array(valueBytes);
  let keys = 0;
  while (backend.size() < databaseBytes) {
    const revision = ++keys + 1;
    const row = encodeKeyValue(Buffer.from(`/jobs/${keys % 7}/${keys}/state`), revision, revision, 1, value, noLease);
    backend.batch.put(bucket, revisionKey(revision, 0, false), row);
    if (keys % 5000 === 0) await backend.commit();
  }
  await backend.close();
  return keys;
}

async function measure(source: string, argument: string, keys: number): Promise<object> {
  const startedMs = performance.now();
  const args = ["--import", printPeak, ownBinary("quoratectl"), "usage", "-w", "json", argument];
  const { code, stdout, stderr } = await runProgram(process.execPath, args, { timeoutMs: 600_000 });
  if (code !== 0 || (JSON.parse(stdout) as DatabaseUsage).total.keys !== keys) throw new Error(stderr + stdout);
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  const megabytes = Math.round((Number(stderr) * 1024) / 1e6);
  process.stdout.write(`${source}: ${keys} keys, ${seconds} s, ${megabytes} MB (bar: ${barMegabytes} MB)\n`);
  return { source, keys, seconds, megabytes };
}

/** A member refuses rows that its WAL has never written, so it gets them through a restore. */
async function restore({ name, dataDir, peerUrl }: ServerMember, path: string): Promise<void> {
  const backup = `${dataDir}.db`;
  renameSync(path, backup);
  rmSync(dataDir, { recursive: true });
  await timed(ownBinary("quorateutl"), [
    "snapshot",
    "restore",
    backup,
    "--skip-hash-check",
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ]);
}

export async function runDatabaseUsage(): Promise<readonly object[]> {
  const scope = new Scope();
  try {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, dir: newDataDir(scope) });
    const member = cluster.members[0] as ServerMember;
    await member.stop();
    const path = join(member.dataDir, "member/snap/db");
    const keys = await fill(path);
    const ofFile = await measure("file", path, keys);
    await restore(member, path);
    await member.start().waitForOutput(/ready to serve client requests/, 300_000);
    return [ofFile, await measure("member", `--endpoints=${member.clientUrl}`, keys)];
  } finally {
    await scope.close();
  }
}
