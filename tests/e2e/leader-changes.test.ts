import { encodePutRequest, KVMethods } from "@quorate/api";
import { Client, credentials } from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pause, PeerNetwork, realBinary, Scope, ServerCluster, startFront } from "../support/index.ts";
import { bytes, KvClient } from "./support/kv-client.ts";
import { leaderFaults, noHarm, steadyCalls } from "./support/steady-calls.ts";

const scope = new Scope();
afterAll(() => scope.close());

const putAsJson = (url, key, signal) =>
  fetch(`${url}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: btoa(key) }), signal });

/** Sends a put without a deadline, and cancels it with the signal. */
function putOverGrpc(url, key, signal) {
  const client = new Client(url.replace("http://", ""), credentials.createInsecure());
  const request = encodePutRequest({ key: bytes(key) });
  return new Promise((resolve, reject) => {
    const done = (error) => (error ? reject(error) : resolve());
    const call = client.makeUnaryRequest(KVMethods.put, (raw) => Buffer.from(raw), String, request, done);
    signal.addEventListener("abort", () => call.cancel());
  }).finally(() => client.close());
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("three members with the shipped timeouts", () => {
  let cluster;
  let network;
  beforeAll(async () => {
    cluster = await ServerCluster.create(scope, { program: "quorate" });
    network = await PeerNetwork.between(scope, cluster);
    cluster.startAll();
  });

  async function roles() {
    await cluster.ready();
    const leader = await cluster.leader();
    return { leader, followers: cluster.endpoints.filter((url) => url !== leader.clientUrl) };
  }

  const cutOff = async (leader) => {
    network.cutOff(leader);
    await pause(2500);
    network.heal();
  };

  test.each(Object.entries({ ...leaderFaults, "cut off": cutOff }))(
    "no call at a follower fails, and no write is applied twice, when the leader is %s",
    async (_, fault) => {
      const { leader, followers } = await roles();
      expect(await steadyCalls(followers, () => fault(leader))).toMatchObject(noHarm);
    },
  );

  test("a lost write is repeated only if its client still waits, over gRPC, JSON and the proxy", async () => {
    const { leader, followers } = await roles();
    const [url] = followers;
    const proxy = await startFront(scope, { program: "grpc-proxy", endpoints: [url] });
    const ways = Object.entries({
      grpc: (key, ms) => putOverGrpc(url, key, AbortSignal.timeout(ms)),
      json: (key, ms) => putAsJson(url, key, AbortSignal.timeout(ms)),
      proxy: (key, ms) => putOverGrpc(proxy.address, key, AbortSignal.timeout(ms)),
    });
    for (const [, put] of ways) await put("warm", 20_000);
    await Promise.all([
      cutOff(leader),
      ...ways.map(([name, put]) => expect(put(`lost/${name} gone`, 300)).rejects.toThrow(/cancel|abort/i)),
      ...ways.map(([name, put]) => put(`lost/${name}`, 20_000)),
    ]);
    const client = new KvClient(url);
    scope.defer(() => client.close());
    expect([...(await client.withPrefix("lost/")).keys()]).toEqual(["lost/grpc", "lost/json", "lost/proxy"]);
  });
});
