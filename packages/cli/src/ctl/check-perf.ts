/** The command check perf: writes at a fixed rate for a minute, and judges throughput and latency by the limits of etcdctl. */
import { randomBytes } from "node:crypto";
import { concatBytes, errorText } from "@quorate/base";
import { type Client, prefixEnd } from "@quorate/client";
import { textToBytes } from "../byte-text.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import { ProgressBar } from "../progress.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import type { ContextWith } from "./context.ts";

interface Load {
  readonly names: readonly string[];
  readonly perSecond: number;
  /** The most writes that wait at a time. */
  readonly clients: number;
}

const loads: readonly Load[] = [
  { names: ["s", "small"], perSecond: 150, clients: 50 },
  { names: ["m", "medium"], perSecond: 1000, clients: 200 },
  { names: ["l", "large"], perSecond: 8000, clients: 500 },
  { names: ["xl", "xLarge"], perSecond: 15_000, clients: 1000 },
];

const durationMs = 60_000;
const keyBytes = 256;
const valueBytes = 1024;

interface Measured {
  readonly seconds: readonly number[];
  /** How often each error occurred. */
  readonly errors: ReadonlyMap<string, number>;
  readonly elapsedMs: number;
}

async function measure(io: Io, client: Client, prefix: Uint8Array, load: Load, signal: AbortSignal): Promise<Measured> {
  const seconds: number[] = [];
  const errors = new Map<string, number>();
  const waiting = new Set<Promise<unknown>>();
  const value = new Uint8Array(valueBytes);
  const progress = new ProgressBar(io, "Writing");
  const write = async (): Promise<void> => {
    const key = concatBytes([prefix, randomBytes(keyBytes)]);
    const sentMs = io.nowMs();
    try {
      await client.put({ key, value });
      seconds.push((io.nowMs() - sentMs) / 1000);
    } catch (error) {
      errors.set(errorText(error), (errors.get(errorText(error)) ?? 0) + 1);
    }
  };
  const startedMs = io.nowMs();
  for (let sent = 0, elapsedMs = 0; elapsedMs < durationMs && !signal.aborted; elapsedMs = io.nowMs() - startedMs) {
    for (; sent < (elapsedMs * load.perSecond) / 1000 && waiting.size < load.clients; sent++) {
      const call: Promise<unknown> = write().then(() => waiting.delete(call));
      waiting.add(call);
    }
    progress.show(seconds.length * valueBytes, (durationMs / 1000) * load.perSecond * valueBytes);
    await io.sleep(2, signal);
  }
  await Promise.all(waiting);
  progress.end();
  return { seconds, errors, elapsedMs: io.nowMs() - startedMs };
}

/** Returns the lines of the result. The last one is PASS or FAIL. */
export function verdict({ seconds, errors, elapsedMs }: Measured, wantedPerSecond: number): string[] {
  const mean = (values: readonly number[]): number =>
    values.reduce((sum, value) => sum + value, 0) / (values.length || 1);
  const average = mean(seconds);
  const deviation = Math.sqrt(mean(seconds.map((value) => (value - average) ** 2)));
  const slowest = seconds.reduce((most, value) => Math.max(most, value), 0);
  const rate = Math.round((seconds.length * 1000) / elapsedMs);
  const lines = [
    ...(errors.size === 0
      ? []
      : ["FAIL: too many errors", ...[...errors].map(([text, count]) => `FAIL: ERROR(${text}) -> ${count}`)]),
    `${rate > 0.9 * wantedPerSecond ? "PASS: Throughput is" : "FAIL: Throughput too low:"} ${rate} writes/s`,
    `${slowest <= 0.5 ? "PASS: Slowest request took" : "Slowest request took too long:"} ${slowest.toFixed(6)}s`,
    `${deviation <= 0.1 ? "PASS: Stddev is" : "Stddev too high:"} ${deviation.toFixed(6)}s`,
  ];
  return [...lines, lines.every((line) => line.startsWith("PASS")) ? "PASS" : "FAIL"];
}

const checkOptions = [
  ["load", "string", "s", "Writes per second: s for 150, m for 1,000, l for 8,000, xl for 15,000"],
  ["prefix", "string", "/etcdctl-check-perf/", "Prefix of the keys; it must be unused", { isExact: true }],
  ["auto-compact", "bool", "false", "Compact all earlier revisions of all keys afterwards"],
  ["auto-defrag", "bool", "false", "Defragment the endpoints afterwards"],
] as const;

async function cleanUp(c: ContextWith<typeof checkOptions>, client: Client, prefix: Uint8Array): Promise<void> {
  const slowly = { timeoutMs: Math.max(c.timeoutMs, 60_000) };
  const revision =
    (await client.deleteRange({ key: prefix, rangeEnd: prefixEnd(prefix) }, slowly)).header?.revision ?? 0;
  if (c.options.autoCompact) {
    c.io.out(`Compacting with revision ${revision}\n`);
    await client.compact({ revision, physical: true }, slowly);
    c.io.out(`Compacted with revision ${revision}\n`);
  }
  for (const endpoint of c.options.autoDefrag ? c.endpoints : []) {
    c.io.out(`Defragmenting "${endpoint}"\n`);
    await (await c.client([endpoint])).defragment(slowly);
    c.io.out(`Defragmented "${endpoint}"\n`);
  }
}

export const checkPerf: CtlCommand = defineCommand({
  path: ["check", "perf"],
  usage: "[options]",
  argumentsMax: 0,
  help: "Writes for 60 seconds, tells whether the cluster is fast enough, and deletes these keys",
  options: checkOptions,
  async run(c) {
    const name = c.options.load;
    const text = c.options.prefix;
    const load = loads.find(({ names }) => names.includes(name));
    if (load === undefined)
      throw new CommandError(Exit.badFeature, `unknown load option ${name}`, "Use s, m, l or xl.");
    if (text === "") throw new CommandError(Exit.badArgs, "--prefix is empty, so the check would delete all keys");
    const prefix = textToBytes(text);
    const client = await c.client();
    if ((await c.ask(client.range({ key: prefix, rangeEnd: prefixEnd(prefix), countOnly: true }))).count > 0) {
      throw new CommandError(
        Exit.invalidInput,
        `prefix ${JSON.stringify(text)} has keys`,
        "The check would delete them. Choose another --prefix.",
      );
    }
    const interrupted = new AbortController();
    const release = c.io.onInterrupt(() => interrupted.abort());
    const measured = await measure(c.io, client, prefix, load, interrupted.signal).finally(release);
    await c.ask(cleanUp(c, client, prefix));
    if (interrupted.signal.aborted) return Exit.interrupted;
    const lines = verdict(measured, load.perSecond);
    c.io.out(`${lines.join("\n")}\n`);
    return lines.at(-1) === "PASS" ? Exit.success : Exit.error;
  },
});
