/**
 * Prints the CPU time of applying a put, in µs. This includes decoding the entry, changing the index and the database,
 * and the commits of the database. Keys have 32 bytes, and values 256 bytes.
 */
import { encodePutRequest, newPutRequest } from "@quorate/api";
import { largestLimits, newScheduler, SeededRandom, silentLogger, utf8Encode } from "@quorate/base";
import { MemoryDisk, processClock } from "@quorate/base/testing";
import { encodeRaftRequest, parseRaftRequest, RequestKind } from "@quorate/state";
import { openState, restore } from "../../data-dir/database.ts";
import type { MemberOptions, MemberPorts } from "../../options.ts";

const entries = 200_000;
const perTurn = 200;

function report(what: string, value: number, budget: number): void {
  if (process.env["BENCH_JSON"] === "1") {
    console.log(JSON.stringify({ layer: "state", what, unit: "µs", value, budget }));
  } else console.log(`${what.padEnd(48)} ${value.toFixed(2).padStart(8)} µs  (budget ${budget})`);
}

const disk = new MemoryDisk();
disk.makeDirectory("/data");
const ports = {
  clock: processClock,
  scheduler: newScheduler(processClock),
  random: new SeededRandom(1),
  disk,
  logger: silentLogger,
} as unknown as MemberPorts;
const options = {
  memory: { ...largestLimits, pageCache: 64 * 1024 * 1024 },
  backendBatchMs: 100,
  backendBatchLimit: 10_000,
  quotaBytes: 0,
  learnersMax: 1,
  heartbeatMs: 100,
  electionMs: 1000,
  unsafeNoFsync: true,
} as unknown as MemberOptions;

const { backend, machine } = await openState(options, ports, "/data/db", () => ({}));
backend.onBeforeCommit = () => machine.appliedState.write();
await restore({ backend, machine }, ports);
const random = new SeededRandom(7);
const value = new Uint8Array(256).fill(0x61);

/** Applies puts. With `fresh`, the keys are new and in ascending order. Otherwise they are random existing keys. */
async function run(fresh: boolean, first: number): Promise<number> {
  const data = Array.from({ length: entries }, (_unused, i) => {
    const number = fresh ? i : random.below(entries);
    const key = utf8Encode(`bench/${String(number).padStart(26, "0")}`);
    const body = encodePutRequest({ ...newPutRequest(), key, value });
    return encodeRaftRequest(RequestKind.put, body, { origin: 1, serial: i + 1, username: "", authRevision: 0 });
  });
  const before = process.cpuUsage();
  for (let i = 0; i < entries; i++) {
    machine.apply(first + i, 2, parseRaftRequest(data[i] as Uint8Array), true);
    if (i % perTurn === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  await backend.commit();
  const used = process.cpuUsage(before);
  return (used.user + used.system) / entries;
}

report("apply a put of a new key, with its commit", await run(true, 1), 7);
report("apply a put of an existing key, with its commit", await run(false, entries + 1), 7);
await backend.close();
