/** One connection floods a member, and a quiet client on another connection measures its own requests. */
import type { Client } from "@quorate/client";
import { pause, realBinary, runProgram } from "../../support/index.ts";
import { startCluster, type Trial } from "../light/clusters.ts";
import type { Figures } from "../light/workloads.ts";
import { prefix, prefixEnd } from "../load.ts";
import { fill, withClient } from "../member-calls.ts";
import { median } from "../table.ts";

const listedKeys = 500;
const quietMs = 4000;

/** Returns the medians of puts and lists, which alternate. */
async function quietTimes(client: Client): Promise<Figures> {
  const puts: number[] = [];
  const lists: number[] = [];
  for (const endMs = performance.now() + quietMs; performance.now() < endMs; await pause(10)) {
    const startedMs = performance.now();
    await client.put({ key: Buffer.from("quiet"), value: Buffer.from("value") });
    const writtenMs = performance.now();
    const { kvs } = await client.range({
      key: Buffer.from(prefix),
      rangeEnd: Buffer.from(prefix + String(listedKeys).padStart(25, "0")),
    });
    if (kvs.length !== listedKeys) throw new Error(`the list has ${kvs.length} keys`);
    puts.push(writtenMs - startedMs);
    lists.push(performance.now() - writtenMs);
  }
  return { "quiet put ms": median(puts), "quiet list ms": median(lists) };
}

/** @param words for etcd's load generator. @param requests of the flood alone. */
async function flood(trial: Trial, words: readonly string[], requests: number): Promise<Figures> {
  const url = (await startCluster(trial, { members: 1 })).cluster.endpoints[0] as string;
  await fill(url, 10_000, 1000);
  const command = realBinary("benchmark") as string;
  const argsFor = (total: number): string[] => [...words, `--endpoints=${url}`, "--conns=1", `--total=${total}`];
  const microsEach = async (total: number): Promise<number> => {
    const { code, stdout, stderr } = await runProgram(command, argsFor(total), { timeoutMs: 300_000 });
    if (code !== 0 || stdout.includes("Error distribution"))
      throw new Error(`the flood has failed: ${stdout || stderr}`);
    return 1e6 / Number(/Requests\/sec:\s+(\S+)/.exec(stdout)?.[1]);
  };
  await microsEach(requests / 2);
  const alone = await microsEach(requests);
  const generator = trial.scope.spawn({ name: "flood", command, args: argsFor(100 * requests) });
  await pause(1000);
  const quiet = await withClient(url, quietTimes);
  if (generator.exit !== undefined) throw new Error(`the flood has ended early: ${generator.tail()}`);
  return { ...quiet, "alone µs each": alone };
}

export const putFlood = (trial: Trial): Promise<Figures> =>
  flood(trial, ["put", "--clients=2000", "--val-size=4000", "--key-space-size=2000"], 30_000);

export const listFlood = (trial: Trial): Promise<Figures> =>
  flood(trial, ["range", prefix, prefixEnd, "--clients=48"], 96);
