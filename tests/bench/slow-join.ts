// `npm run bench -- --slow-join`: the replacement of a member of an old cluster over a slow link, while clients write.
import { readFileSync } from "node:fs";
import { ageStore } from "../support/aging.ts";
import { pause, Scope, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork } from "../support/own-network.ts";
import { RemoteJoin } from "../support/remote-join.ts";
import { quotaFlag } from "./bench-data.ts";

const load = { storeBytes: 1.8e9, megabits: 200, bytesPerSecond: 4e6, valueBytes: 8000 } as const;
/** A rewrite of `ageStore` takes about half a page. */
const rewriteBytes = 2070;
const timeoutMs = 900_000;

const peakMebibytes = (pid: number): number =>
  Math.round(Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024);

/** etcd promotes a learner that still lacks a tenth of the log, so the time ends when it can serve a read. */
async function replace(cluster: RemoteJoin, isEtcd: boolean): Promise<void> {
  const { client } = cluster;
  if (isEtcd) await cluster.addAndPromote(timeoutMs);
  else await (await cluster.apply("--remove=m3")).waitForOutput(/Operation \w+ succeeded/, timeoutMs);
  const serves = async (): Promise<boolean> =>
    (await cluster.first.run("curl", "-fm5", "http://far:2379/health")).code === 0;
  await waitFor("the new member to serve", serves, { timeoutMs });
  const old = (await client.memberList()).members.find(({ name }) => name === "m3");
  if (old !== undefined) await waitFor("the removal", () => client.memberRemove(old.id), { timeoutMs });
}

async function measure(scope: Scope, server: string): Promise<object> {
  const isEtcd = server.startsWith("etcd");
  // etcd does not compact near its quota, so it needs a larger one.
  const options = isEtcd
    ? { program: server, flags: [quotaFlag] }
    : { program: "start", flags: ["--memory-limit=1GiB"] };
  const cluster = await RemoteJoin.start(scope, { members: 3, ...options });
  await ageStore(cluster.client, { rewrites: load.storeBytes / rewriteBytes, shortLivedKeys: 0 });
  await cluster.ctl("move-leader", "m1", "--endpoints=http://m2:2379,http://m3:2379");
  await pause(10_000);
  await cluster.limitLink(load.megabits);
  const storeMegabytes = Math.round((await cluster.client.status()).dbSize / 1e6);
  const [startedMs, earlier] = [performance.now(), cluster.snapshots];
  const writes = await cluster.writesDuring(load.bytesPerSecond, load.valueBytes, () => replace(cluster, isEtcd));
  const snapshots = cluster.snapshots - earlier;
  if (!isEtcd && (snapshots > 1 || writes.failed > 0)) process.exitCode = 1;
  for (const error of writes.errors) console.log(`${server}: ${error}`);
  return {
    server,
    storeMegabytes,
    seconds: Math.round((performance.now() - startedMs) / 1000),
    snapshots,
    puts: writes.count,
    failedPuts: writes.failed,
    slowestPutMs: Math.round(writes.slowestMs),
    // The removed member exits.
    peakMebibytes: Math.max(...cluster.processes.flatMap(({ name, pid }) => (name === "m3" ? [] : peakMebibytes(pid)))),
  };
}

export async function runSlowJoin({ servers }: { readonly servers: readonly string[] }): Promise<readonly object[]> {
  if (!canHaveOwnNetwork) throw new Error("--slow-join needs root on Linux, and the commands ip and tc");
  const other = servers.find((server) => server !== "quorate" && !server.startsWith("etcd"));
  if (other !== undefined)
    throw new Error(`--slow-join cannot run ${other}; run the benchmark in the clone of that build`);
  const results: object[] = [];
  for (const server of servers) {
    const scope = new Scope();
    try {
      results.push(await measure(scope, server));
      console.log(results.at(-1));
    } finally {
      await scope.close();
    }
  }
  return results;
}
