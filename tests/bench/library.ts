// `npm run bench -- --library`: the packed client against npm's etcd3, and the test cluster against processes of etcd.
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Library from "@quorate/client";
import type * as Testing from "@quorate/hosted/test-cluster";
import { repositoryRoot, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { runLoad } from "./load.ts";
import { median } from "./table.ts";

export interface LibraryOptions {
  readonly rounds: number;
  readonly requests: number;
}

export interface LibraryResult {
  readonly what: string;
  readonly ours: number;
  /** What `ours` is divided by. */
  readonly other: number;
  readonly ratio: number;
  readonly bar: number;
}

interface KvClient {
  put(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  /** Resolves when the watch of all keys has begun, with a function that ends it. */
  watch(onEvent: () => void): Promise<() => Promise<void>>;
  close(): unknown;
}

const require = createRequire(join(repositoryRoot, "package.json"));
export const built = <Module>(path: string): Promise<Module> => import(pathToFileURL(join(repositoryRoot, path)).href);
const tasks = 50;
const value = "v".repeat(256);

async function ourClient(endpoints: readonly string[]): Promise<KvClient> {
  const { bytes, connect } = await built<typeof Library>("packages/client/dist/index.mjs");
  const etcd = connect({ endpoints, timeoutMs: 60_000 });
  const keys = etcd.keyspace("");
  return {
    put: (key, text) => keys.put(key, text),
    get: (key) => keys.get(key),
    watch: async (onEvent) => {
      const watch = etcd.keyspace("", bytes()).watch();
      await watch.ready;
      const reading = (async () => {
        for await (const { changes } of watch) changes.forEach(onEvent);
      })();
      return () => watch.close().then(() => reading);
    },
    close: () => etcd.close(),
  };
}

function etcd3Client(endpoints: readonly string[]): KvClient {
  const { Etcd3 } = require("etcd3") as typeof import("etcd3");
  const etcd = new Etcd3({ hosts: [...endpoints] });
  return {
    put: (key, text) => etcd.put(key).value(text).exec(),
    get: (key) => etcd.get(key).string(),
    watch: async (onEvent) => {
      const watcher = await etcd.watch().prefix("").create();
      watcher.on("put", onEvent);
      return () => watcher.cancel();
    },
    close: () => etcd.close(),
  };
}

/** The two clients alternate. The first round only warms them up. */
async function compare(
  what: string,
  bar: number,
  rounds: number,
  ...sides: readonly [ours: () => Promise<number>, other: () => Promise<number>]
): Promise<LibraryResult> {
  const pairs: [number, number][] = [];
  for (let round = 0; round <= rounds; round++) {
    const pair: [number, number] = [0, 0];
    for (const side of round % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const)) pair[side] = await sides[side]();
    if (round > 0) pairs.push(pair);
  }
  const ours = median(pairs.map(([a]) => a));
  const other = median(pairs.map(([, b]) => b));
  return { what, ours, other, ratio: median(pairs.map(([a, b]) => a / b)), bar };
}

async function cpuMicrosOf(run: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await run();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

async function* clientCosts(scope: Scope, { rounds, requests }: LibraryOptions): AsyncGenerator<LibraryResult> {
  const { endpoints } = await ServerCluster.start(scope, {
    program: "etcd-3.7",
    members: 1,
    dir: newDataDir(scope),
    flags: [quotaFlag, "--log-level=error"],
  });
  const ours = await ourClient(endpoints);
  const other = etcd3Client(endpoints);
  scope.defer(async () => {
    await Promise.all([ours.close(), other.close()]);
  });
  const repeat = (send: (key: string) => Promise<unknown>): Promise<number> => {
    let sent = 0;
    const task = async (): Promise<void> => {
      while (sent < requests) await send(`key/${sent++ % 1000}`);
    };
    return cpuMicrosOf(() => Promise.all(Array.from({ length: tasks }, task)));
  };
  const loads: Record<string, (client: KvClient) => Promise<number>> = {
    put: (client) => repeat((key) => client.put(key, value)),
    get: (client) => repeat((key) => client.get(key)),
    "watch event": async (client) => {
      let events = 0;
      const end = await client.watch(() => {
        events++;
      });
      const micros = await cpuMicrosOf(async () => {
        await runLoad({ workload: "put", endpoints, clients: tasks, requests });
        await waitFor("all events", () => events === requests);
      });
      await end();
      return micros;
    },
  };
  for (const [name, load] of Object.entries(loads)) {
    const each = (client: KvClient) => async () => (await load(client)) / requests;
    yield await compare(`${name}: µs of CPU; npm etcd3`, 0.5, rounds, each(ours), each(other));
  }
}

async function msOf(run: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await run();
  return performance.now() - startedMs;
}

async function etcdStartMs(members: number): Promise<number> {
  const scope = new Scope();
  try {
    const cluster = await ServerCluster.create(scope, { program: "etcd-3.7", members, dir: newDataDir(scope) });
    const put = async (): Promise<boolean> =>
      (await fetch(`${cluster.endpoints[0]}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}' })).ok;
    return await msOf(async () => {
      cluster.startAll();
      await waitFor("the first write", put, { intervalMs: 5 });
    });
  } finally {
    await scope.close();
  }
}

async function* clusterCosts(scope: Scope, { rounds }: LibraryOptions): AsyncGenerator<LibraryResult> {
  const { testCluster } = await built<typeof Testing>("packages/hosted/dist/testing.mjs");
  for (const members of [1, 3]) {
    const startMs = async (): Promise<number> => {
      const startedMs = performance.now();
      const cluster = await testCluster({ members });
      await cluster.client().keyspace("").put("a", "");
      const ms = performance.now() - startedMs;
      await cluster.close();
      return ms;
    };
    // etcd waits for a random time, so this needs more rounds.
    yield await compare(`testCluster of ${members}, first write: ms; etcd 3.7`, 0.7, 3 * rounds, startMs, () =>
      etcdStartMs(members),
    );
    const cluster = await testCluster({ members });
    const etcd = cluster.client();
    scope.defer(() => cluster.close());
    const resetMs = async (): Promise<number> => {
      const session = await etcd.session();
      await Promise.all(Array.from({ length: 100 }, (_, at) => etcd.keyspace("").put(`k${at}`, value, { session })));
      return await msOf(() => cluster.reset());
    };
    yield await compare(`reset of ${members}: ms; testCluster`, 0.1, rounds, resetMs, startMs);
    await cluster.close();
  }
}

/** Prints how much code the client adds to a program's bundle. */
async function printSizes(): Promise<void> {
  const { build } = require("esbuild") as typeof import("esbuild");
  for (const names of ["{ connect, json }", "*"]) {
    const stdin = { contents: `export ${names} from "@quorate/client";`, resolveDir: repositoryRoot };
    const { outputFiles } = await build({
      stdin,
      bundle: true,
      minify: true,
      platform: "node",
      format: "esm",
      write: false,
    });
    const kilobytes = (outputFiles[0]?.contents.length ?? Number.NaN) / 1000;
    console.log(`${`import ${names}, minified: kB`.padEnd(50)}${kilobytes.toFixed(1).padStart(9)}`);
  }
}

export async function runLibrary(options: LibraryOptions): Promise<readonly LibraryResult[]> {
  const results: LibraryResult[] = [];
  for (const part of [clientCosts, clusterCosts]) {
    const scope = new Scope();
    try {
      for await (const result of part(scope, options)) {
        const { what, ours, other, ratio, bar } = result;
        const figures = [
          ours.toFixed(1),
          other.toFixed(1),
          `${ratio.toFixed(3)}×`,
          `≤ ${bar}×`,
          ratio <= bar ? "met" : "missed",
        ];
        console.log(`${what.padEnd(50)}${figures.map((text) => text.padStart(9)).join("")}`);
        results.push(result);
      }
    } finally {
      await scope.close();
    }
  }
  await printSizes();
  return results;
}
