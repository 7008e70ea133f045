import { type ClientReadableStream, credentials, Client } from "@grpc/grpc-js";
import { decodeHealthCheckResponse, encodeHealthCheckRequest, HealthMethods } from "@quorate/api";
import { afterEach, describe, expect, test } from "vitest";
import { ctlOk, realBinary, scaled, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";
import { Writers } from "./support/writers.ts";

const scope = new Scope();
afterEach(() => scope.close());

/** Records the status changes of the health service, like a load balancer. */
function watchHealth(clientUrl: string): { readonly seen: number[]; close(): void } {
  const client = new Client(clientUrl.replace("http://", ""), credentials.createInsecure());
  const seen: number[] = [];
  const stream: ClientReadableStream<number> = client.makeServerStreamRequest(
    HealthMethods.watch,
    (raw: Uint8Array) => Buffer.from(raw),
    (raw) => decodeHealthCheckResponse(raw).status,
    encodeHealthCheckRequest({}),
  );
  stream.on("data", (status: number) => seen.push(status)).on("error", () => undefined);
  return {
    seen,
    close: () => {
      stream.cancel();
      client.close();
    },
  };
}

describe.skipIf(realBinary("etcdctl-3.6") === undefined)("defragmentation", () => {
  test("defragmenting all members under load loses no write, and shrinks their files", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const { endpoints } = cluster;
    const filler = new KvClient(endpoints[0] ?? "");
    const value = new Uint8Array(4096).fill(1);
    for (let i = 0; i < 60; i++) {
      await filler.putAll(Array.from({ length: 100 }, (_, j) => ({ key: Buffer.from(`f${j}/${i % 20}`), value })));
    }
    const options = { program: "etcdctl-3.6", endpoints };
    await ctlOk(["compact", "--physical", "60", "--command-timeout=25s"], options);
    const sizes = async (): Promise<number[]> => {
      const text = await ctlOk(["endpoint", "status", "-w", "json"], options);
      return [...text.matchAll(/"dbSize":(\d+)/g)].map(([, size]) => Number(size));
    };
    // The file of a follower that lags has not reached its size yet.
    await cluster.ready();
    const before = await sizes();
    const writers = new Writers(endpoints, "w", 8, scaled(10, 0));
    await waitFor("the first writes", () => writers.count > 100 || undefined);
    const told = await ctlOk(["defrag", "--cluster", "--command-timeout=60s"], options);
    expect(told.match(/Finished defragmenting/g)?.length).toBe(3);
    const during = writers.count;
    await waitFor("writes after the defragmentation", () => writers.count > during + 100 || undefined);
    await writers.stop();
    const after = await sizes();
    before.forEach((size, i) => expect(after[i]).toBeLessThan(size * 0.7));
    for (const endpoint of endpoints) {
      const client = new KvClient(endpoint);
      expect(writers.missingFrom(await client.withPrefix("w"))).toEqual([]);
      client.close();
    }
    filler.close();
  });

  test.skipIf(realBinary("etcd-3.6") === undefined)(
    "during a defragmentation the health service reports NOT_SERVING only with StopGRPCServiceOnDefrag=true, as in etcd 3.6",
    async () => {
      const statuses = async (program: string, gate: string): Promise<number[]> => {
        const flags = [`--feature-gates=StopGRPCServiceOnDefrag=${gate}`];
        const { endpoints } = await ServerCluster.start(scope, { program, members: 1, flags });
        const health = watchHealth(endpoints[0] ?? "");
        await waitFor("a first status", () => health.seen.length > 0 || undefined);
        await ctlOk(["defrag"], { program: "etcdctl-3.6", endpoints });
        if (gate === "true") await waitFor("the last status", () => health.seen.length >= 3 || undefined);
        health.close();
        return health.seen;
      };
      for (const gate of ["true", "false"]) {
        const [real, ours] = await Promise.all([statuses("etcd-3.6", gate), statuses("quorate", gate)]);
        expect(ours).toEqual(real);
      }
    },
  );

  test("--bootstrap-defrag-threshold-megabytes defragments at the start, but only above the threshold", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const [member] = cluster.members as [ServerMember];
    const options = { program: "etcdctl-3.6", endpoints: cluster.endpoints };
    const client = new KvClient(member.clientUrl);
    const value = new Uint8Array(100_000).fill(1);
    for (let i = 0; i < 60; i++) await client.putAll([{ key: Buffer.from("k"), value }]);
    client.close();
    await ctlOk(["compact", "--physical", "60"], options);
    const size = async (): Promise<number> =>
      Number(/"dbSize":(\d+)/.exec(await ctlOk(["endpoint", "status", "-w", "json"], options))?.[1]);
    const before = await size();

    const restart = async (megabytes: number): Promise<number> => {
      await member.stop();
      member.flags = member.flags.filter((flag) => !flag.includes("defrag-threshold"));
      member.flags.push(`--bootstrap-defrag-threshold-megabytes=${megabytes}`);
      member.start();
      await member.ready();
      return size();
    };
    expect(await restart(1000)).toBe(before);
    expect(member.process.output).toContain("Skipping defragmentation");
    expect(await restart(2)).toBeLessThan(before / 2);
    expect(await ctlOk(["get", "k", "--print-value-only"], options)).toHaveLength(value.length + 1);
  });
});
