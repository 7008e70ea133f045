/** A client with gRPC's retry policy for `Unavailable`, as dotnet-etcd has it, applies no write twice. */
import { readFileSync } from "node:fs";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { decodeKeyValue, encodePutRequest, KVMethods } from "@quorate/api";
import { expect, test } from "vitest";
import { KvClient } from "../../e2e/support/kv-client.ts";
import { scopeOfTest } from "../../library/support.ts";
import { pause, ServerCluster, startFront } from "../../support/index.ts";
import { addTlsEndpoints } from "./steady-clients.ts";

const retryPolicy = {
  maxAttempts: 5,
  initialBackoff: "2s",
  maxBackoff: "4s",
  backoffMultiplier: 2,
  retryableStatusCodes: ["UNAVAILABLE"],
};
const options = {
  "grpc.service_config": JSON.stringify({ methodConfig: [{ name: [{ service: "etcdserverpb.KV" }], retryPolicy }] }),
  "grpc.ssl_target_name_override": "localhost",
};

test.each(["without TLS", "with TLS", "through the proxy"])(
  "a retry policy repeats a refused put, but not one whose outcome is unknown, %s",
  { timeout: 120_000 },
  async (way) => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.create(scope, { program: "quorate" });
    const secure = await addTlsEndpoints(cluster);
    cluster.startAll();
    await cluster.ready();
    const leader = await cluster.leader();
    const followers = cluster.members.filter((member) => member !== leader);
    const address =
      way === "through the proxy"
        ? (await startFront(scope, { program: "grpc-proxy", endpoints: [leader.clientUrl] })).address
        : new URL(way === "with TLS" ? secure.endpoints[cluster.members.indexOf(leader)] : leader.clientUrl).host;
    const security = way === "with TLS" ? credentials.createSsl(readFileSync(secure.ca)) : credentials.createInsecure();
    const client = new Client(address, security, options);
    scope.defer(() => client.close());
    const put = (key: string, headers = {}): Promise<string> =>
      new Promise((resolve) => {
        const request = Buffer.from(encodePutRequest({ key: Buffer.from(key) }));
        const same = (bytes: Buffer) => bytes;
        const done = (error) => resolve(error?.details ?? "ok");
        client.makeUnaryRequest(KVMethods.put, same, same, request, Metadata.fromHttp2Headers(headers), done);
      });
    expect(await put("first")).toBe("ok");

    // The followers find the entry in their sockets when they continue.
    for (const { process } of followers) process.signal("SIGSTOP");
    const unknown = put("unknown");
    await Promise.race([unknown, pause(10_000)]);
    const refused = put("refused", { hasleader: "true" });
    await pause(1000);
    for (const { process } of followers) process.signal("SIGCONT");
    expect([await unknown, await refused]).toEqual([expect.stringContaining("request timed out"), "ok"]);

    const reader = new KvClient(leader.clientUrl);
    scope.defer(() => reader.close());
    const { kvs } = await reader.range({ key: Buffer.from("refused"), rangeEnd: Buffer.from("z") });
    expect(Math.max(...kvs.map((row) => decodeKeyValue(row).version))).toBe(1);
  },
);
