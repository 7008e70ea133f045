import { once } from "node:events";
import { connect } from "node:http2";
import { connect as connectTcp } from "node:net";
import { encodeWatchRequest, HealthMethods, newWatchCreateRequest, WatchMethods } from "@quorate/api";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { pause, realBinary, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { bytes, KvClient } from "./support/kv-client.ts";

const scope = new Scope();
afterAll(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";

function clientOf(member: ServerMember): KvClient {
  const client = new KvClient(member.clientUrl);
  onTestFinished(() => client.close());
  return client;
}

/** Opens a stream with one request and waits for its first response. It reads no further ones. */
async function openStream(member: ServerMember, path: string, request: Uint8Array, ends: boolean): Promise<void> {
  const session = connect(member.clientUrl).on("error", () => undefined);
  onTestFinished(() => session.destroy());
  const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" });
  stream.on("error", () => undefined);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(request.length, 1);
  stream.write(Buffer.concat([head, request]));
  if (ends) stream.end();
  await once(stream, "readable", { signal: AbortSignal.timeout(20_000) });
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("SIGTERM", () => {
  test("a follower that gets SIGTERM finishes a put and a health check that wait for a paused leader", async () => {
    // No election may start while the leader is paused.
    const cluster = await ServerCluster.start(scope, { program, flags: ["--election-timeout=4000"] });
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) as ServerMember;
    const client = clientOf(follower);
    await client.put("k", "before");
    leader.process.signal("SIGSTOP");
    onTestFinished(() => leader.process.signal("SIGCONT"));
    const health = fetch(`${follower.clientUrl}/health`).then(({ status }) => status, String);
    const put = client.put("k", "during", 20_000).then(() => "ok", String);
    await waitFor("the follower to receive the put", async () => {
      const metrics = await (await fetch(`${follower.clientUrl}/metrics`)).text();
      return /^etcd_server_proposals_pending 1$/m.test(metrics);
    });
    const stopped = follower.stop();
    await follower.process.waitForOutput(/closing etcd server/);
    await pause(1000);
    leader.process.signal("SIGCONT");
    expect([await put, await health]).toEqual(["ok", 200]);
    expect(await stopped).toEqual({ code: null, signal: "SIGTERM" });
    expect(await clientOf(leader).withPrefix("k")).toEqual(new Map([["k", "during"]]));
  });

  // etcd waits for some of these clients until its request timeout.
  test("a member that gets SIGTERM does not wait for watches, for unread events or for silent clients", async () => {
    // With this flag, calls would get 105 s.
    const flags = ["--election-timeout=50000"];
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
    const member = cluster.members[0] as ServerMember;
    const watch = encodeWatchRequest({ createRequest: { ...newWatchCreateRequest(), key: bytes("k") } });
    await openStream(member, WatchMethods.watch, watch, false);
    await openStream(member, HealthMethods.watch, new Uint8Array(0), true);
    await clientOf(member).put("k", new Uint8Array(1_000_000));
    const silent = connectTcp(Number(new URL(member.clientUrl).port), "127.0.0.1").on("error", () => undefined);
    onTestFinished(() => void silent.destroy());
    silent.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0");
    await once(silent, "readable", { signal: AbortSignal.timeout(20_000) });
    expect(await member.stop(30_000)).toEqual({ code: null, signal: "SIGTERM" });
    expect(member.process.output).toContain("closed etcd server");
  });
});
