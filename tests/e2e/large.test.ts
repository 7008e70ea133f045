/** `npm run bench -- --bounds --only large` limits the turns of the event loop during the same requests. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  pause,
  realBinary,
  scaled,
  Scope,
  ServerCluster,
  type ServerMember,
  statuses,
} from "../support/index.ts";
import { bytes, KvClient } from "./support/kv-client.ts";

const keyCount = scaled(20_000, 1_000_000);
const keysPerWrite = 128;
const writersMax = 16;

const scope = new Scope();
afterAll(() => scope.close());

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("large responses and values", () => {
  let cluster: ServerCluster;
  let terms: number[];
  const termsNow = async (): Promise<number[]> =>
    (await statuses({ endpoints: cluster.endpoints })).map(({ term }) => term);

  beforeAll(async () => {
    // A busy machine must not cause an election.
    cluster = await ServerCluster.start(scope, { program: "quorate", flags: ["--election-timeout=5000"] });
    await cluster.leader();
    terms = await termsNow();
  });

  test(`writing ${keyCount} keys causes no election`, { timeout: 240_000 }, async () => {
    const client = new KvClient((cluster.members[0] as ServerMember).clientUrl);
    const value = bytes("v".repeat(64));
    const writes = Math.ceil(keyCount / keysPerWrite);
    let next = 0;
    const write = async (): Promise<void> => {
      for (let at = next++; at < writes; at = next++) {
        const count = Math.min(keysPerWrite, keyCount - at * keysPerWrite);
        const puts = Array.from({ length: count }, (_, i) => ({
          key: bytes(`many/${String(at * keysPerWrite + i).padStart(24, "0")}`),
          value,
        }));
        await client.putAll(puts, 20_000);
      }
    };
    await Promise.all(Array.from({ length: writersMax }, write));
    client.close();
    expect(await termsNow()).toEqual(terms);
  });

  test("the leader and a follower return very many keys in one response, without an election", {
    timeout: 240_000,
  }, async () => {
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) as ServerMember;
    for (const { clientUrl } of [leader, follower]) {
      const args = ["get", "--prefix", "many/", "--keys-only=false", "-w", "fields", "--command-timeout=60s"];
      // A shell counts the rows, so that this process does not need memory for half a gigabyte of text.
      const counted = await ctl([...args], {
        endpoints: [clientUrl],
        program: await rowCounter(),
        timeoutMs: 100_000,
      });
      expect(counted.stdout.trim()).toBe(String(keyCount));
    }
    expect(await termsNow()).toEqual(terms);
  });

  test("each page of a range with very many keys has their count", async () => {
    const client = new KvClient((cluster.members[1] as ServerMember).clientUrl);
    const range = { key: bytes("many/"), rangeEnd: bytes("many0") };
    for (let i = 0; i < scaled(5, 200); i++) {
      const page = await client.range({ ...range, limit: 10 });
      expect(page).toMatchObject({ count: keyCount, more: true });
      expect(page.kvs).toHaveLength(10);
    }
    expect(await client.range({ ...range, countOnly: true })).toMatchObject({ count: keyCount, kvs: [] });
    client.close();
  });

  test("writing, replicating and reading values of 1.5 MB causes no election", async () => {
    const value = "x".repeat(1_500_000);
    const endpoints = cluster.endpoints;
    for (const [i, endpoint] of endpoints.entries()) {
      await ctlOk(["put", `large${i}`], { endpoints: [endpoint], input: value });
    }
    for (const endpoint of endpoints) {
      const read = await ctlOk(["get", "large0", "--print-value-only"], { endpoints: [endpoint] });
      expect(read.length).toBe(value.length + 1);
    }
    const tooLarge = await ctl(["put", "larger"], { endpoints, input: "x".repeat(1_600_000) });
    expect(tooLarge.stderr).toContain("etcdserver: request is too large");
    await pause(200);
    expect(await termsNow()).toEqual(terms);
    const metrics = await (await fetch(`${endpoints[0]}/metrics`)).text();
    expect(metrics).toMatch(/^quorate_event_loop_delay_seconds\{quantile="1"\} [\d.e-]+$/m);
    await cluster.stop();
  });

  let counter: string | undefined;
  /** Returns a script that runs etcdctl and prints only the number of rows. */
  async function rowCounter(): Promise<string> {
    if (counter !== undefined) return counter;
    const { writeFile, chmod } = await import("node:fs/promises");
    counter = join(scope.dir("counter"), "count-rows");
    const etcdctl = realBinary("etcdctl-3.4") as string;
    await writeFile(counter, `#!/bin/sh\nETCDCTL_API=3 ${etcdctl} "$@" | grep -c '^"Key"'\n`);
    await chmod(counter, 0o755);
    return counter;
  }
});
