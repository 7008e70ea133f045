import { once } from "node:events";
import { Client, credentials } from "@grpc/grpc-js";
import {
  decodeLeaseKeepAliveResponse,
  encodeLeaseGrantRequest,
  encodeLeaseKeepAliveRequest,
  encodeLeaseRevokeRequest,
  LeaseMethods,
} from "@quorate/api";
import { describe, expect, test } from "vitest";
import { canTrace, delaySyncs } from "../doctor/slow-fsyncs.ts";
import { haveCtl, transferLeadership } from "../interop/etcd/support.ts";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, pause, PeerNetwork, realBinary, runProgram, ServerCluster, startFront } from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";
import { noHarm, steadyCalls } from "./support/steady-calls.ts";

async function start() {
  const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate" });
  const leader = await cluster.leader();
  const [first, second] = cluster.members.filter((member) => member !== leader);
  return { cluster, leader, first, second };
}

describe.skipIf(!haveCtl || !canTrace)("leadership transfers with slow disks", () => {
  test.each([
    ["stays if a follower is down", 2200, (follower) => follower.kill(), true],
    ["stays if a follower is as slow", 1500, (follower) => delaySyncs(follower, 1500), true],
    ["transfers the leadership if both followers are fast", 2200, () => undefined, false],
  ])("a leader with a slow disk fails no call, and %s", async (_, ms, disturb, stays) => {
    const { cluster, leader, first, second } = await start();
    const fault = async () => {
      await disturb(second);
      await delaySyncs(leader, ms);
      await pause(8000);
    };
    expect(await steadyCalls([first.clientUrl, leader.clientUrl], fault, 100)).toMatchObject(noHarm);
    expect((await cluster.leader()) === leader).toBe(stays);
  });

  test("a leader whose disk hangs transfers the leadership if a follower's fsync takes 0.8 s, so that a new lease is renewed", async () => {
    const { leader, first, second } = await start();
    const client = new KvClient(first.clientUrl);
    scopeOfTest().defer(() => client.close());
    await delaySyncs(second, 800);
    await delaySyncs(leader, 120_000);
    await client.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id: 1n, ttl: 60 }), String);
    await leader.process.waitForOutput(/handing over leadership/);
    await expect.poll(() => renewAll(first.clientUrl, [1n]), { timeout: 30_000 }).toEqual([{ id: 1n, ttl: 60 }]);
  });

  test("a leader with a slow disk does not renew a lease that a follower has revoked", async () => {
    const { leader, first } = await start();
    const client = new KvClient(first.clientUrl);
    scopeOfTest().defer(() => client.close());
    const ids = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));
    for (const id of ids) await client.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id, ttl: 60 }), String);
    await delaySyncs(leader, 300);
    for (const id of ids) {
      await client.call(LeaseMethods.leaseRevoke, encodeLeaseRevokeRequest({ id }), String);
      expect(await renewAll((id % 2n === 0n ? first : leader).clientUrl, [id])).toEqual([{ id, ttl: 0 }]);
    }
  });

  test("a stopping leader passes over its oldest connection if that follower's disk is slow", async () => {
    const { cluster, leader, first, second } = await start();
    await second.stop();
    second.start();
    await second.ready();
    await delaySyncs(first, 2200);
    const fault = () => leader.stop().then(() => pause(8000));
    expect(await steadyCalls([second.clientUrl], fault, 100)).toMatchObject(noHarm);
    expect(await cluster.leader()).toBe(second);
  });

  test("the move of a single member to a slower disk needs only one leadership transfer", async () => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1 });
    const [old] = cluster.members;
    const successor = await cluster.join();
    const member = async (...args) => {
      const outcome = await runProgram(ownBinary("quoratectl"), ["--endpoints", old.clientUrl, "member", ...args]);
      expect(outcome).toMatchObject({ code: 0 });
    };
    await member("add", successor.name, "--learner", `--peer-urls=${successor.peerUrl}`);
    await successor.start().waitForOutput(/published local member/);
    await delaySyncs(successor, 10);
    await member("apply", "--promote", successor.name, "--remove", old.name, "--yes");
    expect(old.process.output.match(/leadership transfer starting/g)).toHaveLength(1);
    expect(await cluster.leader()).toBe(successor);
  });
});

/** Renews all leases over one stream, and returns the answers. */
async function renewAll(address, ids) {
  const client = new Client(address.replace("http://", ""), credentials.createInsecure());
  const encode = (id) => Buffer.from(encodeLeaseKeepAliveRequest({ id }));
  const stream = client.makeBidiStreamRequest(LeaseMethods.leaseKeepAlive, encode, decodeLeaseKeepAliveResponse);
  const answers = [];
  stream.on("data", ({ id, ttl }) => answers.push({ id, ttl }));
  for (const id of ids) stream.write(id);
  stream.end();
  await once(stream, "end").finally(() => client.close());
  return answers;
}

test.skipIf(!haveCtl || realBinary("etcd-3.6") === undefined).each(["quorate", "etcd-3.6"])(
  "one stream keeps 100 leases of 5 s at a follower that is 60 ms away from a leader of %s, also through the proxy",
  async (program) => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.create(scope, { program, members: [program, "quorate", "quorate"] });
    const network = await PeerNetwork.between(scope, cluster);
    const [leader, { clientUrl }] = cluster.members;
    cluster.startAll();
    await cluster.ready();
    await transferLeadership(cluster, leader);
    const proxy = await startFront(scope, { program: "grpc-proxy", endpoints: [clientUrl] });
    network.delay(leader, 60);
    const client = new KvClient(clientUrl);
    scope.defer(() => client.close());
    const ids = Array.from({ length: 100 }, (_, i) => BigInt(i + 1));
    await Promise.all(
      ids.map((id) => client.call(LeaseMethods.leaseGrant, encodeLeaseGrantRequest({ id, ttl: 5 }), String)),
    );
    for (const address of [clientUrl, proxy.address, clientUrl, proxy.address]) {
      expect(await renewAll(address, ids)).toEqual(ids.map((id) => ({ id, ttl: 5 })));
    }
  },
);
