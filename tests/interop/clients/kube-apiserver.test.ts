/** kube-apiserver knows all members, and calls them with mutual TLS. */
import { expect, test } from "vitest";
import { newCertificates } from "../../bench/light/clusters.ts";
import { startApiServer } from "../../bench/light/kubernetes.ts";
import { scopeOfTest } from "../../library/support.ts";
import { freePorts, pause, realBinary } from "../../support/index.ts";
import { cuttableCluster, removeAt } from "./steady-clients.ts";

const command = realBinary("kube-apiserver");
const configMaps = "/api/v1/namespaces/default/configmaps";

test.skipIf(command === undefined)("kube-apiserver moves on from a member that is cut off or removed", async () => {
  const certificates = newCertificates();
  const urls = (await freePorts(3)).map((port) => `https://127.0.0.1:${port}`);
  const files = { "cert-file": "member.pem", "key-file": "member.key", "trusted-ca-file": "ca.pem" };
  const tls = Object.entries(files).map(([flag, file]) => `--${flag}=${certificates.path(file)}`);
  const { network, leader, follower } = await cuttableCluster(({ members }) => {
    for (const [i, member] of members.entries()) {
      const flags = member.flags.map((flag) =>
        flag.startsWith("--listen-client-urls=") ? `${flag},${urls[i]}` : flag,
      );
      member.flags = [...flags, ...tls, "--client-cert-auth"];
    }
  });
  const api = await startApiServer({ scope: scopeOfTest(), certificates }, command, urls);
  let maps = 0;
  const createAndRead = (name) =>
    api("POST", configMaps, { metadata: { name } }).then(() => api("GET", `${configMaps}/${name}`));
  const failuresDuring = async (fault) => {
    const calls = [];
    const timer = setInterval(() => calls.push(createAndRead(`map-${maps++}`).then(() => [], String)), 50);
    await fault().finally(() => clearInterval(timer));
    expect(calls.length).toBeGreaterThan(10);
    return (await Promise.all(calls)).flat();
  };

  network.cutOff(follower);
  await follower.process.waitForOutput(/because this member has no leader/);
  const cutAndHeal = async () => {
    await pause(10_000);
    network.heal();
    await follower.process.waitForOutput(/serving clients again/);
  };
  expect(await failuresDuring(cutAndHeal)).toEqual([]);
  const removal = () => removeAt(follower.clientUrl, leader.clientUrl).then(() => leader.process.waitForExit());
  expect(await failuresDuring(removal)).toEqual([]);
});
