/** Crowds of clients wait for each other within 512 MiB, and leaked connections lock no client out. */
import { existsSync } from "node:fs";
import { connect as connectTcp, type Socket } from "node:net";
import { encodeRangeRequest, KVMethods, WatchMethods } from "@quorate/api";
import { afterEach, describe, expect, test } from "vitest";
import { pause, Scope, ServerCluster, startFront } from "../../support/index.ts";
import { largeKeys, outcomeOf, outcomes, peakMib, PlainClient, times, watchRequest } from "./plain-client.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

async function start(via = "member") {
  const flags = ["--memory-limit=512MiB"];
  const [member] = (await ServerCluster.start(scope, { program: "quorate", members: 1, flags })).members;
  const proxy =
    via === "proxy"
      ? await startFront(scope, { program: "grpc-proxy", endpoints: [member.clientUrl], flags })
      : undefined;
  const url = proxy === undefined ? member.clientUrl : `http://${proxy.address}`;
  return { url, server: proxy?.process ?? member.process, connect: () => new PlainClient(scope, url) };
}

/** Opens connections that send `text`, and stay open. */
async function leak(url: string, count: number, text: string): Promise<Socket[]> {
  const sockets: Socket[] = [];
  scope.defer(() => sockets.forEach((socket) => socket.destroy()));
  const open = (): Promise<unknown> =>
    new Promise((resolve) => {
      const socket = connectTcp(Number(new URL(url).port), "127.0.0.1").on("error", resolve);
      sockets.push(socket.resume());
      socket.write(text, resolve);
    });
  while (sockets.length < count) await Promise.all(times(100, open));
  return sockets;
}

describe.skipIf(!existsSync("/proc/self/status"))("with 512 MiB", { timeout: 180_000 }, () => {
  test("700 clients resume their watches at different revisions, and get all events", async () => {
    const { server, connect } = await start();
    const writer = connect();
    for (let i = 0; i < 300; i++) await writer.put("key", Buffer.alloc(10_000));
    const resume = async (i: number): Promise<string> => {
      const stream = connect().open(WatchMethods.watch);
      stream.write(watchRequest("key", 2 + (i % 200)));
      await pause(2000);
      let missing = (300 - (i % 200)) * 10_000;
      const done = new Promise<string>((resolve) =>
        stream.on("data", ({ length }) => (missing -= length) <= 0 && resolve("ok")),
      );
      return await Promise.race([done, outcomeOf(stream)]);
    };
    expect(await outcomes(times(700, resume))).toEqual(["ok"]);
    expect(peakMib(server)).toBeLessThan(512);
  });

  test("60 puts of 500 kB succeed while an event waits for 300 watchers, and a list of 150 MB for its client", async () => {
    const { connect } = await start();
    const writer = connect();
    await writer.fill(150);
    const watches = times(300, () => connect().watch(["key"]));
    await expect.poll(() => watches.every(({ counts }) => counts.created === 1), { timeout: 60_000 }).toBe(true);
    for (const { stream } of watches) stream.pause();
    await writer.put("key", Buffer.alloc(1e6));
    const list = connect().ask(KVMethods.range, encodeRangeRequest(largeKeys));
    const listed = outcomeOf(list);
    await new Promise((resolve) => list.once("response", resolve));
    expect(await outcomes(times(60, (i) => writer.put(`key ${i}`, Buffer.alloc(500_000))))).toEqual(["ok"]);
    for (const stream of [list, ...watches.map((watch) => watch.stream)]) stream.resume();
    expect(await listed).toBe("ok");
    await expect.poll(() => watches.every(({ counts }) => counts.events === 1), { timeout: 60_000 }).toBe(true);
  });

  test("40 JSON transactions that write and return 20 MB all get their response", async () => {
    const { url, server, connect } = await start();
    await connect().fill(20);
    const list = { request_range: { key: btoa("large/"), range_end: btoa("large0") } };
    const body = JSON.stringify({ success: [{ request_put: { key: btoa("key") } }, list] });
    const megabytes = async (): Promise<string> => {
      let bytes = 0;
      for await (const { length } of (await fetch(`${url}/v3/kv/txn`, { method: "POST", body })).body) bytes += length;
      return (bytes / 1e6).toFixed(0);
    };
    expect(await outcomes(times(40, megabytes))).toEqual(["27"]);
    expect(peakMib(server)).toBeLessThan(512);
  });

  test("a list of 1 MB does not wait for 100 lists of 20 MB whose clients pause", async () => {
    const { connect } = await start();
    const client = connect();
    await client.fill(20);
    times(100, () => connect().ask(KVMethods.range, encodeRangeRequest(largeKeys)));
    for (let i = 0; i < 10; i++) {
      await pause(200);
      expect(await client.range({ ...largeKeys, limit: 2 }, 1000)).toBe("ok");
    }
  });

  test.each(["member", "proxy"])(
    "a %s closes leaked connections with incomplete headers, but keeps a watch and takes new clients",
    async (via) => {
      const { url, server, connect } = await start(via);
      const { counts } = connect().watch(["key"]);
      const sockets = await leak(url, 9000, `GET /health HTTP/1.1\r\nX: ${"x".repeat(15_000)}`);
      await pause(3000);
      expect(await connect().put("key")).toBe("ok");
      await expect.poll(() => counts.events, { timeout: 20_000 }).toBe(1);
      expect(sockets.filter(({ destroyed }) => destroyed).length).toBeGreaterThan(3000);
      expect(server.output).toContain("it has no call, and the server is short of memory");
      expect(peakMib(server)).toBeLessThan(512);
    },
  );

  test.each(["member", "proxy"])("a %s keeps 3,000 idle connections during a burst of large puts", async (via) => {
    const { url, connect } = await start(via);
    const sockets = await leak(url, 3000, "GET /none HTTP/1.1\r\nHost: x\r\n\r\n");
    await pause(3000);
    const client = connect();
    expect(await outcomes(times(100, (i) => client.put(`key ${i}`, Buffer.alloc(500_000))))).toEqual(["ok"]);
    expect(sockets.filter(({ destroyed }) => destroyed)).toHaveLength(0);
  });
});
