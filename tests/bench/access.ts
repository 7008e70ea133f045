// `npm run bench -- --access`: the CPU of requests with authentication and through the JSON gateway, and many logins at once.
import http from "node:http";
import { Client, type User } from "@quorate/client";
import { Scope, ServerCluster } from "../support/index.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { usageOf } from "./usage.ts";

export interface AccessOptions {
  readonly rounds: number;
  readonly requests: number;
}

export interface AccessResult {
  /** What was measured, with its unit. */
  readonly what: string;
  readonly value: number;
}

type Kind = "put" | "get";

/** One way to make requests. */
interface Way {
  readonly name: string;
  readonly cluster: ServerCluster;
  send(kind: Kind, client: number, key: Buffer): Promise<unknown>;
}

const clients = 100;
const value = Buffer.alloc(256, "v");
const user = { name: "bench", password: "bench" };

const start = (scope: Scope, program: string): Promise<ServerCluster> =>
  ServerCluster.start(scope, { program, dir: newDataDir(scope), flags: [quotaFlag, "--log-level=error"] });

function connect(scope: Scope, endpoint: string, as?: User): Client {
  const client = new Client({ endpoints: [endpoint], user: as, timeoutMs: 60_000 });
  scope.defer(() => client.close());
  return client;
}

async function overGrpc(scope: Scope, name: string, as?: User): Promise<Way> {
  const cluster = await start(scope, "quorate");
  const { auth } = connect(scope, cluster.endpoints[0] as string);
  if (as !== undefined) {
    await Promise.all([auth.userAdd("root", "root"), auth.userAdd(as.name, as.password), auth.roleAdd(as.name)]);
    await auth.roleGrantPermission(as.name, { permType: 2, key: Buffer.from("key/"), rangeEnd: Buffer.from("key0") });
    await Promise.all([auth.userGrantRole("root", "root"), auth.userGrantRole(as.name, as.name)]);
    await auth.enable();
  }
  const all = Array.from({ length: clients }, (_, at) => connect(scope, cluster.endpoints[at % 3] as string, as));
  await Promise.all(all.map((client) => client.logIn()));
  return {
    name,
    cluster,
    send: (kind, at, key) =>
      kind === "put" ? (all[at] as Client).put({ key, value }) : (all[at] as Client).range({ key }),
  };
}

async function overJson(scope: Scope, program: string): Promise<Way> {
  const cluster = await start(scope, program);
  const agent = new http.Agent({ keepAlive: true });
  scope.defer(() => agent.destroy());
  const send: Way["send"] = (kind, at, key) =>
    new Promise((resolve, reject) => {
      const url = `${cluster.endpoints[at % 3]}/v3/kv/${kind === "put" ? "put" : "range"}`;
      const request = http.request(url, { method: "POST", agent }, (response) => {
        response
          .resume()
          .on("end", () =>
            response.statusCode === 200 ? resolve(undefined) : reject(new Error(`${url}: ${response.statusCode}`)),
          );
      });
      request
        .on("error", reject)
        .end(
          JSON.stringify({ key: key.toString("base64"), ...(kind === "put" && { value: value.toString("base64") }) }),
        );
    });
  return { name: `JSON, ${program}`, cluster, send };
}

/** Returns the CPU time of all members for one request, in microseconds. */
async function cpuOf(way: Way, kind: Kind, requests: number): Promise<number> {
  const pids = way.cluster.members.map((member) => member.process.pid);
  const before = usageOf(pids).cpuMicros;
  let sent = 0;
  await Promise.all(
    Array.from({ length: clients }, async (_, at) => {
      while (sent < requests) await way.send(kind, at, Buffer.from(`key/${String(sent++ % 1000).padStart(28, "0")}`));
    }),
  );
  return (usageOf(pids).cpuMicros - before) / requests;
}

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

/** The two ways alternate. The first round only warms them up. */
async function compare(base: Way, other: Way, { rounds, requests }: AccessOptions): Promise<AccessResult[]> {
  const results: AccessResult[] = [];
  for (const kind of ["put", "get"] as const) {
    const pairs: (readonly [number, number])[] = [];
    for (let round = 0; round <= rounds; round++) {
      const micros = new Map<Way, number>();
      for (const way of round % 2 === 0 ? [base, other] : [other, base])
        micros.set(way, await cpuOf(way, kind, requests));
      if (round > 0) pairs.push([micros.get(base) ?? 0, micros.get(other) ?? 0]);
    }
    results.push(
      { what: `${kind}: ${base.name}, µs`, value: median(pairs.map(([a]) => a)) },
      { what: `${kind}: ${other.name}, µs`, value: median(pairs.map(([, b]) => b)) },
      { what: `${kind}: median of the ratios`, value: median(pairs.map(([a, b]) => b / a)) },
    );
  }
  return results;
}

/** Each user has its own password, so the leader compares all of them. */
async function logins(scope: Scope): Promise<AccessResult[]> {
  const cluster = await start(scope, "quorate");
  const { clientUrl } = await cluster.leader();
  const users = Array.from({ length: clients }, (_, at) => ({
    name: at === 0 ? "root" : `user${at}`,
    password: `password${at}`,
  }));
  const { auth } = connect(scope, clientUrl);
  await Promise.all(users.map(({ name, password }) => auth.userAdd(name, password)));
  await auth.userGrantRole("root", "root");
  await auth.enable();
  const metric = async (name: string): Promise<number> =>
    Number(new RegExp(`^${name} (.*)`, "m").exec(await (await fetch(`${clientUrl}/metrics`)).text())?.[1]);
  const late = await metric("etcd_server_heartbeat_send_failures_total");
  const startedMs = performance.now();
  await Promise.all(users.map((one) => connect(scope, clientUrl, one).logIn()));
  return [
    { what: "100 logins at once, ms", value: performance.now() - startedMs },
    { what: "late heartbeats meanwhile", value: (await metric("etcd_server_heartbeat_send_failures_total")) - late },
    {
      what: "longest turn of the leader since its start, ms",
      value: 1000 * (await metric("quorate_loop_turn_longest_seconds")),
    },
  ];
}

export async function runAccess(options: AccessOptions): Promise<readonly AccessResult[]> {
  const parts = [
    async (scope: Scope) =>
      compare(await overGrpc(scope, "gRPC"), await overGrpc(scope, "gRPC with a user", user), options),
    async (scope: Scope) => compare(await overJson(scope, "etcd-3.7"), await overJson(scope, "quorate"), options),
    logins,
  ];
  const results: AccessResult[] = [];
  for (const part of parts) {
    const scope = new Scope();
    try {
      for (const result of await part(scope)) {
        results.push(result);
        console.log(`${result.what.padEnd(48)} ${result.value.toFixed(2)}`);
      }
    } finally {
      await scope.close();
    }
  }
  return results;
}
