// `npm run bench -- --lifecycle`: the time from `quorate init` and from `quorate recover --yes` to the first write.
import { join } from "node:path";
import { connect } from "@quorate/client";
import { ownBinary, pause, runProgram, Scope, ServerCluster } from "../support/index.ts";
import { newDataDir } from "./bench-data.ts";

const electionTimeoutMs = 1000;
const barTimeouts = 3;

async function run(program: "quorate" | "quorateutl", ...args: string[]): Promise<void> {
  const { code, stderr } = await runProgram(ownBinary(program), args, { timeoutMs: 60_000 });
  if (code !== 0) throw new Error(`${program} ${args[0]}: ${stderr}`);
}

const secured = (url: string): string => url.replace("http:", "https:");

/** Three members with a cluster key. The times include the start of the command, and of a new connection after it. */
async function measure(scope: Scope): Promise<Record<"init" | "recover", number>> {
  const dir = newDataDir(scope);
  const key = join(dir, "cluster.pem");
  const credentials = join(dir, "credentials");
  await run("quorateutl", "cluster-key", "new", key);
  await run("quorateutl", "cluster-key", "issue", key, "--out", credentials);
  const { members, endpoints } = await ServerCluster.create(scope, { program: "quorate", dir });
  const line = [`--peers=${members.map(({ peerUrl }) => secured(peerUrl)).join()}`, `--cluster-key=${key}`];
  for (const member of members) {
    const urls = [`--listen-peer-urls=${member.peerUrl}`, `--listen-client-urls=${member.clientUrl}`].map(secured);
    member.flags = ["start", ...line, `--name=${member.name}`, `--data-dir=${member.dataDir}`, ...urls];
    await member.start().waitForOutput(/waits for its cluster/);
  }
  const untilWrite = async (...command: string[]): Promise<number> => {
    await pause(3 * electionTimeoutMs);
    const etcd = connect({ endpoints: endpoints.slice(-1).map(secured), credentials, timeoutMs: 30_000 });
    scope.defer(() => etcd.close());
    const startedMs = performance.now();
    await run("quorate", ...command, ...line);
    await etcd.keyspace("").put("first", "");
    return (performance.now() - startedMs) / electionTimeoutMs;
  };
  const init = await untilWrite("init");
  await Promise.all(members.slice(0, -1).map((member) => member.kill()));
  return { init, recover: await untilWrite("recover", "--yes") };
}

export async function runLifecycle(rounds: number): Promise<readonly object[]> {
  const results: Record<"init" | "recover", number>[] = [];
  while (results.length < rounds) {
    const scope = new Scope();
    try {
      results.push(await measure(scope));
    } finally {
      await scope.close();
    }
  }
  for (const command of ["init", "recover"] as const) {
    const times = results.map((one) => one[command]).sort((a, b) => a - b);
    console.log(
      `${command.padEnd(7)} to the first write, in election timeouts: ${times.map((one) => one.toFixed(2)).join(" ")}`,
    );
    if ((times[rounds >> 1] ?? 0) > barTimeouts) process.exitCode = 1;
  }
  return results;
}
