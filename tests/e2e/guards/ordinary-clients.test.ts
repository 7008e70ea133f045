/** The heaviest ordinary clients meet no guard of a member or a proxy with 512 MiB. `QUORATE_PROGRAM` runs etcd instead. */
import { Agent, type IncomingMessage, request } from "node:http";
import {
  AuthMethods,
  encodeAuthenticateRequest,
  encodeRangeRequest,
  encodeTxnRequest,
  KVMethods,
  newCompare,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
} from "@quorate/api";
import { afterEach, describe, expect, test } from "vitest";
import { pause, Scope, ServerCluster, startFront } from "../../support/index.ts";
import { clientAs } from "../support/users.ts";
import { largeKeys, outcomeOf, outcomes, PlainClient, times } from "./plain-client.ts";

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
const slow = { timeout: 180_000 };
const patiently = { timeout: 90_000, interval: 200 };
let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

async function start(via: string, { members = 1, flags = [], proxyFlags = [], memory = "512MiB" } = {}) {
  const own = program === "quorate" ? [`--memory-limit=${memory}`] : [];
  // On a busy machine, the default would cause elections.
  const timers = members > 1 ? ["--election-timeout=3000"] : [];
  const cluster = await ServerCluster.start(scope, { program, members, flags: [...own, ...timers, ...flags] });
  const leader = await cluster.leader();
  const member = cluster.members.find((one) => one !== leader) ?? leader;
  const front = {
    program: "grpc-proxy",
    endpoints: [member.clientUrl],
    flags: [`--memory-limit=${memory}`, ...proxyFlags],
  };
  const url = via === "a member" ? member.clientUrl : `http://${(await startFront(scope, front)).address}`;
  return { cluster, member, url, connect: () => new PlainClient(scope, url) };
}

const sum = (watches, name: string): number => watches.reduce((total, { counts }) => total + counts[name], 0);

describe.each(["a member", "a proxy"])("at %s", slow, (via) => {
  test("a client whose reads time out 300 times a second without a quorum keeps its watch and its serializable reads", async () => {
    const { cluster, member, connect } = await start(via, { members: 3 });
    const client = connect();
    const watch = client.watch(["key"]);
    await expect.poll(() => watch.counts.created).toBe(1);
    const others = cluster.members.filter((one) => one !== member);
    for (const other of others) other.process.signal("SIGSTOP");
    const reads = [];
    const serializable = [];
    for (let i = 0; i < 70; i++) {
      reads.push(...times(30, () => client.range({ key: Buffer.from("key") }, 100)));
      serializable.push(client.range({ key: Buffer.from(`key ${i}`), serializable: true }));
      await pause(100);
    }
    for (const other of others) other.process.signal("SIGCONT");
    // etcd resets a late call with CANCEL. Quorate fails the reads that wait when an election becomes overdue.
    for (const outcome of await outcomes(reads)) expect(outcome).toMatch(/deadline exceeded|^reset with 8$|no leader/);
    expect(await outcomes(serializable)).toEqual(["ok"]);
    await expect.poll(() => client.put("key"), patiently).toBe("ok");
    await expect.poll(() => watch.counts.events, patiently).toBeGreaterThan(0);
  });

  test("three watchers pause while another client pauses in a list of 60 MB, and all get their responses", async () => {
    const { connect } = await start(via);
    const writer = connect();
    await writer.fill(60);
    const watches = times(3, () => connect().watch(["key"]));
    await expect.poll(() => sum(watches, "created")).toBe(3);
    for (const { stream } of watches) stream.pause();
    const list = connect().ask(KVMethods.range, encodeRangeRequest(largeKeys));
    const listed = outcomeOf(list);
    for (let i = 0; i < 10; i++) {
      expect(await writer.put("key", Buffer.alloc(500_000))).toBe("ok");
      await pause(700);
    }
    expect(await writer.range(largeKeys)).toBe("ok");
    await pause(2000);
    for (const stream of [list, ...watches.map((watch) => watch.stream)]) stream.resume();
    expect(await listed).toBe("ok");
    await expect.poll(() => sum(watches, "events"), patiently).toBe(30);
  });

  test.each([
    [5000, "512MiB"],
    [21_000, "4GiB"],
  ])("a client with a stream for each of %i watches can still put, with %s", async (count, memory) => {
    const client = (await start(via, { memory })).connect();
    const watches = [];
    // Node's client takes more than 10,000 unsent requests for a flood.
    while (watches.length < count) {
      watches.push(...times(1000, (i) => client.watch([`key ${watches.length + i}`])));
      await expect.poll(() => sum(watches, "created"), patiently).toBe(watches.length);
    }
    expect(await client.put(`key ${count - 1}`)).toBe("ok");
    await expect.poll(() => sum(watches, "events"), patiently).toBe(1);
  });

  test("20 clients watch 5,000 keys each", async () => {
    const { connect } = await start(via);
    // A proxy needs 4 KB for each different key, so 100,000 of them do not fit into 512 MiB.
    const keyOf = (client: number, i: number) => `/services/${via === "a proxy" ? 0 : client}/instances/${i}`;
    const watches = times(20, (client) => connect().watch(times(5000, (i) => keyOf(client, i))));
    await expect.poll(() => sum(watches, "created") + sum(watches, "refused"), patiently).toBe(100_000);
    expect(sum(watches, "refused")).toBe(0);
  });

  test.each([1, 200])("200 puts of 500 kB at once succeed on %i connections", async (connections) => {
    const { connect } = await start(via, { members: 3 });
    const clients = times(connections, connect);
    const puts = times(200, (i) => clients[i % connections].put(`key ${i}`, Buffer.alloc(500_000)));
    expect(await outcomes(puts)).toEqual(["ok"]);
  });

  test("800 different users log in at once", async () => {
    const { member, connect } = await start(via, { flags: ["--bcrypt-cost=6"] });
    const { auth } = clientAs(scope, [member.clientUrl]);
    const names = ["root", ...times(799, (i) => `user ${i}`)];
    for (let i = 0; i < 800; i += 100)
      await Promise.all(names.slice(i, i + 100).map((name) => auth.userAdd(name, name)));
    await auth.roleAdd("root");
    await auth.userGrantRole("root", "root");
    await auth.enable();
    const client = connect();
    const logIn = (name: string) =>
      client.call(AuthMethods.authenticate, encodeAuthenticateRequest({ name, password: name }));
    expect(await outcomes(names.map(logIn))).toEqual(["ok"]);
  });

  test("--max-txn-ops limits each list of a transaction, and not their sum", async () => {
    const client = (await start(via, { members: 3, flags: ["--max-txn-ops=10000"] })).connect();
    const keys = times(7000, (i) => Buffer.from(`key ${i}`));
    const txn = encodeTxnRequest({
      compare: keys.map((key) => ({ ...newCompare(), key, version: 0 })),
      success: keys.map((key) => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key } })),
      failure: keys.map((key) => ({ ...newRequestOp(), requestRange: { ...newRangeRequest(), key } })),
    });
    expect([await client.call(KVMethods.txn, txn), await client.call(KVMethods.txn, txn)]).toEqual(["ok", "ok"]);
  });

  test("with a high --max-request-bytes, small writes succeed while another client puts 38 MB", async () => {
    const bytes = 50 * 2 ** 20;
    const options = { members: 3, flags: [`--max-request-bytes=${bytes}`], proxyFlags: [`--max-send-bytes=${bytes}`] };
    const [large, small] = times(2, (await start(via, options)).connect);
    const puts = [];
    const writer = setInterval(() => puts.push(small.put("small", Buffer.alloc(2000))), 10);
    scope.defer(() => clearInterval(writer));
    for (let i = 0; i < 3; i++) expect(await large.put("large", Buffer.alloc(38e6))).toBe("ok");
    expect(await outcomes(puts)).toEqual(["ok"]);
  });
});

describe("at the JSON gateway", slow, () => {
  const post = (url: string, body: object, agent?: Agent): Promise<IncomingMessage> =>
    new Promise((resolve, reject) =>
      request(url, { method: "POST", agent }, resolve).on("error", reject).end(JSON.stringify(body)),
    );

  test("three clients list 20 MB each, and read slowly or pause", async () => {
    const { url, connect } = await start("a member");
    await connect().fill(20);
    const list = async (): Promise<number> => {
      const response = await post(`${url}/v3/kv/range`, { key: btoa("large/"), range_end: btoa("large0") });
      const chunks = [];
      const slowUntil = Date.now() + 12_000;
      for await (const chunk of response) {
        chunks.push(chunk);
        // 8 Mbit/s
        if (Date.now() < slowUntil) await pause(chunk.length / 1000);
      }
      return JSON.parse(Buffer.concat(chunks).toString()).kvs.length;
    };
    expect(await Promise.all(times(3, list))).toEqual([40, 40, 40]);
  });

  test("5,000 watches over HTTP/1.1 get a large event, and /health still answers", async () => {
    const { url, connect } = await start("a member");
    const agent = new Agent();
    scope.defer(() => agent.destroy());
    let lines = 0;
    const watch = async (): Promise<void> => {
      const response = await post(`${url}/v3/watch`, { create_request: { key: btoa("key") } }, agent);
      response.on("error", () => undefined).on("data", (chunk: Buffer) => (lines += Number(chunk.at(-1) === 0x0a)));
    };
    for (let i = 0; i < 10; i++) await Promise.all(times(500, watch));
    await expect.poll(() => lines, patiently).toBe(5000);
    expect((await fetch(`${url}/health`)).status).toBe(200);
    expect(await connect().put("key", Buffer.alloc(40_000))).toBe("ok");
    await expect.poll(() => lines, patiently).toBe(10_000);
  });

  test("--max-txn-ops also raises the limits for the size and the items of a request", async () => {
    const { url } = await start("a member", { flags: ["--max-txn-ops=30000"] });
    const keys = times(30_000, (i) => btoa(String(i)));
    const compare = keys.map((key) => ({ key, target: "VERSION", result: "EQUAL", version: 0 }));
    const success = keys.map((key) => ({ request_put: { key, value: key } }));
    expect((await post(`${url}/v3/kv/txn`, { compare, success })).resume().statusCode).toBe(200);
  });
});
