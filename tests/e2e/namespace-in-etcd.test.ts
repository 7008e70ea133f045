/** The commands for the keys of Kubernetes, at a control plane that has real etcd, another prefix and encryption. */
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { Scope, waitFor } from "../support/index.ts";
import { ControlPlane } from "./support/kubernetes/control-plane.ts";
import { canRunKubernetes, createHosts, eventuallyAt, shellAt } from "./support/kubernetes/hosts.ts";
import { expectNamespaceUndone } from "./support/kubernetes/namespace-undo.ts";

const pki = "/etc/kubernetes/pki";
const credentials = `export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_COMMAND_TIMEOUT=1m ETCDCTL_CACERT=${pki}/etcd/ca.crt \\
  ETCDCTL_CERT=${pki}/apiserver-etcd-client.crt ETCDCTL_KEY=${pki}/apiserver-etcd-client.key\n`;

/** @param resource what the API server encrypts. */
async function start(resource: string) {
  const scope = new Scope();
  onTestFinished(() => scope.close(), 120_000);
  const [node] = await createHosts(scope, ["m1"]);
  const providers = [{ secretbox: { keys: [{ name: "a", secret: randomBytes(32).toString("base64") }] } }];
  const encryption = {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [{ resources: [resource], providers }],
  };
  mkdirSync(join(node.kubernetesDir, "pki"));
  writeFileSync(join(node.kubernetesDir, "pki/encryption.json"), JSON.stringify(encryption));
  const extraArgs = [
    { name: "etcd-prefix", value: "/k8s/prod" },
    { name: "encryption-provider-config", value: `${pki}/encryption.json` },
  ];
  const plane = await ControlPlane.init(scope, node, { apiServer: { extraArgs } });
  return { node, pods: plane.podsOf(node), run: (commands: string) => shellAt(node, credentials + commands) };
}

describe.skipIf(!canRunKubernetes)("Kubernetes on etcd", { timeout: 900_000 }, () => {
  test("undo brings a namespace with an encrypted Secret back, and history and usage know its objects", async () => {
    const { run } = await start("secrets");
    const output = await expectNamespaceUndone(run);
    expect(output).toContain("Secret (encrypted)");
    expect(output).not.toContain("Stop kube-controller-manager");
    expect(await run("quoratectl history /k8s/prod/namespaces/shop")).toMatch(
      /\(Namespace, last manager kubectl-create, .* delete *\n.*\(Namespace, marked for deletion, last manager kube-controller-manager/s,
    );
    const usage = await run("quoratectl usage --by-namespace");
    expect(usage).toMatch(/NAMESPACE\n100 % .* \(total\)\n/);
    for (const name of ["shop", "kube-system", "(cluster-wide)"]) expect(usage).toContain(` ${name}\n`);
  });

  test("if all objects are encrypted, undo asks to stop the controllers, and then brings a namespace back", async () => {
    const { node, pods, run } = await start("*.*");
    const columns = "-o custom-columns=N:.metadata.name,U:.metadata.uid,D:.metadata.deletionTimestamp";
    const objects = () => run(`kubectl get ns shop ${columns}; kubectl -n shop get deploy,rs,pods,sa,svc ${columns}`);
    await run(`kubectl create namespace shop; kubectl label namespace shop team=a
      kubectl -n shop create deployment web --image none; kubectl -n shop expose deployment web --port 80`);
    await eventuallyAt(node, "kubectl -n shop get pods | grep web");
    const before = await objects();
    await run("kubectl delete namespace shop --timeout=3m");
    expect(await run("quoratectl undo --namespace shop </dev/null || true")).toContain("Stop kube-controller-manager");
    await run("cd /etc/kubernetes; mv manifests/kube-controller-manager.yaml .");
    await waitFor("the controllers to stop", () => !pods.container("kube-controller-manager"), { timeoutMs: 60_000 });
    await run(`quoratectl undo --namespace shop --yes; cd /etc/kubernetes; mv kube-controller-manager.yaml manifests
      kubectl create namespace other; kubectl delete namespace other --timeout=100s`);
    expect(await objects()).toBe(before);
    await eventuallyAt(node, "kubectl get ipaddresses | grep shop/web");
  });
});
