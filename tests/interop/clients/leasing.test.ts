/** `quorate grpc-proxy --experimental-leasing-prefix`, next to the proxy of etcd with the same prefix. */
import { decodeKeyValue, newPutRequest, newRequestOp } from "@quorate/api";
import { SeededRandom } from "@quorate/base";
import { Client, type RequestOptions } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import {
  type Front,
  pause,
  realBinary,
  scaled,
  Scope,
  ServerCluster,
  startFront,
  testSeed,
  waitFor,
} from "../../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

const etcd = "etcd-3.7";
const flags = ["--experimental-leasing-prefix", "leasing/"];

interface Setup {
  readonly cluster: ServerCluster;
  readonly proxies: readonly Front[];
  readonly clients: readonly Client[];
}

/** @param others programs whose proxies also start. */
async function setup(program: string, others: readonly (string | undefined)[]): Promise<Setup> {
  const cluster = await ServerCluster.start(scope, { program, members: 1 });
  const { endpoints } = cluster;
  const all = [undefined, ...others].map((of) => ({ program: "grpc-proxy", endpoints, flags, of }) as const);
  const proxies = await Promise.all(
    all.map(({ of, ...rest }) => startFront(scope, of === undefined ? rest : { ...rest, of })),
  );
  const clients = proxies.map(({ address }) => new Client({ endpoints: [address], followMembers: false }));
  for (const client of clients) scope.defer(() => client.close());
  return { cluster, proxies, clients };
}

const key = Buffer.from("k");
async function read(client: Client | undefined, options?: RequestOptions): Promise<string | undefined> {
  const pair = (await client?.range({ key }, options))?.kvs[0];
  return pair && Buffer.from(decodeKeyValue(pair).value).toString();
}

/** Reads until the proxy answers without the cluster. */
async function readFromMemory({ cluster, clients: [client] }: Setup): Promise<string | undefined> {
  const member = cluster.members[0];
  let value: string | undefined;
  await waitFor("an answer from memory", async () => {
    await read(client);
    member?.process.signal("SIGSTOP");
    value = await read(client, { timeoutMs: 200 }).catch(() => undefined);
    member?.process.signal("SIGCONT");
    return value !== undefined;
  });
  return value;
}

const programs = ["quorate", etcd].filter((program) => program === "quorate" || realBinary(program) !== undefined);

test.each(programs)(
  "reads through a proxy with leasing never miss an earlier write in front of %s",
  async (program) => {
    const others = realBinary(etcd) === undefined ? [] : [etcd];
    const { clients } = await setup(program, [undefined, ...others]);
    /** The newest revision that a finished request has seen, for each key. */
    const newest = [0, 0, 0, 0];
    const deletions: { k: string; revision: number }[] = [];
    const missing: { k: string; before: number; by: number }[] = [];
    const wrong: string[] = [];
    const readsMin = scaled(500, 3000);
    let reads = 0;

    /** Changes a key, and returns the revision at which the cluster has done so. */
    const change = async (client: Client, k: Buffer, random: SeededRandom): Promise<number> => {
      const kind = random.below(4);
      const txn = { success: [{ ...newRequestOp(), requestPut: { ...newPutRequest(), key: k } }] };
      if (kind === 0) return (await client.txn(txn)).header?.revision ?? 0;
      if (kind > 1) return (await client.put({ key: k })).header?.revision ?? 0;
      const rangeEnd = random.below(2) === 0 ? Buffer.from(`${k.toString()}0`) : Buffer.alloc(0);
      const revision = (await client.deleteRange({ key: k, rangeEnd })).header?.revision ?? 0;
      deletions.push({ k: k.toString(), revision });
      return revision;
    };
    const work = async (number: number): Promise<void> => {
      const random = new SeededRandom(testSeed + number);
      const by = number % clients.length;
      const client = clients[by] as Client;
      // The proxy of etcd sometimes returns an older value. So its clients only write.
      const onlyWrites = by >= clients.length - others.length;
      while (reads <= readsMin) {
        const which = random.below(newest.length);
        const k = Buffer.from(`key${which}`);
        const before = newest[which] as number;
        if (onlyWrites || random.below(10) === 0) {
          const revision = await change(client, k, random);
          newest[which] = Math.max(newest[which] as number, revision);
          if (onlyWrites) await pause(20);
          continue;
        }
        const pair = (await client.range({ key: k })).kvs[0];
        reads += 1;
        if (pair === undefined) {
          // A deletion whose response is still on its way is known a little later.
          await pause(20);
          missing.push({ k: k.toString(), before, by });
          continue;
        }
        const { modRevision } = decodeKeyValue(pair);
        if (modRevision < before) wrong.push(`${by} ${k.toString()}: revision ${modRevision} after ${before}`);
        newest[which] = Math.max(newest[which] as number, modRevision);
      }
    };
    await Promise.all(Array.from({ length: 9 }, (_, number) => work(number)));
    for (const { k, before, by } of missing) {
      if (before > 0 && !deletions.some((one) => one.k === k && one.revision >= before))
        wrong.push(`${by} ${k} is missing`);
    }
    expect(wrong).toEqual([]);
    expect(reads).toBeGreaterThan(readsMin);
  },
);

test("a proxy with leasing answers repeated reads from memory, and sees its own writes", async () => {
  const setUp = await setup("quorate", []);
  const { clients } = setUp;
  await clients[0]?.put({ key, value: Buffer.from("one") });
  expect(await readFromMemory(setUp)).toBe("one");
  await clients[0]?.put({ key, value: Buffer.from("two") });
  expect(await readFromMemory(setUp)).toBe("two");
});

test("a proxy with leasing and a namespace refuses a read without a key, and continues to run", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const all = [...flags, "--namespace", "n/"];
  const { address } = await startFront(scope, { program: "grpc-proxy", endpoints: cluster.endpoints, flags: all });
  const client = new Client({ endpoints: [address], followMembers: false });
  scope.defer(() => client.close());
  await expect(client.range({})).rejects.toMatchObject({ code: "emptyKey" });
  await client.put({ key, value: Buffer.from("one") });
  expect(await read(client)).toBe("one");
});

test("a proxy with leasing that gets SIGTERM gives up its keys at once", async () => {
  const setUp = await setup("quorate", [undefined]);
  const { clients, proxies } = setUp;
  await clients[0]?.put({ key, value: Buffer.from("one") });
  expect(await readFromMemory(setUp)).toBe("one");
  const direct = new Client({ endpoints: setUp.cluster.endpoints });
  scope.defer(() => direct.close());
  const owned = { key: Buffer.from("leasing/"), rangeEnd: Buffer.from("leasing0") };
  expect((await direct.range(owned)).count).toBe(1);
  proxies[0]?.process.signal("SIGTERM");
  expect(await proxies[0]?.process.waitForExit()).toMatchObject({ signal: "SIGTERM" });
  expect((await direct.range(owned)).count).toBe(0);
  await clients[1]?.put({ key, value: Buffer.from("two") });
});

test("a proxy with leasing that was suspended does not return the value from before", async () => {
  const setUp = await setup("quorate", [undefined]);
  const { clients, proxies } = setUp;
  await clients[0]?.put({ key, value: Buffer.from("one") });
  expect(await readFromMemory(setUp)).toBe("one");
  proxies[0]?.process.signal("SIGSTOP");
  // This waits until the lease of the suspended proxy has ended.
  await clients[1]?.put({ key, value: Buffer.from("two") }, { timeoutMs: 60_000 });
  proxies[0]?.process.signal("SIGCONT");
  expect(await read(clients[0])).toBe("two");
});
