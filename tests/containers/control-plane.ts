/** Starts the real API server, scheduler and controllers of Kubernetes. Their store is a member of Quorate. */
import { generateKeyPairSync } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { ownBinary, waitFor } from "../support/index.ts";
import { scaled } from "../support/scale.ts";
import type { Host } from "./host.ts";
import { adminToken, apiUrl, hostAddress } from "./programs/objects.ts";

const controllers =
  "namespace,statefulset,job,deployment,replicaset,garbagecollector,serviceaccount,pvc-protection,disruption,root-ca-cert-publisher";

/** It has no labels for a topology, so it takes only the members with `spread.nodes=ScheduleAnyway`. */
export const plainNode = "plain";

/** Lets DNS cache the names that contain a text, or none. At the full scale, it always caches all. */
export function cacheNames({ dir }: Host, text: string): void {
  writeFileSync(`${dir}/cached-names.new`, scaled(text, "."));
  renameSync(`${dir}/cached-names.new`, `${dir}/cached-names`);
}

async function startScheduler(host: Host): Promise<void> {
  // The stand-in for the kubelet binds no PVCs.
  const disabled = ["VolumeBinding", "VolumeZone", "NodeVolumeLimits"].map((name) => ({ name }));
  const config = {
    apiVersion: "kubescheduler.config.k8s.io/v1",
    kind: "KubeSchedulerConfiguration",
    clientConnection: { kubeconfig: `${host.dir}/kubeconfig` },
    leaderElection: { leaderElect: false },
    profiles: [{ plugins: { multiPoint: { disabled } } }],
  };
  writeFileSync(`${host.dir}/scheduler.json`, JSON.stringify(config));
  host.spawn("scheduler", "kube-scheduler", `--config=${host.dir}/scheduler.json`, "--secure-port=0");
  const topology = (name: string) => ({
    "kubernetes.io/hostname": name,
    "topology.kubernetes.io/zone": `zone-${name}`,
  });
  const items = ["a", "b", "c", plainNode].map((name) => ({
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, labels: name === plainNode ? { name } : topology(name) },
    status: { capacity: { cpu: "8", memory: "32Gi", pods: "110" } },
  }));
  await host.run("kubectl create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
}

function startControllers(host: Host): void {
  host.spawn(
    "controllers",
    "kube-controller-manager",
    `--kubeconfig=${host.dir}/kubeconfig`,
    `--controllers=${controllers}`,
    `--root-ca-file=${host.dir}/apiserver.crt`,
    "--leader-elect=false",
    "--secure-port=0",
  );
}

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
    "--disable-admission-plugins=TaintNodesByCondition,PersistentVolumeClaimResize",
    "--feature-gates=PodTopologyLabelsAdmission=true",
  );
  await waitFor("the API server", () => host.run("kubectl get --raw /readyz && kubectl get ns default"), {
    timeoutMs: 180_000,
    intervalMs: 1000,
  });
  startControllers(host);
  await startScheduler(host);
  await host.run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted");
  host.env["NODE_EXTRA_CA_CERTS"] = authority;
  cacheNames(host, "");
  await host.spawnOwn("kubelet", dir);
}
