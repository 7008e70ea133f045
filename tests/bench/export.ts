// `npm run bench -- --export`: `quoratectl import` and `export` with values of 1 kB, next to `etcdctl get --prefix`.
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ownBinary, realBinary, runProgram, Scope, ServerCluster } from "../support/index.ts";
import type { BackupOptions } from "./backup.ts";
import { newDataDir } from "./bench-data.ts";

const valueBytes = 1000;
const printPeak = "data:text/javascript,process.on('exit',()=>console.error(process.resourceUsage().maxRSS))";

interface Run {
  readonly seconds: number;
  readonly megabytes: number;
}

/** Runs a command with its output in a file. Only quoratectl reports its memory. */
async function timed(output: string, ...command: string[]): Promise<Run> {
  const startedMs = performance.now();
  const { code, stderr } = await runProgram("sh", ["-c", 'exec "$@" > "$0"', output, ...command], {
    timeoutMs: 600_000,
  });
  if (code !== 0) throw new Error(`${command.join(" ")} has failed:\n${stderr}`);
  const kibibytes = Number(stderr.trimEnd().split("\n").at(-1));
  return { seconds: (performance.now() - startedMs) / 1000, megabytes: Math.round((kibibytes * 1024) / 1e6) };
}

const median = (numbers: readonly number[]): number => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? 0;

/** Returns a file as `export` writes it. Each value is JSON, so it has quotes that must be escaped. */
function fileOf(keys: number): string {
  const lines = Array.from({ length: keys }, (_, at) => {
    const value = `${`{"id":${at},"owner":"shop","text":"`.padEnd(valueBytes - 2, "abcdefghij ")}"}`;
    return `  "items/${String(at).padStart(8, "0")}": ${JSON.stringify(value)}`;
  });
  return `{\n${lines.join(",\n")}\n}\n`;
}

async function measure(server: string, keys: number, rounds: number): Promise<object> {
  const etcdctl = realBinary("etcdctl-3.7");
  if (etcdctl === undefined) throw new Error("etcdctl-3.7 is missing; run `npm run peers`");
  const scope = new Scope();
  try {
    const cluster = await ServerCluster.start(scope, { program: server, members: 1, dir: newDataDir(scope) });
    const flags = [`--endpoints=${cluster.endpoints.join()}`, "--command-timeout=60s"];
    const ctl = [process.execPath, "--import", printPeak, ownBinary("quoratectl"), ...flags];
    const [file = "", output = ""] = ["keys.json", "output"].map((name) => join(scope.dir(), name));
    const text = fileOf(keys);
    writeFileSync(file, text);
    const imported = await timed(output, ...ctl, "import", "bench/", file, "--yes");
    const exports: number[] = [];
    const gets: number[] = [];
    for (let round = 0; round < rounds; round++) {
      exports.push((await timed(output, ...ctl, "export", "bench/")).seconds);
      if (readFileSync(output, "utf8") !== text) throw new Error("the export differs from the imported file");
      gets.push((await timed(output, etcdctl, ...flags, "get", "--prefix", "bench/")).seconds);
      if (statSync(output).size < keys * valueBytes) throw new Error("etcdctl has not printed all values");
    }
    const exportSeconds = median(exports);
    const getSeconds = median(gets);
    console.log(
      `${server}, ${keys} keys: import ${imported.seconds.toFixed(1)} s, ${imported.megabytes} MB; ` +
        `export ${exportSeconds.toFixed(2)} s, etcdctl ${getSeconds.toFixed(2)} s, ratio ${(exportSeconds / getSeconds).toFixed(2)}`,
    );
    return {
      server,
      keys,
      importSeconds: imported.seconds,
      importMegabytes: imported.megabytes,
      exportSeconds,
      getSeconds,
    };
  } finally {
    await scope.close();
  }
}

export async function runExport({ servers, rounds }: BackupOptions, keys: number): Promise<readonly object[]> {
  console.log("Bars for 100,000 keys: a ratio of 2, an import in 1,000 MB, and ten times the time of 10,000 keys.");
  const results: object[] = [];
  for (const server of servers) {
    for (const count of [Math.ceil(keys / 10), keys]) results.push(await measure(server, count, rounds));
  }
  return results;
}
