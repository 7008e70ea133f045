import { ClusterMethods, decodeRangeResponse, encodeMemberAddRequest } from "@quorate/api";
import type { GrpcClient } from "@quorate/grpc";
import { afterAll, describe, expect, test } from "vitest";
import { realBinary, Scope, ServerCluster, type ServerMember } from "../../support/index.ts";
import { clientOf, etcdctl, quickMemberChanges, transferLeadership } from "./support.ts";

const scope = new Scope();
afterAll(() => scope.close());

const etcd = "etcd-3.6";

describe.skipIf(realBinary(etcd) === undefined)("a cluster with Quorate and etcd", () => {
  test("a request that etcd cannot decode does not reach the log, where it would end each etcd member", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: ["quorate", etcd, etcd] });
    const client = clientOf(cluster.members[0] as ServerMember);
    const put = (hex: string): Promise<unknown> =>
      client.call("/etcdserverpb.KV/Put", Buffer.from(hex, "hex"), { timeoutMs: 10_000 });
    await put("0a016b");
    // The key again, but with the wire type of a number.
    await expect(put("0a016b0801")).rejects.toThrow("field 1 has the wrong wire type 0");
    await put("0a016b");
    expect(cluster.members.map((member) => member.process.exit)).toEqual([undefined, undefined, undefined]);
    await client.close();
  });

  test("a peer URL that etcd cannot parse does not reach the log, where it would end each etcd member", async () => {
    const members = ["quorate", etcd, etcd];
    const cluster = await ServerCluster.start(scope, { program: "quorate", members, flags: [quickMemberChanges] });
    const client = clientOf(cluster.members[0] as ServerMember);
    for (const url of ["http://a|b:1", "http://a%zz:1", "http://[1.2]:1", "unix://socket:name", "unix:///a%"]) {
      const request = encodeMemberAddRequest({ peerUrls: [url], isLearner: true });
      const added = client.call(ClusterMethods.memberAdd, request, { timeoutMs: 10_000 });
      await expect(added, url).rejects.toThrow("given member URLs are invalid");
    }
    await etcdctl(cluster.members.slice(1), "put", "k", "v");
    expect(cluster.members.map((member) => member.process.exit)).toEqual([undefined, undefined, undefined]);
    await client.close();
  });

  test.each([
    ["etcd-3.7", "a known field with a wrong wire type", "0a016b0801"],
    ["etcd-3.6", "a group that ends as another one", "0a016b4b54"],
  ])("members apply a request that only %s accepts: %s", async (receiver, _what, hex) => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: [receiver, "quorate", "quorate"] });
    // A leader of Quorate would refuse the request.
    await transferLeadership(cluster, cluster.members[0] as ServerMember);
    const clients = cluster.members.map(clientOf);
    const [etcdClient, ownClient] = clients as [GrpcClient, GrpcClient];
    await etcdClient.call("/etcdserverpb.KV/Put", Buffer.from(hex, "hex"), { timeoutMs: 10_000 });
    const { message } = await ownClient.call("/etcdserverpb.KV/Range", Buffer.from("0a016b", "hex"), {
      timeoutMs: 10_000,
    });
    expect(decodeRangeResponse(message).count).toBe(1);
    expect(cluster.members.map((member) => member.process.exit)).toEqual([undefined, undefined, undefined]);
    await Promise.all(clients.map((client) => client.close()));
  });
});
