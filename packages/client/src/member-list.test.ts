import {
  ClusterMethods,
  decodePutRequest,
  encodeMemberListResponse,
  encodePutResponse,
  encodeStatusResponse,
  KVMethods,
  MaintenanceMethods,
  newMember,
  newResponseHeader,
  Status,
} from "@quorate/api";
import { type ClusterId, type MemberId, utf8Decode } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { Caller } from "./caller.ts";
import { Client } from "./client.ts";
import { failed, fakeConnect } from "./testing/index.ts";

/** A server of a cluster whose members change during the test. */
interface Server {
  isUp: boolean;
  clusterId: number;
  /** The client addresses that it names in its member list. */
  members: readonly string[];
}

/** Returns a client of the first server. It notes where each key was written, and where credentials were sent. */
function clientOf(
  servers: Record<string, Server>,
  options: { readonly tls?: object; readonly endpoint?: string; readonly endsConnections?: boolean } = {},
) {
  const puts: string[] = [];
  const credentials = new Set<string>();
  const hangUps = new Map<string, () => void>();
  let requests = 0;
  const connect = fakeConnect({
    unary: ({ endpoint, path, message, metadata, hangUp }) => {
      const address = endpoint.replace(/^https?:\/\//, "");
      hangUps.set(address, hangUp);
      requests += 1;
      if (options.endsConnections === true) setImmediate(hangUp);
      const server = servers[address];
      if (metadata.some(([name]) => name === "secret")) credentials.add(address);
      if (server === undefined || !server.isUp) return failed(Status.unavailable, "connection refused", true);
      const memberId = BigInt(server.members.findIndex((url) => url.endsWith(`//${address}`)) + 1);
      const header = { ...newResponseHeader(), clusterId: BigInt(server.clusterId), memberId };
      if (path === MaintenanceMethods.status) return { ok: true, message: encodeStatusResponse({ header }) };
      if (path === ClusterMethods.memberList) {
        const members = server.members.map((url, i) => {
          const isLearner = url.startsWith("learner ");
          const clientUrls = [url.replace(/^learner /, "")];
          return { ...newMember(), id: BigInt(i + 1) as MemberId, clientUrls, isLearner };
        });
        return { ok: true, message: encodeMemberListResponse({ header, members }) };
      }
      expect(path).toBe(KVMethods.put);
      puts.push(`${utf8Decode(decodePutRequest(message).key)} at ${address}`);
      return { ok: true, message: encodePutResponse({ header }) };
    },
  });
  let nowMs = 0;
  const pause = async (ms: number): Promise<void> => {
    nowMs += ms;
    await new Promise((resolve) => setImmediate(resolve));
  };
  const client = new Client({
    endpoints: [options.endpoint ?? "a:1"],
    connect,
    nowMs: () => nowMs,
    pause,
    metadata: [["secret", "x"]],
    ...(options.tls !== undefined && { tls: options.tls }),
  });
  const put = async (key: string): Promise<void> => {
    await client.put({ key: Buffer.from(key) });
    await pause(10_000);
  };
  /** Ends a server and its connections. */
  const stop = (address: string): void => {
    delete servers[address];
    hangUps.get(address)?.();
  };
  return { client, put, puts, credentials, pause, stop, requests: () => requests };
}

const up = (...members: string[]): Server => ({ isUp: true, clusterId: 7, members });

test("a client keeps working after all members were replaced one by one", async () => {
  const servers: Record<string, Server> = { "a:1": up("http://a:1", "http://b:1") };
  const { put, puts } = clientOf(servers);
  await put("1");
  servers["b:1"] = up("http://b:1", "http://c:1");
  delete servers["a:1"];
  await put("2");
  servers["c:1"] = up("http://c:1", "http://d:1");
  delete servers["b:1"];
  await put("3");
  servers["d:1"] = up("http://d:1");
  delete servers["c:1"];
  await put("4");
  expect(puts).toEqual(["1 at a:1", "2 at b:1", "3 at c:1", "4 at d:1"]);
});

test("a client without calls follows members that are replaced within seconds", async () => {
  const servers: Record<string, Server> = { "a:1": up("http://a:1", "http://b:1"), "b:1": up("http://b:1") };
  const { client, put, puts, pause, stop } = clientOf(servers);
  await put("1");
  for (const [old, next, successor] of ["abc", "bcd", "cde"]) {
    servers[`${next}:1`] = up(`http://${next}:1`, `http://${successor}:1`);
    servers[`${successor}:1`] = up(`http://${successor}:1`);
    stop(`${old}:1`);
    await vi.waitFor(() => expect(client.endpoints).toContain(`http://${successor}:1`), 20_000);
    await pause(200);
  }
  stop("d:1");
  await put("2");
  expect(puts).toEqual(["1 at a:1", "2 at e:1"]);
});

test("a client without calls asks a server that ends each connection less and less often", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { client, put, pause, requests } = clientOf({ "a:1": up("http://a:1") }, { endsConnections: true });
  await put("1");
  const before = requests();
  for (let ms = 0; ms < 60_000; ms += 100) {
    vi.advanceTimersByTime(100);
    await pause(100);
  }
  // The search after the first connection has ended, and about one in ten seconds.
  expect(requests() - before).toBeGreaterThan(3);
  expect(requests() - before).toBeLessThan(20);
  await client.close();
  vi.useRealTimers();
});

test("a client uses no learnt address that belongs to another cluster, and sends it no credentials", async () => {
  const servers = {
    "a:1": up("http://a:1", "http://b:1", "http://c:1"),
    "b:1": up("http://b:1"),
    "c:1": up("http://c:1"),
  };
  servers["b:1"].clusterId = 8;
  const { put, puts, credentials } = clientOf(servers);
  await put("1");
  servers["a:1"].isUp = false;
  await put("2");
  expect(puts).toEqual(["1 at a:1", "2 at c:1"]);
  expect([...credentials].sort()).toEqual(["a:1", "c:1"]);
});

test("a client skips a learnt address that was down, until it answers again", async () => {
  const members = ["http://a:1", "http://b:1", "http://c:1"];
  const servers = { "a:1": up(...members), "b:1": up(...members), "c:1": up(...members) };
  const { client, put, puts } = clientOf(servers);
  await put("1");
  await client.findMembers();
  for (const [key, only] of [
    ["2", "c:1"],
    ["3", "a:1"],
    ["4", "b:1"],
    ["5", "c:1"],
  ] as const) {
    for (const [address, server] of Object.entries(servers)) server.isUp = address === only;
    await put(key);
  }
  expect(puts).toEqual(["1 at a:1", "2 at c:1", "3 at a:1", "4 at b:1", "5 at c:1"]);
});

test("a client does not use learners", async () => {
  const servers = { "a:1": up("learner http://b:1", "http://c:1"), "b:1": up("http://b:1"), "c:1": up("http://c:1") };
  const { put, puts } = clientOf(servers);
  await put("1");
  servers["a:1"].isUp = false;
  await put("2");
  expect(puts).toEqual(["1 at a:1", "2 at c:1"]);
});

test.each([
  ["has become the only voter", "b"],
  ["knows the only voter", "c"],
])("a client without calls finds its cluster through a learner that %s", async (_, voter) => {
  const servers: Record<string, Server> = {
    "a:1": up("http://a:1", "learner http://gone:1", "learner http://other:1", "learner http://b:1"),
    "other:1": { ...up("http://other:1"), clusterId: 8 },
    "b:1": up(`http://${voter}:1`),
    "c:1": up("http://c:1"),
  };
  const { put, puts, stop, credentials } = clientOf(servers);
  await put("1");
  stop("a:1");
  await put("2");
  expect([puts, credentials.has("other:1")]).toEqual([["1 at a:1", `2 at ${voter}:1`], false]);
});

test("a client with TLS uses no learnt address without TLS", async () => {
  const servers = { "a:1": up("http://b:1", "https://c:1"), "b:1": up("http://b:1"), "c:1": up("https://c:1") };
  const { put, puts } = clientOf(servers, { tls: {}, endpoint: "https://a:1" });
  await put("1");
  servers["a:1"].isUp = false;
  await put("2");
  expect(puts).toEqual(["1 at a:1", "2 at c:1"]);
});

test("a call for a single member never goes to another member", async () => {
  const servers = { "a:1": up("http://a:1", "http://b:1"), "b:1": up("http://b:1") };
  const { client, put } = clientOf(servers);
  await put("1");
  servers["a:1"].isUp = false;
  await put("2");
  await expect(client.status()).rejects.toMatchObject({ endpoint: "a:1" });
});

test("a call that ends after the client was closed leaves no timer behind", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const { client } = clientOf({ "a:1": up("http://a:1") });
  const written = client.put({ key: Buffer.from("1") });
  await client.close();
  await written;
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

test("the deadline of a call that waits for a lock does not move other calls away from a working member", async () => {
  let nowMs = 0;
  const asked: string[] = [];
  const header = { ...newResponseHeader(), clusterId: 7n as ClusterId };
  const connect = fakeConnect({
    unary: ({ endpoint, path }) => {
      if (path === ClusterMethods.memberList) return { ok: true, message: encodeMemberListResponse({ header }) };
      asked.push(endpoint);
      return path === "/lock" ? failed(Status.deadlineExceeded, "late") : { ok: true, message: new Uint8Array(0) };
    },
  });
  const caller = new Caller({ endpoints: ["a:1", "b:1"], connect, nowMs: () => nowMs });
  const lock = (): Promise<unknown> =>
    caller.call("/lock", new Uint8Array(0), "write", { mayWait: true }).catch(String);
  const put = (): Promise<unknown> => caller.call("/put", new Uint8Array(0), "write");
  await put();
  await lock();
  await put();
  expect(asked).toEqual(["a:1", "a:1", "a:1"]);
  // Without any answer for some time, the member may have failed.
  nowMs += 10_000;
  await lock();
  await put();
  expect(asked.slice(3)).toEqual(["a:1", "b:1"]);
  await caller.close();
});

test.each([
  ["a:1", "localhost:2", false],
  ["a:1", "0.0.0.0:2", false],
  ["127.0.0.1:1", "localhost:2", true],
])("a client of %s uses the advertised address %s: %s", async (endpoint, local, isUsed) => {
  const server = () => ({ isUp: true, clusterId: 1, members: [`http://${endpoint}`, `http://${local}`] });
  const servers = { [endpoint]: server(), [local]: server() };
  const { put, puts } = clientOf(servers, { endpoint });
  await put("first");
  servers[endpoint].isUp = false;
  await put("second").catch(() => undefined);
  expect(puts.includes(`second at ${local}`)).toBe(isUsed);
});
