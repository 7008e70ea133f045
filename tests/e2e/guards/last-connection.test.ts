/** Watchers get the memory that a process has, but leave connections for writers and probes. */
import { existsSync } from "node:fs";
import { get } from "node:http";
import { connect } from "node:net";
import { encodeLockRequest, LockMethods, WatchMethods } from "@quorate/api";
import { afterEach, describe, expect, test } from "vitest";
import { freePort, Scope, ServerCluster, startFront } from "../../support/index.ts";
import { outcomes, peakMib, PlainClient, times, watchRequest } from "./plain-client.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const limitMib = 192;

async function start(via: string, mib = limitMib) {
  const metrics = `http://127.0.0.1:${await freePort()}`;
  const limit = `--memory-limit=${mib}MiB`;
  const flags = via === "member" ? [limit, `--listen-metrics-urls=${metrics}`] : [];
  const [member] = (await ServerCluster.start(scope, { program: "quorate", members: 1, flags })).members;
  if (via === "member") return { url: member.clientUrl, server: member.process, probe: `${metrics}/livez` };
  const endpoints = [member.clientUrl];
  const proxy = await startFront(scope, {
    program: "grpc-proxy",
    endpoints,
    flags: [limit, `--metrics-addr=${metrics}`],
  });
  return { url: `http://${proxy.address}`, server: proxy.process, probe: `${metrics}/health` };
}

const statusOf = (url: string): Promise<unknown> =>
  new Promise((resolve) =>
    get(url, { agent: false }, (answer) => resolve(answer.resume().statusCode)).on("error", resolve),
  );

/** Each opens a connection with a watch, and tells whether the watch was created. A refused client stays connected. */
const watchers = {
  gRPC: (url: string): Promise<boolean> =>
    new Promise((resolve) => {
      const stream = new PlainClient(scope, url).open(WatchMethods.watch);
      stream.on("data", () => resolve(true)).on("close", () => resolve(false));
      stream.write(watchRequest("key"));
    }),
  JSON: (url: string): Promise<boolean> =>
    new Promise((resolve) => {
      const body = JSON.stringify({ create_request: { key: btoa("key") } });
      const socket = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => undefined);
      scope.defer(() => void socket.destroy());
      socket.on("data", (chunk) => resolve(chunk.includes("HTTP/1.1 200"))).on("close", () => resolve(false));
      socket.write(`POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    }),
};

/** Opens watches until `most` are created, or 500 are refused. @returns how many were created. */
async function crowd(open: () => Promise<boolean>, most: number): Promise<number> {
  const counts = { created: 0, refused: 0 };
  while (counts.created < most && counts.refused < 500)
    for (const isCreated of await Promise.all(times(50, open))) counts[isCreated ? "created" : "refused"] += 1;
  return counts.created;
}

describe.skipIf(!existsSync("/proc/self/status"))("a crowd of watchers", { timeout: 180_000 }, () => {
  test.each([
    ["member", "gRPC"],
    ["member", "JSON"],
    ["proxy", "gRPC"],
  ])("a %s that refuses further watchers over %s serves new writers and its probe", async (via, protocol) => {
    const { url, server, probe } = await start(via);
    const holder = new PlainClient(scope, url);
    const { counts } = holder.watch(["key"]);
    expect(await crowd(() => watchers[protocol](url), 15_000)).toBeLessThan(15_000);
    expect(await statusOf(probe)).toBe(200);
    expect(await outcomes(times(20, () => new PlainClient(scope, url).put("other")))).toEqual(["ok"]);
    expect(await holder.call(LockMethods.lock, encodeLockRequest({ name: Buffer.from("lock") }))).toBe("ok");
    expect(await holder.put("key")).toBe("ok");
    await expect.poll(() => counts.events, { timeout: 20_000 }).toBe(1);
    expect(server.output).toContain("it asks for a stream, and the rest of the memory is for short calls");
    expect(peakMib(server)).toBeLessThan(limitMib);
  });

  test("a member with 512 MiB takes 8,500 JSON watchers, which is more than its budget for connections", async () => {
    const { url, server } = await start("member", 512);
    expect(await crowd(() => watchers.JSON(url), 8500)).toBe(8500);
    expect(await new PlainClient(scope, url).put("key")).toBe("ok");
    expect(peakMib(server)).toBeLessThan(512);
  });
});
