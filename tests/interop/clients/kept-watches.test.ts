/**
 * Watches that a member must keep: Python's clients never create a watch again, and a quiet watch of Go's client cannot
 * resume after a compaction. QUORATE_PROGRAM=etcd-3.6 tests etcd instead.
 */
import { once } from "node:events";
import { connect } from "node:http2";
import { describe, expect, test } from "vitest";
import { canTrace, delaySyncs } from "../../doctor/slow-fsyncs.ts";
import { scopeOfTest } from "../../library/support.ts";
import {
  ctlOk,
  pause,
  PeerNetwork,
  runProgram,
  ServerCluster,
  startFront,
  statuses,
  waitFor,
} from "../../support/index.ts";
import { GoWatcher, haveGoWatcher } from "./go-watcher.ts";
import { addTlsEndpoints, idAt } from "./steady-clients.ts";

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
const isEtcd = program.startsWith("etcd");
/** The interpreter that finds Debian's libraries. */
const python = "/usr/bin/python3";
const havePython = await runProgram(python, ["-c", "import etcd3, etcd3gw"]).then(
  ({ code }) => code === 0,
  () => false,
);

const scripts = {
  "python-etcd3": `
import sys, etcd3
events = etcd3.client("127.0.0.1", int(sys.argv[1])).watch("k")[0]
print("watching", flush=True)
for event in events:
    print(event.value.decode(), flush=True)`,
  etcd3gw: `
import sys, etcd3gw
events = etcd3gw.Etcd3Client("127.0.0.1", int(sys.argv[1]), api_path="/v3/").watch("k")[0]
print("watching", flush=True)
for event in events:
    print(event["kv"]["value"].decode(), flush=True)`,
};

async function watchInPython(name, address) {
  const args = ["-c", scripts[name], address.split(":").at(-1)];
  const client = scopeOfTest().spawn({ name, command: python, args });
  await client.waitForOutput(/^watching$/m);
  return () => client.output.trim().split("\n").slice(1);
}

async function watchInGo(endpoints) {
  const client = new GoWatcher(scopeOfTest(), endpoints);
  await client.watch("w", { key: "k" });
  const values = () => client.answers("w").flatMap(({ error, events }) => error || events.map(({ value }) => value));
  return Object.assign(values, { client });
}

function connectHttp2(url) {
  const session = connect(url, { rejectUnauthorized: false }).on("error", () => undefined);
  scopeOfTest().defer(() => session.destroy());
  return session;
}

/** With TLS, JSON can use HTTP/2, whose connections a member drains like those of gRPC. */
async function watchInJsonOverHttp2(url) {
  const request = connectHttp2(url).request({ ":method": "POST", ":path": "/v3/watch" });
  let text = "";
  request.on("error", () => undefined).on("data", (chunk) => (text += chunk));
  request.end(JSON.stringify({ create_request: { key: btoa("k") } }));
  await once(request, "data");
  return () => [...text.matchAll(/"value":"(.*?)"/g)].map(([, value]) => atob(value));
}

/** Starts three members, with watches at one follower. The last response of a quiet one is older than a compaction. */
async function watchedCluster() {
  const scope = scopeOfTest();
  const cluster = await ServerCluster.create(scope, { program });
  const secure = await addTlsEndpoints(cluster);
  const network = await PeerNetwork.between(scope, cluster);
  cluster.startAll();
  await cluster.ready();
  const leader = await cluster.leader();
  const [follower, other] = cluster.members.filter((member) => member !== leader);
  const { clientUrl } = follower;
  const proxy = await startFront(scope, { program: "grpc-proxy", endpoints: [clientUrl] });
  const clients = {
    "python-etcd3": () => watchInPython("python-etcd3", clientUrl),
    "python-etcd3 at the proxy": () => watchInPython("python-etcd3", proxy.address),
    etcd3gw: () => watchInPython("etcd3gw", clientUrl),
    "JSON over HTTP/2": () => watchInJsonOverHttp2(secure.endpoints[cluster.members.indexOf(follower)]),
    Go: () => watchInGo([clientUrl]),
    "Go at the proxy": () => watchInGo([proxy.address]),
  };
  const watches = {};
  const openAll = (age) =>
    Promise.all(Object.entries(clients).map(async ([name, open]) => (watches[`${name}, ${age}`] = await open())));
  const run = (...words) => waitFor("a command", () => ctlOk(words, { endpoints: [leader.clientUrl] }));
  await openAll("quiet");
  for (const value of ["1", "2", "3"]) await run("put", "other", value);
  await run("compact", "4");
  await ctlOk(["get", "k"], { endpoints: [clientUrl] });
  await openAll("recent");
  const expectEverywhere = async (...values) => {
    const seen = () => Object.fromEntries(Object.entries(watches).map(([name, read]) => [name, read()]));
    const expected = Object.fromEntries(Object.keys(watches).map((name) => [name, values]));
    await expect.poll(seen, { timeout: 20_000 }).toEqual(expected);
  };
  return { cluster, network, leader, follower, other, run, expectEverywhere };
}

describe.skipIf(!havePython || !haveGoWatcher)("watches that their clients would lose", { timeout: 120_000 }, () => {
  test.skipIf(!canTrace)("watches outlast fsyncs of 4.5 s at their follower", async () => {
    const { follower, run, expectEverywhere } = await watchedCluster();
    const values = [];
    for (const round of ["first", "second"]) {
      // Its request stays incomplete, so this client does not leave after a GOAWAY.
      const waiting = connectHttp2(follower.clientUrl);
      const headers = { ":method": "POST", ":path": "/etcdserverpb.KV/Put", "content-type": "application/grpc" };
      const call = waiting.request(headers).on("error", () => undefined);
      const strace = await delaySyncs(follower, 600_000);
      await run("put", "other", round);
      await pause(4500);
      if (!isEtcd) await waitFor("the cut of a connection without a watch", () => call.destroyed);
      await strace.kill();
      await follower.ready();
      values.push(round);
      await run("put", "k", round);
      await expectEverywhere(...values);
    }
  });

  test("watches outlast a partition of their member for 22 s", async () => {
    const { network, follower, run, expectEverywhere } = await watchedCluster();
    network.cutOff(follower);
    await pause(22_000);
    await run("put", "k", "during");
    network.heal();
    await expectEverywhere("during");
  });

  test("watches outlast a stop of two of three members for 25 s", async () => {
    const { cluster, leader, other, run, expectEverywhere } = await watchedCluster();
    await Promise.all([leader.stop(), other.stop()]);
    await pause(25_000);
    for (const member of [leader, other]) member.start();
    await cluster.ready();
    await run("put", "k", "after");
    await expectEverywhere("after");
  });

  test.skipIf(isEtcd)("watches outlast the drain before a removal that does not follow", async () => {
    const { follower, run, expectEverywhere } = await watchedCluster();
    const [{ clusterId }] = await statuses({ endpoints: [follower.clientUrl] });
    const leave = { clusterId: BigInt(clusterId).toString(16), id: await idAt(follower.clientUrl) };
    await fetch(`${follower.peerUrl}/quorate/identity`, { method: "POST", body: JSON.stringify({ leave }) });
    await follower.process.waitForOutput(/the removal of this member has not arrived/);
    await run("put", "k", "after");
    await expectEverywhere("after");
  });

  test.skipIf(isEtcd)("Go's watch leaves a member behind a firewall that rejects connections", async () => {
    const { cluster, network, leader, follower, other, run } = await watchedCluster();
    const values = await watchInGo([follower.clientUrl]);
    values.client.setEndpoints(cluster.endpoints);
    network.cutOff(follower);
    for (const member of [leader, other]) network.refuse(member);
    await run("put", "k", "during");
    await expect.poll(values, { timeout: 45_000 }).toEqual(["during"]);
  });
});
