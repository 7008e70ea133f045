/** `quorate grpc-proxy` under clients that watch: in front of Quorate, and of etcd with authentication. */
import { decodeWatchResponse, encodeWatchRequest, newWatchCreateRequest, WatchMethods } from "@quorate/api";
import { Caller, Client, type Fields, requireLeader } from "@quorate/client";
import { Certificates } from "@quorate/platform/testing";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  freePorts,
  type Front,
  realBinary,
  Scope,
  ServerCluster,
  serverCommand,
  startFront,
  waitFor,
} from "../../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

const startProxy = (endpoints: readonly string[], flags: readonly string[] = []): Promise<Front> =>
  startFront(scope, { program: "grpc-proxy", endpoints, flags });

/** One watch stream, which is not opened again after its end. */
class Stream {
  created = 0;
  events = 0;
  progress = 0;
  end = "";
  readonly #stream: ReturnType<Caller["stream"]>;

  constructor(address: string, metadata: Fields = []) {
    const caller = new Caller({ endpoints: [address], followMembers: false });
    scope.defer(() => {
      this.#stream.cancel();
      return caller.close();
    });
    const message = (bytes: Uint8Array): void => {
      const response = decodeWatchResponse(bytes);
      if (response.created) this.created += 1;
      else if (response.events.length > 0) this.events += response.events.length;
      else this.progress += 1;
    };
    const ended = (error: Error): void => {
      this.end = error.message;
    };
    this.#stream = caller.stream(WatchMethods.watch, { message, ended }, metadata);
  }

  watch(key: string, startRevision = 0): void {
    const createRequest = { ...newWatchCreateRequest(), key: Buffer.from(key), startRevision };
    this.#stream.write(encodeWatchRequest({ createRequest }));
  }

  requestProgress(): void {
    this.#stream.write(encodeWatchRequest({ progressRequest: {} }));
  }

  cancel(): void {
    this.#stream.cancel();
  }
}

async function watchersOf(url: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(/^etcd_debugging_mvcc_watcher_total (\d+)$/m.exec(text)?.[1]);
}

describe("watches through grpc-proxy", () => {
  test("watches that were created before the cluster started get their events", async () => {
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
    const { address } = await startProxy(cluster.endpoints);
    const stream = new Stream(address);
    stream.watch("k");
    // Longer than the timeout of one attempt to read the revision.
    await new Promise((resolve) => setTimeout(resolve, 4500));
    expect(stream).toMatchObject({ created: 0, end: "" });
    cluster.startAll();
    await cluster.ready();
    await waitFor("the watch", () => stream.created === 1);
    const client = new Client({ endpoints: [address] });
    scope.defer(() => client.close());
    await client.put({ key: Buffer.from("k") });
    await waitFor("the event", () => stream.events === 1);
    expect(stream.end).toBe("");
  });

  test.for(["quorate", "etcd-3.6"])(
    "a new watch of one client does not stall the progress requests of another at %s",
    async (program, { skip }) => {
      if (serverCommand(program) === undefined) skip();
      const cluster = await ServerCluster.start(scope, { program, members: 1 });
      const { address } = await startProxy(cluster.endpoints);
      const client = new Client({ endpoints: cluster.endpoints });
      scope.defer(() => client.close());
      const asking = new Stream(address);
      const other = new Stream(address);
      asking.watch("quiet");
      await waitFor("the watch", () => asking.created === 1);
      for (let round = 1; round <= 3; round++) {
        await client.put({ key: Buffer.from(`k${round - 1}`) });
        other.watch(`k${round}`);
        await waitFor("the new watch", () => other.created === round);
        asking.requestProgress();
        await waitFor("progress without another write", () => asking.progress === round);
      }
      await client.put({ key: Buffer.from("k3") });
      await waitFor("one event of each new watch", () => other.events === 3);
    },
  );

  test("many watchers cost one, get progress, and lose nothing when their member dies", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const [first, ...rest] = cluster.endpoints as [string, string, string];
    const { address } = await startProxy([first]);
    const client = new Client({ endpoints: rest });
    scope.defer(() => client.close());
    const put = async (): Promise<number> => (await client.put({ key: Buffer.from("k") })).header?.revision ?? 0;
    const start = await put();
    for (let i = 0; i < 9; i++) await put();
    const streams = Array.from({ length: 20 }, (_, i) => new Stream(address, i % 2 === 0 ? [requireLeader] : []));
    // Each stream has watches from ten revisions.
    for (const stream of streams) for (let i = 9; i >= 0; i--) stream.watch("k", start + i);
    const expected = (puts: number): Promise<boolean> =>
      waitFor("all events", () => streams.every(({ events }) => events === 55 + 10 * puts));
    await expected(0);
    await waitFor("a single watch at the member", async () => (await watchersOf(first)) === 1);

    // A watch from a future revision of another client must not delay the answer.
    const future = new Stream(address);
    future.watch("k", 1_000_000);
    await put();
    for (const stream of streams) stream.requestProgress();
    await waitFor("progress", () => streams.every(({ progress }) => progress === 1));

    await cluster.members[0]?.kill();
    // A write that is forwarded to a dead leader is lost.
    await cluster.leader();
    await put();
    await expected(2);
    for (const stream of streams) stream.cancel();
    future.cancel();
    await waitFor("the end of all watches", async () => Math.max(...(await Promise.all(rest.map(watchersOf)))) === 0);

    const needsLeader = new Stream(address, [requireLeader]);
    const other = new Stream(address);
    for (const stream of [needsLeader, other]) stream.watch("k");
    await waitFor("the watches", () => needsLeader.created + other.created === 2);
    await cluster.members[1]?.kill();
    await waitFor("the end of the stream", () => needsLeader.end !== "");
    expect([needsLeader.end, other.end]).toEqual(["etcdserver: no leader", ""]);
  });

  test.skipIf(realBinary("etcd-3.7") === undefined || realBinary("etcdctl-3.7") === undefined)(
    "users of an etcd with authentication watch only what they may read",
    async () => {
      const cluster = await ServerCluster.start(scope, { program: "etcd-3.7", members: 1 });
      const direct = { program: "etcdctl-3.7", endpoints: cluster.endpoints };
      const setup = `user add root:pw; user grant-role root root; user add u:pw; role add r;
        role grant-permission r --prefix=true readwrite u/; user grant-role u r; auth enable`;
      for (const command of setup.split(";")) await ctlOk(command.trim().split(/\s+/), direct);
      const { address } = await startProxy(cluster.endpoints);
      const via = { program: "etcdctl-3.7", endpoints: [address], timeoutMs: 20_000 };
      await ctlOk(["--user=u:pw", "put", "u/1", "one"], via);
      const watch = (key: string): ReturnType<typeof ctl> =>
        ctl(["--user=u:pw", "watch", "--rev=1", key, "--", "sh", "-c", "echo $ETCD_WATCH_VALUE; kill $PPID"], via);
      expect((await watch("u/1")).stdout).toContain("one");
      expect(await watch("v/1")).toMatchObject({ code: 5, stderr: expect.stringContaining("canceled") });
    },
  );
});

test("/proxy/health is true for a proxy whose clients need certificates", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const certificates = new Certificates();
  scope.defer(() => certificates.remove());
  certificates.createCa("ca");
  certificates.certificate("proxy");
  const [port] = (await freePorts(1)) as [number];
  const files = { "cert-file": "proxy.pem", "key-file": "proxy.key", "trusted-ca-file": "ca.pem" };
  const flags = Object.entries(files).map(([name, file]) => `--${name}=${certificates.path(file)}`);
  await startProxy(cluster.endpoints, [...flags, `--metrics-addr=http://127.0.0.1:${port}`]);
  const answer = await fetch(`http://127.0.0.1:${port}/proxy/health`);
  expect(await answer.json()).toEqual({ health: "true", reason: "" });
});
