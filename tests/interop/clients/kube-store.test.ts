/** The pods of a real API server move from etcd to Quorate, need less space there, and reach a new member quickly. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { expect, test } from "vitest";
import { newCertificates } from "../../bench/light/clusters.ts";
import { startApiServer } from "../../bench/light/kubernetes.ts";
import { scopeOfTest } from "../../library/support.ts";
import { buildRelease, hasRelease, previousRelease } from "../../releases/program.ts";
import { freePort, ownBinary, realBinary, runProgram, ServerCluster, waitFor } from "../../support/index.ts";
import { canHaveOwnNetwork } from "../../support/own-network.ts";
import { RemoteJoin } from "../../support/remote-join.ts";
import { swapProgram } from "../etcd/mixed-states.ts";
import { etcdctl } from "../etcd/support.ts";

const [apiServer, etcd, bbolt] = ["kube-apiserver", "etcd-3.6", "bbolt"].map((name) => realBinary(name));
const canRun = [apiServer, etcd, bbolt].every(Boolean) && canHaveOwnNetwork && hasRelease(previousRelease);
const namespace = "/api/v1/namespaces/default";
const pods = 3000;
const megabits = 10;

/** The API server stores about 4.4 kB for it. */
function podOf(number) {
  const env = Array.from({ length: 13 }, (_, at) => ({
    name: `SETTING_${at}`,
    value: randomBytes(16).toString("hex"),
  }));
  const container = { name: "app", image: "registry.example.com/shop/app:1.2.3", env };
  return {
    metadata: { name: `app-${number}`, labels: { app: "shop" } },
    spec: { containers: [container, { ...container, name: "proxy" }] },
  };
}

test.runIf(canRun)(
  "an API server's store shrinks after its move from etcd, and reaches a new member compressed",
  async () => {
    const scope = scopeOfTest();
    const certificates = newCertificates();
    const url = `https://127.0.0.1:${await freePort()}`;
    const files = { "cert-file": "member.pem", "key-file": "member.key", "trusted-ca-file": "ca.pem" };
    const flags = Object.entries(files).map(([flag, file]) => `--${flag}=${certificates.path(file)}`);
    const [member] = (await ServerCluster.create(scope, { program: "etcd-3.6", members: 1, flags })).members;
    member.flags.push(`--listen-client-urls=${member.clientUrl},${url}`);
    member.start();
    const api = await startApiServer({ scope, certificates }, apiServer, [url]);
    await api("POST", `${namespace}/serviceaccounts`, { metadata: { name: "default" } });
    for (let first = 0; first < pods; first += 20)
      await Promise.all(Array.from({ length: 20 }, (_, at) => api("POST", `${namespace}/pods`, podOf(first + at))));
    const stored = () => etcdctl([member], "get", "--prefix", "/registry/pods/");
    const before = await stored();
    const defragmentedBytes = async () => {
      await etcdctl([member], "defrag");
      return JSON.parse(await etcdctl([member], "endpoint", "status", "-w", "json"))[0].Status.dbSize;
    };
    const etcdBytes = await defragmentedBytes();

    member.flags.push(`--quota-backend-bytes=${Math.round(etcdBytes / 0.8)}`);
    await swapProgram(member, "quorate", "stop");
    const bytes = await defragmentedBytes();
    expect(bytes / etcdBytes).toBeLessThan(0.85);
    await waitFor("a write of the API server", () =>
      api("POST", `${namespace}/configmaps`, { metadata: { generateName: "a" } }),
    );
    expect(JSON.parse(await api("GET", `${namespace}/pods`)).items).toHaveLength(pods);
    const backup = join(scope.dir(), "backup.db");
    await runProgram(ownBinary("quoratectl"), [`--endpoints=${member.clientUrl}`, "snapshot", "save", backup]);

    await member.stop();
    expect((await runProgram(bbolt, ["check", join(member.dataDir, "member/snap/db")])).stdout).toBe("OK\n");
    for (const program of [await buildRelease(scope, previousRelease), "etcd-3.6"]) {
      member.program = program;
      member.start();
      await member.ready();
      expect((await stored()) === before, program).toBe(true);
      await member.stop();
    }

    const cluster = await RemoteJoin.start(scope, { program: "quorate", members: 1, backup });
    await cluster.limitLink(megabits);
    await cluster.addAndPromote(120_000);
    const { stdout } = await cluster.far.run("awk", "/eth0/ { print $2 }", "/proc/net/dev");
    expect([cluster.snapshots, Number(stdout) / etcdBytes < 0.33]).toEqual([1, true]);
    const counted = await cluster.ctl(
      "get",
      "--prefix",
      "/registry/pods/",
      "--keys-only",
      "--endpoints=http://far:2379",
    );
    expect(counted.stdout.match(/pods/g)).toHaveLength(pods);
  },
  400_000,
);
