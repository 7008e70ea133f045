import { Certificates } from "@quorate/platform/testing";
import { expect } from "vitest";
import { scopeOfTest } from "../../library/support.ts";
import { ctlOk, freePort, pause, PeerNetwork, realBinary, ServerCluster, statuses } from "../../support/index.ts";
import { SteadyClient } from "../../support/steady-client.ts";

const allVersions = ["3.4", "3.5", "3.6", "3.7"];
export const haveClients = allVersions.every((version) => realBinary(`steady-client-${version}`) !== undefined);

/** Starts one Go client of each version. `failures` ends their phase. */
export async function steadyClients(endpoints, { versions = allVersions, flags = [], env = {} } = {}) {
  const clients = await Promise.all(
    versions.map((one) => SteadyClient.start(scopeOfTest(), one, endpoints, flags, env)),
  );
  await pause(500);
  const failures = async () => {
    const phases = await Promise.all(clients.map((client) => client.endPhase()));
    for (const { calls } of phases) expect(calls).toBeGreaterThan(0);
    return phases.flatMap((phase, i) => phase.failures.map((text) => `${versions[i]} ${text}`));
  };
  return { clients, failures };
}

/** Gives members that have not started yet a second client URL with TLS. `ca` is the file that clients must trust. */
export async function addTlsEndpoints({ members }) {
  const files = new Certificates();
  scopeOfTest().defer(() => files.remove());
  files.createCa("ca");
  files.certificate("server", { names: "DNS:localhost,IP:127.0.0.1" });
  const endpoints = [];
  for (const member of members) {
    endpoints.push(`https://127.0.0.1:${await freePort()}`);
    member.flags.push(
      `--listen-client-urls=${member.clientUrl},${endpoints.at(-1)}`,
      `--cert-file=${files.path("server.pem")}`,
      `--key-file=${files.path("server.key")}`,
    );
  }
  return { endpoints, ca: files.path("ca.pem") };
}

/** Starts three members whose links a test can cut. */
export async function cuttableCluster(prepare: (cluster: ServerCluster) => Promise<void> | void = () => undefined) {
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", flags: ["--bcrypt-cost=4"] });
  await prepare(cluster);
  const network = await PeerNetwork.between(scopeOfTest(), cluster);
  cluster.startAll();
  await cluster.ready();
  const leader = await cluster.leader();
  const [follower, other] = cluster.members.filter((member) => member !== leader);
  return { cluster, network, leader, follower, other };
}

export const idAt = async (endpoint) => BigInt((await statuses({ endpoints: [endpoint] }))[0].memberId).toString(16);

/** Runs `etcdctl member remove`. It is refused until the members have been connected for five seconds. */
export async function removeAt(endpoint, removedEndpoint) {
  const args = ["member", "remove", await idAt(removedEndpoint)];
  const remove = () => ctlOk(args, { endpoints: [endpoint] }).catch(String);
  let output;
  await expect.poll(async () => (output = await remove()), { interval: 500 }).not.toContain("unhealthy cluster");
  expect(output).toContain("removed from cluster");
}
