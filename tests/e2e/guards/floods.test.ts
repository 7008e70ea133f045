/** Floods at once keep a member and a proxy within their memory, and a quiet client loses no call. */
import { existsSync } from "node:fs";
import { constants } from "node:http2";
import { join } from "node:path";
import { encodeRangeRequest, KVMethods, WatchMethods } from "@quorate/api";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, afterEach, describe, expect, test } from "vitest";
import { freePort, pause, repositoryRoot, Scope, ServerCluster } from "../../support/index.ts";
import { fileMib, largeKeys, outcomes, peakMib, PlainClient, times, watchRequest } from "./plain-client.ts";
import { crowd } from "./watcher-crowd.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const script = join(repositoryRoot, "packages/cli/bin/quorate.mjs");

const certificates = new Certificates();
afterAll(() => certificates.remove());
certificates.createCa("ca");
certificates.certificate("own");
const tlsFlags = [`--cert-file=${certificates.path("own.pem")}`, `--key-file=${certificates.path("own.key")}`];

/** Starts a member with 20 MB of values, and maybe a proxy in front of it. Returns the one that gets the floods. */
async function start(kind: string, limitMib: number, scheme: "http" | "https") {
  const node = process.execPath;
  const address = `127.0.0.1:${await freePort()}`;
  const url = `${scheme}://${address}`;
  const own = [`--memory-limit=${limitMib}MiB`, ...(scheme === "https" ? tlsFlags : [])];
  const flags = kind === "member" ? own : ["--memory-limit=4GiB"];
  const [member] = (await ServerCluster.create(scope, { program: node, members: 1, flags })).members;
  member.flags.unshift(script);
  if (kind === "member") member.flags.push(`--listen-client-urls=${member.clientUrl},${url}`);
  member.start();
  await member.ready();
  await new PlainClient(scope, member.clientUrl).fill(20);
  if (kind === "member") return { url, flooded: member.process };
  const args = [script, "grpc-proxy", "start", `--listen-addr=${address}`, `--endpoints=${member.clientUrl}`, ...own];
  const flooded = scope.spawn({ name: "proxy", command: node, args });
  await flooded.waitForOutput(/started gRPC proxy/);
  return { url, flooded };
}

async function leakWatches(client: PlainClient, name: number): Promise<void> {
  const stream = client.open(WatchMethods.watch).resume();
  for (let round = 0; round < 30; round++) {
    stream.write(Buffer.concat(times(1000, (i) => watchRequest(`leak/${name}/${round}/${i}/${"k".repeat(200)}`))));
    await pause(150);
  }
}

async function leakStreams(client: PlainClient, name: number): Promise<void> {
  for (let i = 0; i < 8000; i++) {
    client
      .open(WatchMethods.watch)
      .resume()
      .write(watchRequest(`streams/${name}/${i}`));
    if (i % 200 === 0) await pause(80);
  }
}

/** Leaves 50 lists of 20 MB unread, and sends 750 MB of puts in bursts. */
async function stallAndBurst(connect: () => PlainClient): Promise<void> {
  const value = Buffer.alloc(500_000, "x");
  for (let round = 0; round < 5; round++) {
    times(10, () => connect().ask(KVMethods.range, encodeRangeRequest(largeKeys)));
    const bursts = times(6, connect).flatMap((client, at) =>
      times(50, (i) => client.put(`burst/${at}/${i}`, value, 5000)),
    );
    await Promise.all(bursts);
    await pause(1000);
  }
}

async function cancelReads(client: PlainClient): Promise<void> {
  for (let round = 0; round < 100; round++) {
    const reads = times(500, () => client.ask(KVMethods.range, encodeRangeRequest({ key: Buffer.from("key") })));
    await pause(1);
    for (const read of reads) read.close(constants.NGHTTP2_CANCEL);
  }
}

/** Sends all floods. Returns the client that has made small calls meanwhile, and their different outcomes. */
async function flood(url: string) {
  const connect = () => new PlainClient(scope, url);
  const quiet = connect();
  const calls = [];
  const key = Buffer.from("quiet");
  const timer = setInterval(() => calls.push(quiet.put("quiet", key, 20_000), quiet.range({ key }, 20_000)), 100);
  scope.defer(() => clearInterval(timer));
  await Promise.all(times(10, (i) => leakWatches(connect(), i)));
  await Promise.all(times(4, (i) => leakStreams(connect(), i)));
  await Promise.all([stallAndBurst(connect), cancelReads(connect())]);
  clearInterval(timer);
  return { quiet, results: await outcomes(calls) };
}

describe.skipIf(!existsSync("/proc/self/status"))("floods", { timeout: 400_000 }, () => {
  test.each(["member", "proxy"])(
    "a %s with 512 MiB stays below that under floods, and serves a quiet client",
    async (kind) => {
      const { url, flooded } = await start(kind, 512, "http");
      const { quiet, results } = await flood(url);
      const { counts } = quiet.watch(["quiet"]);
      await expect.poll(() => counts.created).toBe(1);

      console.log(`the ${kind} has reached ${Math.round(peakMib(flooded))} MiB`);
      expect(results).toEqual(["ok"]);
      expect(peakMib(flooded)).toBeLessThan(512);
      for (const account of ["watches", "open_calls", "responses"])
        expect(flooded.output).toMatch(new RegExp(`"account":"${account}","remote":"127.0.0.1:\\d+"`));
      expect(flooded.output).toContain("dropped responses that clients did not read");
    },
  );

  test.each([
    ["member", "JSON"],
    ["proxy", "gRPC"],
  ])(
    "a %s with 256 MiB and all the %s watchers that it takes over TLS keeps them under floods, and its limit",
    async (kind, protocol) => {
      const { url, flooded } = await start(kind, 256, "https");
      const watchers = await crowd(scope, url, protocol, 5000);
      const { results } = await flood(url);

      console.log(`the ${kind} with ${watchers.length} watchers has reached ${Math.round(peakMib(flooded))} MiB`);
      expect(results).toEqual(["ok"]);
      // The known issues say that a member exceeds this limit if the pages of its program count too.
      expect(peakMib(flooded) - (kind === "member" ? fileMib(flooded) : 0)).toBeLessThan(256);
      expect(flooded.output).toContain("it asks for a stream, and the rest of the memory is for short calls");
      expect(watchers.length).toBeGreaterThan(1200);
      expect(watchers.filter(({ destroyed }) => destroyed)).toHaveLength(0);
    },
  );
});
