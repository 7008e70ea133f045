/** Floods at once keep a member and a proxy within their memory, and a quiet client loses no call. */
import { existsSync } from "node:fs";
import { constants } from "node:http2";
import { join } from "node:path";
import { encodeRangeRequest, KVMethods, WatchMethods } from "@quorate/api";
import { afterEach, describe, expect, test } from "vitest";
import { nodeOfVersion } from "../../../scripts/gate/node-version.ts";
import { freePort, pause, repositoryRoot, Scope, ServerCluster } from "../../support/index.ts";
import { largeKeys, outcomes, peakMib, PlainClient, times, watchRequest } from "./plain-client.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const script = join(repositoryRoot, "packages/cli/bin/quorate.mjs");

async function startProxy(node: string, endpoint: string) {
  const address = `127.0.0.1:${await freePort()}`;
  const args = [
    script,
    "grpc-proxy",
    "start",
    `--listen-addr=${address}`,
    `--endpoints=${endpoint}`,
    "--memory-limit=512MiB",
  ];
  const flooded = scope.spawn({ name: "proxy", command: node, args });
  await flooded.waitForOutput(/started gRPC proxy/);
  return { url: `http://${address}`, flooded };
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

describe.skipIf(!existsSync("/proc/self/status")).each([20, 24])("on Node %i", { timeout: 400_000 }, (major) => {
  test.each(["member", "proxy"])(
    "a %s with 512 MiB stays below that under floods, and serves a quiet client",
    async (kind) => {
      const node = nodeOfVersion(major);
      const flags = [`--memory-limit=${kind === "member" ? "512MiB" : "4GiB"}`];
      const cluster = await ServerCluster.create(scope, { program: node, members: 1, flags });
      const [member] = cluster.members;
      member.flags.unshift(script);
      member.start();
      await member.ready();
      const { url, flooded } =
        kind === "member"
          ? { url: member.clientUrl, flooded: member.process }
          : await startProxy(node, member.clientUrl);
      const connect = () => new PlainClient(scope, url);
      await new PlainClient(scope, member.clientUrl).fill(20);

      const quiet = connect();
      const calls = [];
      const key = Buffer.from("quiet");
      const timer = setInterval(() => calls.push(quiet.put("quiet", key, 20_000), quiet.range({ key }, 20_000)), 100);
      scope.defer(() => clearInterval(timer));
      await Promise.all(times(10, (i) => leakWatches(connect(), i)));
      await Promise.all(times(4, (i) => leakStreams(connect(), i)));
      await Promise.all([stallAndBurst(connect), cancelReads(connect())]);
      clearInterval(timer);
      const { counts } = quiet.watch(["quiet"]);
      await expect.poll(() => counts.created).toBe(1);

      console.log(`the ${kind} on Node ${major} has reached ${Math.round(peakMib(flooded))} MiB`);
      expect(await outcomes(calls)).toEqual(["ok"]);
      expect(peakMib(flooded)).toBeLessThan(512);
      for (const account of ["watches", "open_calls", "responses"])
        expect(flooded.output).toMatch(new RegExp(`"account":"${account}","remote":"127.0.0.1:\\d+"`));
      expect(flooded.output).toContain("dropped responses that clients did not read");
    },
  );
});
