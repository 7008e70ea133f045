import {
  ClusterMethods,
  decodeWatchRequest,
  encodeLeaseGrantResponse,
  encodeLeaseKeepAliveResponse,
  encodeMemberListResponse,
  encodeStatusResponse,
  encodeWatchResponse,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
  newMember,
  newResponseHeader,
  Status,
} from "@quorate/api";
import { toClusterId, toLeaseId } from "@quorate/base";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { CallerOptions } from "./calling/options.ts";
import { Client } from "./client.ts";
import { Session } from "./concurrency/session.ts";
import { failed, fakeConnect } from "./testing/index.ts";
import { type Connect, type Outcome, requireLeader } from "./transport.ts";

beforeEach(
  () =>
    void vi.useFakeTimers({
      toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance", "Date"],
    }),
);
afterEach(() => void vi.useRealTimers());

const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
const key = Buffer.from("k");

/** Members that can be frozen. A frozen member keeps its connections, and answers when it continues. */
class Cluster {
  /** `member method` of each call. */
  readonly calls: string[] = [];
  /** `member startRevision` of each watch. */
  readonly watches: string[] = [];
  needsUser = false;
  /** Until this time, the parts of a large message arrive. */
  receivesUntilMs = 0;
  /** This member holds its reads. After `leaderlessAtMs`, it refuses new calls that require a leader. */
  cutOff: { name: string; leaderlessAtMs: number } | undefined;
  readonly #names: readonly string[];
  readonly #frozen = new Map<string, (() => void)[]>();
  readonly #ttl: number;

  constructor(names = "abc", ttl = 5) {
    this.#names = names.split("");
    this.#ttl = ttl;
  }

  freeze(name: string): void {
    this.#frozen.set(name, []);
  }

  thaw(name: string): void {
    const held = this.#frozen.get(name) ?? [];
    this.#frozen.delete(name);
    for (const answer of held) answer();
  }

  client(options: Partial<CallerOptions> = {}): Client {
    return new Client({ endpoints: ["http://a:1"], connect: this.#connect, ...options });
  }

  #answer(path: string, hasUser: boolean): Outcome {
    const header = { ...newResponseHeader(), clusterId: toClusterId(7n) };
    const members = this.#names.map((name) => ({ ...newMember(), clientUrls: [`http://${name}:1`] }));
    const lease = { id: toLeaseId(1n), ttl: this.#ttl };
    if (this.needsUser && !hasUser && path !== KVMethods.txn) return failed(3, "etcdserver: user name is empty");
    const messages: Record<string, Uint8Array> = {
      [ClusterMethods.memberList]: encodeMemberListResponse({ header, members }),
      [LeaseMethods.leaseGrant]: encodeLeaseGrantResponse(lease),
      [LeaseMethods.leaseKeepAlive]: encodeLeaseKeepAliveResponse(lease),
    };
    return { ok: true, message: messages[path] ?? encodeStatusResponse({ header }) };
  }

  readonly #connect: Connect = (endpoint, tls, limits, onLost) => {
    const { host } = endpoint;
    const streams = fakeConnect({
      stream: (stream) =>
        stream.onMessage((message) => {
          this.watches.push(`${host} ${decodeWatchRequest(message).createRequest?.startRevision}`);
          stream.write(encodeWatchResponse({ created: true, header: { ...newResponseHeader(), revision: 10 } }));
        }),
    })(endpoint, tls, limits, onLost);
    const bytesRead = (): number => Math.min(performance.now(), this.receivesUntilMs);
    return {
      get bytesRead() {
        return bytesRead();
      },
      stream: (path, metadata, listener) => streams.stream(path, metadata, listener),
      close: async () => undefined,
      unary: (path, _message, { metadata, timeoutMs }, done) => {
        this.calls.push(`${host} ${path.split("/")[2]}`);
        let isDone = false;
        const finish = (outcome: Outcome): void => {
          if (!isDone) done(outcome);
          isDone = true;
        };
        setTimeout(() => finish(failed(Status.deadlineExceeded, "deadline")), timeoutMs);
        const answer = (): void => finish(this.#answer(path, metadata.length > 0));
        if (host === this.cutOff?.name) {
          const isRefused = performance.now() >= this.cutOff.leaderlessAtMs && metadata.includes(requireLeader);
          if (isRefused) return void setTimeout(() => finish(failed(Status.unavailable, "etcdserver: no leader")), 5);
          if (path === KVMethods.range) return;
        }
        const held = this.#frozen.get(host);
        if (held === undefined) setTimeout(answer, 5);
        else held.push(answer);
      },
    };
  };
}

/** Returns a client that has learnt the members. */
async function started(cluster: Cluster, options?: Partial<CallerOptions>): Promise<Client> {
  const client = cluster.client(options);
  await Promise.all([client.range({ key }), pass(50)]);
  return client;
}

test.each([2, 3, 5, 60])("a session of %i s with one endpoint survives when that member freezes", async (ttl) => {
  for (const afterMs of [50, 333, 600]) {
    const cluster = new Cluster("abc", ttl);
    const [session] = await Promise.all([Session.open(cluster.client()), pass(afterMs)]);
    cluster.freeze("a");
    await pass(3000 * ttl);
    expect([session.signal.aborted, session.isAlive]).toEqual([false, true]);
    await session.client.close();
  }
});

test("a client finds other members after a freeze if they tell their status only to users", async () => {
  const cluster = new Cluster();
  cluster.needsUser = true;
  const client = await started(cluster, { metadata: [["token", "t"]] });
  cluster.freeze("a");
  await Promise.all([client.range({ key }), pass(1500)]);
  expect(cluster.calls).toContain("b Range");
});

test("a running read moves away from a frozen member, but a write and a call for that member wait for it", async () => {
  const cluster = new Cluster();
  const client = await started(cluster);
  cluster.freeze("a");
  const done: string[] = [];
  const calls = { put: client.put({ key }), hashKv: client.hashKv(), range: client.range({ key }) };
  const all = Object.entries(calls).map(([name, call]) => call.then(() => done.push(name)));
  await pass(1100);
  expect(done).toEqual(["range"]);
  cluster.thaw("a");
  await Promise.all(all);
  expect(cluster.calls.filter((call) => /Put|HashKV/.test(call))).toEqual(["a Put", "a HashKV"]);
});

test("a running read that requires a leader moves away when its member has lost the leader", async () => {
  const cluster = new Cluster();
  const client = await started(cluster, { endpoints: ["http://a:1", "http://b:1"], metadata: [requireLeader] });
  cluster.cutOff = { name: "a", leaderlessAtMs: performance.now() + 1500 };
  const done = vi.fn();
  const read = client.range({ key }).then(done);
  await pass(1400);
  expect(done).not.toHaveBeenCalled();
  await pass(800);
  expect(done).toHaveBeenCalled();
  await read;
});

test("a watch stays at a member that answers no probe while the parts of a large message arrive", async () => {
  const cluster = new Cluster();
  cluster.client().watch({ key });
  await pass(1000);
  cluster.freeze("a");
  cluster.receivesUntilMs = performance.now() + 8000;
  await pass(8000);
  expect(cluster.watches).toEqual(["a 0"]);
  await pass(3000);
  expect(cluster.watches).toEqual(["a 0", "b 11"]);
});

test("a watch leaves a frozen member within five seconds, and again when the next one freezes", async () => {
  const cluster = new Cluster();
  cluster.client().watch({ key });
  await pass(1000);
  cluster.freeze("a");
  await pass(5000);
  expect(cluster.watches).toEqual(["a 0", "b 11"]);
  cluster.freeze("b");
  await pass(5000);
  expect(cluster.watches).toEqual(["a 0", "b 11", "c 11"]);
  cluster.thaw("a");
  cluster.freeze("c");
  await pass(5000);
  expect(cluster.watches.at(-1)).toBe("a 11");
});

test("a watch stays at a member that pauses for a second and a half", async () => {
  const cluster = new Cluster();
  const client = await started(cluster);
  client.watch({ key });
  await pass(1000);
  cluster.freeze("a");
  await Promise.all([client.range({ key }), pass(1500)]);
  cluster.thaw("a");
  await pass(20_000);
  expect(cluster.watches).toEqual(["a 0"]);
});

test("nothing moves while no other member answers", async () => {
  const cluster = new Cluster();
  const client = await started(cluster, { endpoints: ["http://a:1", "http://b:1"], timeoutMs: 60_000 });
  client.watch({ key });
  await pass(1000);
  for (const name of "abc") cluster.freeze(name);
  const read = client.range({ key });
  await pass(30_000);
  cluster.thaw("a");
  await read;
  expect(cluster.watches).toEqual(["a 0"]);
  expect(cluster.calls.filter((call) => call.endsWith("Range"))).toEqual(["a Range", "a Range"]);
});

test("a client probes a member only while it waits for it, and only if the cluster has another one", async () => {
  const probes = async (names: string, use: (client: Client) => unknown): Promise<number> => {
    const cluster = new Cluster(names);
    use(await started(cluster));
    await pass(20_000);
    return cluster.calls.filter((call) => call === `a ${MaintenanceMethods.status.split("/")[2]}`).length;
  };
  expect(await probes("abc", () => undefined)).toBe(0);
  expect(await probes("a", (client) => client.watch({ key }))).toBe(0);
  expect(await probes("abc", (client) => client.watch({ key }))).toBeLessThanOrEqual(10);
});
