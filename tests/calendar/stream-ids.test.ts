/** A connection has 2^30 stream IDs, which last 12 days at 1,000 calls a second. Here, each one has only its last 20. */
import { proxyMemoryLimits, silentLogger } from "@quorate/base";
import { grpcConnect } from "@quorate/client";
import { ClientSession } from "@quorate/grpc/testing";
import { NodeClock } from "@quorate/platform";
import { startGrpcProxy } from "@quorate/proxy";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { closePortsAfterTest } from "../../packages/proxy/src/testing/sockets.ts";
import { put, runAgentHere } from "../backup/support.ts";
import { clientOf } from "../e2e/support/operations.ts";
import { clientOfTest, take } from "../library/support.ts";
import { freePort, Scope, ServerCluster } from "../support/index.ts";

const scope = new Scope();
/** The paths of the calls on each connection of this process. */
const connections = new Map<ClientSession, string[]>();
let cluster: ServerCluster;

beforeAll(async () => {
  cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const open = Reflect.get(ClientSession.prototype, "open");
  vi.spyOn(ClientSession.prototype, "open").mockImplementation(function (fields, sink) {
    if (!connections.has(this)) this.nextStream = 2 ** 31 - 41;
    connections.set(this, [...(connections.get(this) ?? []), sink.path]);
    return open.call(this, fields, sink);
  });
});
afterEach(() => connections.clear());
afterAll(() => scope.close());

const isWatch = (path: string): boolean => path.endsWith("/Watch");
const exhausted = () => [...connections].filter(([session]) => session.nextStream === 2 ** 31 - 1);

async function startProxy(): Promise<string[]> {
  closePortsAfterTest();
  const listenAddress = `127.0.0.1:${await freePort()}`;
  const settings = {
    ...{ listenAddress, endpoints: cluster.endpoints, connect: grpcConnect, syncIntervalMs: 0 },
    ...{ advertiseAddress: "", namespace: "", leasingPrefix: "", memory: proxyMemoryLimits(2 ** 28) },
    ...{ requestBytesMax: 2 ** 20, responseBytesMax: 2 ** 20, concurrentStreamsMax: 1000 },
    ...{ keepalive: {}, clusterKeepalive: { timeMs: 10_000, timeoutMs: 20_000 } },
  };
  await startGrpcProxy(settings, { clock: new NodeClock(), logger: silentLogger });
  return [listenAddress];
}

test("an agent records without a failure or a new snapshot after the last stream ID of its connection", async () => {
  const client = clientOf(scope, cluster.members);
  const { metrics, lines, stop } = await runAgentHere(scope, client, scope.dir("target"));
  await expect.poll(() => lines.join()).toContain("following the cluster");
  let revision = 0;
  for (let at = 0; at < 100; at++) revision = await put(client, "k");
  await expect.poll(() => metrics.revision).toBe(revision);
  expect(exhausted().some(([, paths]) => paths.some(isWatch))).toBe(true);
  expect(lines.filter((line) => /saved a snapshot|following|cannot/.test(line))).toHaveLength(2);
  await stop();
  await client.close();
  await expect.poll(() => [...connections.keys()].filter(({ state }) => state !== "closed").length).toBe(0);
});

test.each([
  ["a member", async () => cluster.endpoints],
  ["a proxy", startProxy],
])("writes, a watch and a lease at %s go on after the last stream ID of a connection", async (name, endpointsOf) => {
  const etcd = clientOfTest({ endpoints: await endpointsOf() });
  const keys = etcd.keyspace(`${name}/`);
  const watch = keys.watch();
  const session = await etcd.session({ ttlSeconds: 60 });
  const values = Array.from({ length: 200 }, (_, at) => `${at}`);
  for (const value of values.slice(0, 100)) await keys.put("k", value);
  // These wait for several connections in a row.
  await Promise.all(values.slice(100).map((value) => keys.put("k", value)));
  expect(new Set((await take(watch, 200)).map(({ changes }) => changes[0].value))).toEqual(new Set(values));
  expect(await etcd.client.leaseKeepAliveOnce(session.leaseId)).toMatchObject({ ttl: 60 });
  expect(session.signal.aborted).toBe(false);
  expect(exhausted().length).toBeGreaterThanOrEqual(10);
  const isLasting = (path: string): boolean => isWatch(path) || path.endsWith("/LeaseKeepAlive");
  await expect
    .poll(() => exhausted().filter(([{ state }, paths]) => state !== "closed" && !paths.some(isLasting)).length)
    .toBe(0);
});
