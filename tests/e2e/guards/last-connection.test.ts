/** Watchers get the memory that a process has, but leave connections for writers and probes. */
import { existsSync } from "node:fs";
import { get } from "node:http";
import { encodeLockRequest, LockMethods } from "@quorate/api";
import { afterEach, describe, expect, test } from "vitest";
import { freePort, Scope, ServerCluster, startFront } from "../../support/index.ts";
import { outcomes, peakMib, PlainClient, times } from "./plain-client.ts";
import { crowd } from "./watcher-crowd.ts";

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

describe.skipIf(!existsSync("/proc/self/status"))("a crowd of watchers", { timeout: 180_000 }, () => {
  test.each([
    ["member", "gRPC"],
    ["member", "JSON"],
    ["proxy", "gRPC"],
  ])("a %s that refuses further watchers over %s serves new writers and its probe", async (via, protocol) => {
    const { url, server, probe } = await start(via);
    const holder = new PlainClient(scope, url);
    const { counts } = holder.watch(["key"]);
    expect((await crowd(scope, url, protocol, 15_000)).length).toBeLessThan(15_000);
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
    expect((await crowd(scope, url, "JSON", 8500)).length).toBe(8500);
    expect(await new PlainClient(scope, url).put("key")).toBe("ok");
    expect(peakMib(server)).toBeLessThan(512);
  });
});
