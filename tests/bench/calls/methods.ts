// `npm run bench -- --methods`: the CPU time of each method through gRPC, JSON and the proxy, divided by etcd's.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { errorText } from "@quorate/base";
import { methodOf, type MethodPath } from "@quorate/calls";
import { Scope, ServerCluster, startFront } from "../../support/index.ts";
import { newDataDir, quotaFlag } from "../bench-data.ts";
import { median } from "../table.ts";
import { startThreadMeter } from "../usage.ts";
import { type MethodRow, methodRows } from "./method-rows.ts";
import { grpcRoute, type Json, jsonRoute, type Send } from "./routes.ts";

export interface MethodOptions {
  readonly rounds: number;
  /** The ratios divide the last one by the first one. */
  readonly servers: readonly string[];
  /** Names of methods or services. */
  readonly only: readonly string[] | undefined;
  readonly scale: number;
  readonly nodeOptions: readonly string[];
}

const routeNames = ["gRPC", "JSON", "proxy"] as const;
type RouteName = (typeof routeNames)[number];

/** Whether etcd has a method on this route. */
const servedBy: Readonly<Record<RouteName, (path: MethodPath) => boolean>> = {
  gRPC: () => true,
  JSON: (path) => methodOf(path).http.length > 0,
  proxy: (path) => !/Health|RangeStream|MemberPromote/.test(path),
};

export interface MethodResult {
  readonly methods: string;
  readonly input: string;
  readonly route: RouteName;
  /** For each server, the CPU time of a call in each round. Empty if the route lacks the method. */
  readonly cpuMicros: readonly (readonly number[])[];
}

/** A cell with a higher ratio gets a mark. */
const markedAbove = 1.5;

/** One member with its own proxy. The route through the proxy counts only the proxy's process. */
interface Contender {
  readonly server: string;
  readonly routes: Readonly<Record<RouteName, { readonly send: Send; readonly pid: number }>>;
  nextId: number;
}

async function startContender(scope: Scope, server: string, dir: string, options: MethodOptions): Promise<Contender> {
  mkdirSync(dir);
  const flags = ["--log-level=error", quotaFlag];
  const { nodeOptions } = options;
  const cluster = await ServerCluster.start(scope, { program: server, members: 1, dir, flags, nodeOptions });
  const [url, { pid }] = [cluster.endpoints[0] as string, (await cluster.leader()).process];
  const of = server === "quorate" ? undefined : server;
  const proxy = await startFront(scope, { program: "grpc-proxy", endpoints: [url], of });
  const routes = {
    gRPC: { send: grpcRoute(scope, url), pid },
    JSON: { send: jsonRoute(scope, url), pid },
    proxy: { send: grpcRoute(scope, `http://${proxy.address}`), pid: proxy.process.pid },
  };
  return { server, routes, nextId: 1000 };
}

/** Makes calls one after the other, and returns the CPU time of each. */
async function measure(contender: Contender, route: RouteName, row: MethodRow, calls: number): Promise<number> {
  const { send, pid } = contender.routes[route];
  const prepared = new Map<number, Json>();
  while (prepared.size < calls) {
    const id = contender.nextId++;
    prepared.set(id, (await row.prepare?.(contender.routes.gRPC.send, id)) ?? {});
  }
  const microsSoFar = startThreadMeter(pid);
  for (const [id, one] of prepared) await row.call(send, id, one);
  return microsSoFar() / calls;
}

/** Measures a row on each route that has its methods. The servers alternate, and round 0 warms them on all routes. */
async function measureRow(
  contenders: readonly Contender[],
  row: MethodRow,
  { rounds, scale }: MethodOptions,
): Promise<MethodResult[]> {
  const results = routeNames.map((route) => {
    const cpuMicros = contenders.map((): number[] => []);
    return { methods: titleOf(row), input: row.input, route, cpuMicros };
  });
  for (let round = 0; round <= rounds; round++) {
    for (const { route, cpuMicros } of results.filter((one) => row.paths.every(servedBy[one.route]))) {
      for (const contender of round % 2 === 0 ? contenders : contenders.toReversed()) {
        const micros = await measure(contender, route, row, Math.ceil(row.calls * scale)).catch((cause: unknown) => {
          throw new Error(`${contender.server} fails ${titleOf(row)} through ${route}: ${errorText(cause)}`, { cause });
        });
        if (round > 0) cpuMicros[contenders.indexOf(contender)]?.push(micros);
      }
    }
  }
  return results;
}

function titleOf({ paths }: MethodRow): string {
  const service = paths[0]?.split(/[./]/).at(-2);
  return `${service}.${paths.map((path) => path.split("/").at(-1)).join("+")}`;
}

/** Returns the time of the last server, and the median of its ratios within a round. */
export function formatCell(cpuMicros: MethodResult["cpuMicros"]): string {
  const [first = [], last = []] = [cpuMicros[0], cpuMicros.at(-1)];
  if (last.length === 0) return "– ";
  const ratio = median(last.map((micros, round) => micros / (first[round] ?? Number.NaN)));
  return `${median(last).toFixed(0)} (${ratio.toFixed(2)})${ratio > markedAbove ? "!" : " "}`;
}

const printLine = (cells: readonly string[], title: string): void =>
  console.log(`${cells.map((cell) => cell.padStart(17)).join("")} ${title}`);

export async function runMethods(options: MethodOptions): Promise<readonly MethodResult[]> {
  const { servers, only } = options;
  const isChosen = (row: MethodRow): boolean =>
    only === undefined ||
    titleOf(row)
      .split(/[.+]/)
      .some((name) => only.includes(name));
  const lastAt = methodRows.findLastIndex(isChosen);
  if (lastAt < 0) throw new Error("--only: with --methods, name a service or a method, such as Lease or Range");
  const results: MethodResult[] = [];
  const scope = new Scope();
  try {
    const dir = newDataDir(scope);
    const contenders = await Promise.all(
      servers.map((server, at) => startContender(scope, server, join(dir, String(at)), options)),
    );
    console.log(`CPU µs of ${servers.at(-1)} for a call, and its ratio to ${servers[0]}`);
    printLine(
      routeNames.map((name) => `${name} `),
      "",
    );
    for (const row of methodRows.slice(0, lastAt + 1)) {
      for (const { routes } of contenders) await row.setUp?.(routes.gRPC.send);
      if (!isChosen(row)) continue;
      const measured = await measureRow(contenders, row, options);
      results.push(...measured);
      const cells = measured.map(({ cpuMicros }) => formatCell(cpuMicros));
      printLine(cells, row.input === "" ? titleOf(row) : `${titleOf(row)}: ${row.input}`);
    }
    return results;
  } finally {
    await scope.close();
  }
}
