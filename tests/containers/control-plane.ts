/** Starts the real API server and controllers of Kubernetes. Their store is a member of Quorate. */
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { ownBinary, waitFor } from "../support/index.ts";
import type { Host } from "./host.ts";
import { adminToken, apiUrl, hostAddress, nodes } from "./programs/objects.ts";

const controllers =
  "statefulset,job,deployment,replicaset,garbagecollector,serviceaccount,pvc-protection,disruption,root-ca-cert-publisher";

export async function startKubernetes(host: Host): Promise<void> {
  const { dir } = host;
  const authority = `${dir}/apiserver.crt`;
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(`${dir}/accounts.key`, privateKey.export({ type: "sec1", format: "pem" }));
  writeFileSync(`${dir}/tokens.csv`, `${adminToken},admin,admin,system:masters\n`);
  const config = {
    clusters: [{ name: "test", cluster: { server: apiUrl, "certificate-authority": authority } }],
    users: [{ name: "test", user: { token: adminToken } }],
    contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
    "current-context": "test",
  };
  // The programs in Go then need less CPU for their garbage.
  host.env["GOGC"] = "400";
  host.env["KUBECONFIG"] = `${dir}/kubeconfig`;
  writeFileSync(`${dir}/kubeconfig`, JSON.stringify(config), { mode: 0o600 });
  await host.spawn("store", ownBinary("quorate"), "--data-dir=/run/store").waitForOutput(/ready to serve/, 60_000);
  host.spawn(
    "API server",
    "kube-apiserver",
    "--etcd-servers=http://127.0.0.1:2379",
    `--bind-address=${hostAddress}`,
    `--advertise-address=${hostAddress}`,
    `--cert-dir=${dir}`,
    `--token-auth-file=${dir}/tokens.csv`,
    "--authorization-mode=RBAC",
    `--service-account-issuer=${apiUrl}`,
    `--service-account-key-file=${dir}/accounts.key`,
    `--service-account-signing-key-file=${dir}/accounts.key`,
    "--service-cluster-ip-range=198.51.100.0/24",
    "--feature-gates=PodTopologyLabelsAdmission=true",
  );
  await waitFor("the API server", () => host.run("kubectl get --raw /readyz && kubectl get ns default"), {
    timeoutMs: 180_000,
    intervalMs: 1000,
  });
  host.spawn(
    "controllers",
    "kube-controller-manager",
    `--kubeconfig=${dir}/kubeconfig`,
    `--controllers=${controllers}`,
    `--root-ca-file=${authority}`,
    "--leader-elect=false",
    "--secure-port=0",
  );
  const items = nodes.map((name) => ({
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, labels: { "topology.kubernetes.io/zone": `zone-${name}` } },
  }));
  await host.run("kubectl create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  await host.run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted");
  host.env["NODE_EXTRA_CA_CERTS"] = authority;
  await host.spawnOwn("kubelet", dir);
}
