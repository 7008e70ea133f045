/**
 * Executes the commands of docs/proxies.md: two proxies behind one address, while the members behind them
 * are replaced and killed. A local TCP forwarder takes the place of the virtual IP.
 */
import { readFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { Client, prefixEnd, Session } from "@quorate/client";
import { afterAll, expect, test } from "vitest";
import { KeyCluster } from "../../e2e/support/key-cluster.ts";
import {
  freePorts,
  ownBinary,
  pause,
  type Program,
  repositoryRoot,
  runProgram,
  Scope,
  ServerCluster,
  waitFor,
} from "../../support/index.ts";
import { haveCtl, quickMemberChanges, replaceMember } from "../etcd/support.ts";

const scope = new Scope();
afterAll(() => scope.close());

const document = readFileSync(join(repositoryRoot, "docs/proxies.md"), "utf8");
const blocks = [...document.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = ""]) => block);

/** Forwards connections to the first of these ports that accepts them. */
async function startVirtualIp(port: number, targets: readonly number[]): Promise<void> {
  const open = new Set<Socket>();
  const server = createServer((client) => {
    const dial = ([target, ...rest]: readonly number[]): void => {
      if (target === undefined) return void client.destroy();
      const upstream = connect(target, "127.0.0.1");
      const onRefused = (): void => dial(rest);
      upstream.once("error", onRefused);
      upstream.once("connect", () => {
        upstream.off("error", onRefused);
        for (const [from, to] of [
          [client, upstream],
          [upstream, client],
        ] as const) {
          from.pipe(to);
          from.on("error", () => to.destroy());
          from.on("close", () => to.destroy());
        }
      });
    };
    open.add(client);
    client.once("close", () => open.delete(client));
    dial(targets);
  });
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  scope.defer(() => {
    server.close();
    for (const socket of open) socket.destroy();
  });
}

/** Writes keys, watches them and holds a lease, all through one address. */
class Load {
  readonly failures: string[] = [];
  readonly written: number[] = [];
  readonly seen: number[] = [];
  readonly client: Client;
  #isOver = false;
  #writing: Promise<unknown> = Promise.resolve();
  #watching: Promise<unknown> = Promise.resolve();

  constructor(address: string) {
    this.client = new Client({ endpoints: [address] });
  }

  start(): void {
    this.#writing = Promise.all([1, 2, 3, 4].map((worker) => this.#write(worker)));
    this.#watching = this.#watch().catch((error: unknown) => error);
  }

  async #write(worker: number): Promise<void> {
    for (let i = 0; !this.#isOver; i++) {
      try {
        const { header } = await this.client.put({ key: Buffer.from(`k/${worker}/${i}`) });
        this.written.push(header?.revision ?? 0);
      } catch (error) {
        this.failures.push(String(error));
      }
      // Without a pause, the writers would take the CPU from a member that catches up.
      await pause(20);
    }
  }

  async #watch(): Promise<void> {
    const key = Buffer.from("k/");
    for await (const { events } of this.client.watch({ key, rangeEnd: prefixEnd(key), startRevision: 1 })) {
      for (const { kv } of events) this.seen.push(kv.modRevision);
    }
  }

  /** Ends the load, even if the test has failed. */
  async close(): Promise<void> {
    this.#isOver = true;
    await this.client.close();
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#writing;
    const last = Math.max(...this.written);
    await waitFor("the watch to see the last key", () => (this.seen.at(-1) ?? 0) >= last);
    await this.client.close();
    expect(await this.#watching).toBeUndefined();
  }
}

test.skipIf(!haveCtl)("clients of two proxies keep working while members and proxies come and go", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", flags: [quickMemberChanges] });
  const original = [...cluster.members];
  const [virtualIp, first, second] = (await freePorts(3)) as [number, number, number];
  const translate = (text: string): string => {
    let own = text.replaceAll("10.0.0.10:2379", `127.0.0.1:${virtualIp}`);
    own = own.replaceAll("10.0.0.11:2379", `127.0.0.1:${first}`).replaceAll("10.0.0.12:2379", `127.0.0.1:${second}`);
    for (const [i, { clientUrl }] of original.entries()) {
      own = own.replaceAll(`10.0.0.${i + 1}:2379`, new URL(clientUrl).host);
    }
    return own;
  };
  const [, start = "", startSecond = "", check = ""] = blocks.map((block) =>
    block.replaceAll(/--[\w-]+[= ](proxy-tls|app-credentials)\S*/g, "").replaceAll("https:", "http:"),
  );
  const proxies: Program[] = [];
  for (const block of [start, startSecond]) {
    const [command, ...args] = translate(block).replaceAll("\\\n", " ").trim().split(/\s+/);
    expect(command).toBe("quorate");
    const proxy = scope.spawn({ name: "proxy", command: ownBinary("quorate"), args });
    await proxy.waitForOutput(/started gRPC proxy/);
    proxies.push(proxy);
  }
  await startVirtualIp(virtualIp, [first, second]);
  const script = translate(check).replaceAll("quoratectl", ownBinary("quoratectl"));
  expect(await runProgram("sh", ["-ec", script])).toMatchObject({ code: 0, stdout: expect.stringMatching(/OK\n$/) });

  const load = new Load(`127.0.0.1:${virtualIp}`);
  scope.defer(() => load.close());
  const session = await Session.open(load.client, { ttlSeconds: 5 });
  load.start();

  for (const member of original) await replaceMember(cluster, member);
  expect(load.failures).toEqual([]);

  const leader = await cluster.leader();
  await leader.kill();
  await cluster.leader();
  const afterKill = load.written.length;
  await waitFor("writes after the death of a member", () => load.written.length > afterKill + 20);

  await proxies[0]?.kill();
  const afterProxy = load.written.length;
  await waitFor("writes through the second proxy", () => load.written.length > afterProxy + 20);

  expect(session.signal.aborted).toBe(false);
  await session.close();
  await load.stop();
  expect(load.seen).toEqual([...new Set(load.seen)].sort((a, b) => a - b));
  const seen = new Set(load.seen);
  expect(load.written.filter((revision) => !seen.has(revision))).toEqual([]);
});

test("with a cluster key, the documented proxy refuses strangers, and an open one warns", {
  timeout: 180_000,
}, async () => {
  const cluster = await KeyCluster.found(scope, ["quorate"]);
  const member = new URL(cluster.servers.members[0].clientUrl).host;
  const [guarded, open, health] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const [issue, start, , check] = blocks.map((block) =>
    block.replaceAll(/10\.0\.0\.1\d:2379/g, guarded).replaceAll(/10\.0\.0\.\d:2379/g, member),
  );
  const startProxy = async (line: string): Promise<Program> => {
    const script = `cd "$1"; ${line.replace("quorate", 'exec "$0"')}`;
    const proxy = scope.spawn({
      name: "proxy",
      command: "sh",
      args: ["-c", script, ownBinary("quorate"), cluster.folder],
    });
    await proxy.waitForOutput(/started gRPC proxy/);
    return proxy;
  };
  await cluster.run(issue);
  const proxy = await startProxy(`${start.trim()} --metrics-addr=http://${health}`);
  expect(await cluster.run(`unset ETCDCTL_ENDPOINTS; curl --fail http://${health}/proxy/health; ${check}`)).toMatch(
    /OK\n$/,
  );
  const get = (address: string, flags = "") =>
    cluster.attempt(`ETCDCTL_ENDPOINTS=${address} ETCDCTL_COMMAND_TIMEOUT=3s quoratectl get greeting ${flags}`);
  const strangers = await Promise.all([get(guarded), get(guarded, "--cacert=proxy-tls/ca.pem")]);
  expect(strangers.map(({ stdout }) => stdout)).toEqual(["", ""]);
  expect(proxy.output).not.toContain("anonymous clients");

  const line = `quorate grpc-proxy start --credentials=app-credentials --listen-addr=${open} --endpoints=${member}`;
  expect(await cluster.attempt(line)).toMatchObject({ code: 1, stderr: expect.stringContaining("--insecure") });
  await (await startProxy(`${line} --insecure`)).waitForOutput(/anonymous clients/);
  expect((await get(open)).stdout).toBe("greeting\nhello\n");
});
