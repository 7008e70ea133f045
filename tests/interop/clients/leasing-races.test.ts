/** The leasing protocol of `quorate grpc-proxy` with slow and fast requests in any order. */
import { GrpcServer } from "@quorate/grpc";
import { setTimeout as pause } from "node:timers/promises";
import { decodeKeyValue, newPutRequest, newRangeRequest, newRequestOp, newTxnRequest } from "@quorate/api";
import { emptyBytes, proxyMemoryLimits, SeededRandom } from "@quorate/base";
import { Caller, Client } from "@quorate/client";
import { NodeClock } from "@quorate/platform";
import { Leasing, Namespace, type ProxyContext, ProxyMetrics } from "@quorate/proxy/testing";
import { afterAll, expect, test } from "vitest";
import { scaled, Scope, ServerCluster, testSeed, waitFor } from "../../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const keys = ["a", "b", "c"].map((key) => Buffer.from(key));
const proxiesMax = 3;
const requestsPerWorker = scaled(100, 400);
/** The workers continue until the proxies have answered this number of reads from memory. */
const fromMemoryMin = 100;

/** A client whose watches are late. */
class LateClient extends Client {
  override watch(...args: Parameters<Client["watch"]>): ReturnType<Client["watch"]> {
    const batches = super.watch(...args);
    return (async function* late() {
      for await (const batch of batches) {
        await pause(10);
        yield batch;
      }
    })() as ReturnType<Client["watch"]>;
  }
}

class Proxy {
  readonly leasing: Leasing;
  readonly #client: Client;
  readonly #random: SeededRandom;

  constructor(endpoint: string, seed: number) {
    const caller = new Caller({ endpoints: [endpoint], followMembers: false });
    this.#client = new LateClient(caller);
    this.#random = new SeededRandom(seed);
    const context: ProxyContext = {
      caller,
      client: this.#client,
      namespace: new Namespace(emptyBytes),
      metrics: new ProxyMetrics(),
      logger: { log: () => undefined } as never,
      clock: new NodeClock(),
      memory: proxyMemoryLimits(Number.POSITIVE_INFINITY),
      answers: () => new GrpcServer().answers,
    };
    this.leasing = new Leasing(context, "leasing/", 0);
    this.leasing.start();
    scope.defer(async () => {
      await this.leasing.close();
      await this.#client.close();
    });
  }

  /** Sends a transaction. Requests and responses take up to 50 ms. */
  readonly send: Parameters<Leasing["write"]>[2] = async (txn) => {
    const delay = (): Promise<void> => pause(this.#random.below(4) === 0 ? this.#random.below(50) : 0);
    await delay();
    const response = await this.#client.txn(txn);
    await delay();
    return response;
  };

  /** Returns the last revision of a key. Undefined if it does not exist. */
  async read(key: Uint8Array): Promise<{ revision: number | undefined; isFromMemory: boolean }> {
    const request = { ...newRangeRequest(), key };
    const cached = this.leasing.cached(request, "");
    const answer = cached ?? (await this.leasing.read(request, "", this.send)) ?? (await this.#client.range(request));
    const [pair] = answer.kvs;
    return { revision: pair && decodeKeyValue(pair).modRevision, isFromMemory: cached !== undefined };
  }

  async put(key: Uint8Array): Promise<number> {
    const txn = { ...newTxnRequest(), success: [{ ...newRequestOp(), requestPut: { ...newPutRequest(), key } }] };
    const { header } = await this.leasing.write(txn, [{ key, rangeEnd: emptyBytes }], this.send);
    return header?.revision ?? 0;
  }
}

test("a read from memory never misses a finished write of another proxy", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const proxies = Array.from({ length: proxiesMax }, (_, i) => new Proxy(cluster.endpoints[0] as string, testSeed + i));
  const [first] = proxies as [Proxy];
  for (const key of keys) await first.put(key);
  await waitFor("a read from memory", async () => (await first.read(keys[0] as Buffer)).isFromMemory);

  const newest = keys.map(() => 0);
  const wrong: string[] = [];
  let fromMemory = 0;
  const work = async (proxy: Proxy, seed: number): Promise<void> => {
    const random = new SeededRandom(seed);
    for (let sent = 0; sent < requestsPerWorker || fromMemory <= fromMemoryMin; sent++) {
      const i = random.below(keys.length);
      const key = keys[i] as Buffer;
      const before = newest[i] as number;
      if (random.below(20) === 0) newest[i] = Math.max(newest[i] as number, await proxy.put(key));
      else {
        const { revision = 0, isFromMemory } = await proxy.read(key);
        if (revision < before) wrong.push(`${key.toString()}: revision ${revision} after ${before}`);
        newest[i] = Math.max(newest[i] as number, revision);
        if (isFromMemory) fromMemory += 1;
        await pause(1);
      }
    }
  };
  await Promise.all(proxies.flatMap((proxy, i) => [1, 2, 3, 4].map((n) => work(proxy, testSeed + 10 * i + n))));
  expect(wrong).toEqual([]);
  expect(fromMemory).toBeGreaterThan(fromMemoryMin);
});
