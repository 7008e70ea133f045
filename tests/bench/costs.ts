// `npm run bench -- --costs`: how long one request of each kind, as large as permitted, occupies the event loop.
// docs/benchmarks.md describes the method.
import { Client as GrpcClient, credentials } from "@grpc/grpc-js";
import { errorText, type LeaseId } from "@quorate/base";
import { ctlOk, pause, Scope, ServerCluster, type ServerMember, startFront } from "../support/index.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { type CrowdResult, crowds, runCrowd } from "./crowds.ts";
import { type LargeRequest, largestRequests } from "./largest-requests.ts";
import { followChanges, largestStreams } from "./largest-streams.ts";
import { fill, withClient } from "./member-calls.ts";
import { peerMessages } from "./peer-message.ts";
import { rawFloods } from "./raw-floods.ts";
import { probeEnvironment, TurnRecord } from "./turn-record.ts";

export interface CostOptions {
  readonly keys: number;
  /** Only requests and crowds whose name contains this text. */
  readonly only: string;
  readonly nodeOptions: readonly string[];
}

export interface Cost {
  readonly what: string;
  /** CPU time of the longest turn of the event loop. */
  readonly turnMs: number;
  readonly tookMs: number;
  /** "ok", or the error that the server returned. */
  readonly outcome: string;
}

const largeValues = 64;
const largeBytes = 1_000_000;
const leaseKeys = 50_000;
const leases = 50_000;
const turnMsMax = 20;
/** Work that continues after the response, such as a commit of the database. */
const settleMs = 300;
const gzip = 2;
const nameWidth = 60;

function call(url: string, { method, body, gzip: isCompressed }: LargeRequest): Promise<string> {
  const client = new GrpcClient(new URL(url).host, credentials.createInsecure(), {
    "grpc.max_receive_message_length": -1,
    ...(isCompressed === true ? { "grpc.default_compression_algorithm": gzip } : {}),
  });
  const asIs = (raw: Buffer): Buffer => raw;
  return new Promise<string>((resolve) => {
    const deadline = Date.now() + 60_000;
    client.makeUnaryRequest(method, asIs, asIs, Buffer.from(body), { deadline }, (error) => {
      resolve(error === null ? "ok" : errorText(error));
    });
  }).finally(() => client.close());
}

/** Writes the keys, the large values, and many leases. @returns the ID of a lease with many keys. */
async function prepare(url: string, keys: number): Promise<LeaseId> {
  await fill(url, keys);
  return withClient(url, async (client) => {
    const value = Buffer.alloc(largeBytes, "x");
    for (let i = 0; i < largeValues; i++) await client.put({ key: Buffer.from(`big/${i}`), value });
    const { id } = await client.leaseGrant(10_000);
    const write = async (_: unknown, worker: number): Promise<void> => {
      for (let i = worker; i < leaseKeys; i += 100) {
        await client.put({ key: Buffer.from(`leased/${i}`), value: Buffer.from("v"), lease: id });
      }
      for (let i = worker; i < leases; i += 100) await client.leaseGrant(10_000);
    };
    await Promise.all(Array.from({ length: 100 }, write));
    return id;
  });
}

/** Calls `body` with a new member, and checks afterwards that the member is healthy. */
async function withMember<T>(
  { nodeOptions }: CostOptions,
  body: (member: ServerMember, scope: Scope) => Promise<T>,
): Promise<T> {
  const scope = new Scope();
  try {
    const flags = ["--log-level=error", quotaFlag];
    const shape = { program: "quorate", members: 1, dir: newDataDir(scope), flags, nodeOptions, env: probeEnvironment };
    const cluster = await ServerCluster.start(scope, shape);
    const result = await body(await cluster.leader(), scope);
    await ctlOk(["endpoint", "health"], { endpoints: [(await cluster.leader()).clientUrl] });
    return result;
  } finally {
    await scope.close();
  }
}

interface Measurement {
  readonly what: string;
  readonly run: () => Promise<string>;
}

function clientRequests(url: string, leaseId: LeaseId): Measurement[] {
  const big = { key: Buffer.from("big/"), rangeEnd: Buffer.from("big0") };
  return largestRequests(big, leaseId).map((request) => ({ what: request.what, run: () => call(url, request) }));
}

/** Prints and returns the cost of each measurement whose name contains `only`. */
async function measure(all: readonly Measurement[], turns: TurnRecord, only: string): Promise<Cost[]> {
  const costs: Cost[] = [];
  for (const { what, run } of all) {
    if (!what.includes(only)) continue;
    await pause(settleMs);
    await turns.forget();
    const startedMs = performance.now();
    const outcome = await run();
    const tookMs = performance.now() - startedMs;
    await pause(settleMs);
    const cost = { what, turnMs: (await turns.longestMs()) ?? 0, tookMs, outcome };
    costs.push(cost);
    const verdict = cost.turnMs <= turnMsMax ? "" : `over ${turnMsMax} ms`;
    const figures = `${cost.turnMs.toFixed(1).padStart(9)}${tookMs.toFixed(0).padStart(9)}`;
    console.log(`${what.padEnd(nameWidth)}${figures}  ${verdict.padEnd(12)}${outcome.slice(0, 90)}`);
  }
  return costs;
}

async function measureMember(member: ServerMember, { keys, only }: CostOptions): Promise<Cost[]> {
  const url = member.clientUrl;
  const all = [
    ...[...largestStreams, ...rawFloods].map(({ what, run }) => ({ what, run: () => run(url) })),
    ...clientRequests(url, await prepare(url, keys)),
    ...Object.entries(peerMessages).map(([what, run]) => ({ what, run: () => run(member) })),
  ];
  const stopFollowing = followChanges(url);
  return measure(all, new TurnRecord([member]), only).finally(stopFollowing);
}

/** A proxy with a namespace must change each key of a request and of its response. */
async function measureProxy(member: ServerMember, scope: Scope, { keys, only }: CostOptions): Promise<Cost[]> {
  const shape = { endpoints: [member.clientUrl], flags: ["--namespace=n/"], env: probeEnvironment };
  const proxy = await startFront(scope, { program: "grpc-proxy", ...shape });
  const url = `http://${proxy.address}`;
  const all = clientRequests(url, await prepare(url, keys)).map(({ what, run }) => ({ what: `proxy: ${what}`, run }));
  return measure(all, new TurnRecord([proxy]), only);
}

/** Each crowd gets a new member, because a member that has served large requests could use their memory again. */
async function measureCrowds(options: CostOptions): Promise<CrowdResult[]> {
  console.log(`\n${"".padEnd(46)}connections  more MB  turn ms  slowest put ms`);
  const results: CrowdResult[] = [];
  for (const crowd of crowds.filter(({ what }) => what.includes(options.only))) {
    const result = await withMember(options, async (member) => {
      await fill(member.clientUrl, options.keys);
      return runCrowd(crowd, member);
    });
    results.push(result);
    const { what, connections, megabytes, turnMs, slowestPutMs } = result;
    const figures = [megabytes, turnMs, slowestPutMs].map((value) => value.toFixed(0).padStart(9)).join("");
    console.log(`${what.padEnd(46)}${String(connections).padStart(11)}${figures}`);
  }
  return results;
}

/** Measures all requests and crowds, prints tables, and returns the results. */
export async function runCosts(options: CostOptions): Promise<readonly (Cost | CrowdResult)[]> {
  console.log(`${"".padEnd(nameWidth)}  turn ms  took ms`);
  return [
    ...(await withMember(options, (member) => measureMember(member, options))),
    ...(await withMember(options, (member, scope) => measureProxy(member, scope, options))),
    ...(await measureCrowds(options)),
  ];
}
