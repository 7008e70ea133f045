// `npm run bench -- --large`: a store with values like Kubernetes' objects, its upkeep, and a learner that receives it.
import { Scope, ServerCluster } from "../../support/index.ts";
import { canHaveOwnNetwork } from "../../support/own-network.ts";
import { newDataDir } from "../bench-data.ts";
import { joinOverLink, linkMegabits } from "./link.ts";
import { LargeStore, type Report } from "./store.ts";

const storeParts = ["reads", "learner", "upkeep", "restart", "backup", "large-puts", "traffic"] as const;
export const largeParts: readonly string[] = [...storeParts, "link", "small-keys"];

export interface LargeOptions {
  readonly rounds: number;
  readonly servers: readonly string[];
  readonly members: number;
  readonly keys: number;
  readonly only: readonly string[];
  /** For Quorate's members. */
  readonly flags: readonly string[];
  readonly nodeOptions: readonly string[];
}

const smallKeys = 100_000;

async function inScope(work: (scope: Scope) => Promise<void>): Promise<void> {
  const scope = new Scope();
  try {
    await work(scope);
  } finally {
    await scope.close();
  }
}

async function measure(server: string, options: LargeOptions, report: Report): Promise<void> {
  const { members, keys, only, nodeOptions } = options;
  const flags = [`--quota-backend-bytes=${64 * 2 ** 30}`, ...(server.startsWith("etcd") ? [] : options.flags)];
  const start = (scope: Scope): Promise<ServerCluster> =>
    ServerCluster.start(scope, { program: server, members, flags, nodeOptions, dir: newDataDir(scope) });
  if (storeParts.some((part) => only.includes(part)))
    await inScope(async (scope) => measureStore(scope, await start(scope), options, report));
  if (only.includes("link")) {
    await inScope(async (scope) =>
      report(`new learner over ${linkMegabits} Mbit/s, s`, await joinOverLink(scope, server, flags, keys)),
    );
  }
  if (!only.includes("small-keys")) return;
  await inScope(async (scope) => {
    const store = new LargeStore(scope, await start(scope), smallKeys, report);
    await store.fillWithSmallValues();
    await store.lists("small values");
  });
}

async function measureStore(
  scope: Scope,
  cluster: ServerCluster,
  options: LargeOptions,
  report: Report,
): Promise<void> {
  const store = new LargeStore(scope, cluster, options.keys, report);
  const parts = {
    reads: () => store.reads(),
    learner: () => store.addLearner("new learner"),
    upkeep: () => store.upkeep(),
    restart: () => store.restart(),
    backup: () => store.backup(),
    "large-puts": () => store.largePuts(),
    traffic: () => store.addLearnersUnderTraffic(),
  };
  const firstTerm = await store.term();
  await store.fill();
  for (const part of storeParts) if (options.only.includes(part)) await parts[part]();
  report("whole run: anonymous memory, MB", store.peakMegabytes);
  report("whole run: elections", (await store.term()) - firstTerm);
  // Node writes its profile at the end of the process.
  if (options.nodeOptions.length > 0) await Promise.all(cluster.running().map((member) => member.stop()));
}

export async function runLarge(options: LargeOptions): Promise<readonly object[]> {
  const { rounds, servers } = options;
  if (options.only.includes("link") && !canHaveOwnNetwork)
    throw new Error("the part link needs root on Linux, and the commands ip and tc");
  const results: { readonly server: string; readonly what: string; readonly value: number }[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const server of round % 2 === 0 ? servers : servers.toReversed()) {
      await measure(server, options, (what, value) => {
        results.push({ server, what, value });
        console.log(`${server.padEnd(9)} ${what.padEnd(40)} ${value.toFixed(2)}`);
      });
    }
  }
  console.log(`\nmedians of ${servers.join(", ")}`);
  for (const what of new Set(results.map((one) => one.what))) {
    const medians = servers.map((server) => {
      const values = results.flatMap((one) => (one.server === server && one.what === what ? one.value : []));
      return values.sort((a, b) => a - b)[values.length >> 1] ?? 0;
    });
    const [ours = 0, theirs = 0] = ["quorate", "etcd"].map(
      (name) => medians[servers.findIndex((one) => one.startsWith(name))],
    );
    const ratio = ours > 0 && theirs > 0 ? `  ratio ${(ours / theirs).toFixed(2)}` : "";
    console.log(`${what.padEnd(40)}${medians.map((value) => value.toFixed(2).padStart(9)).join("")}${ratio}`);
  }
  return results;
}
