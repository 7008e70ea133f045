/** The commands for the keys of Kubernetes, at a control plane that has real etcd, another prefix and encryption. */
import { describe, expect, onTestFinished, test } from "vitest";
import { Scope } from "../support/index.ts";
import { startEncryptingPlane } from "./support/kubernetes/encrypting-plane.ts";
import { canRunKubernetes } from "./support/kubernetes/hosts.ts";
import { expectNamespaceUndone } from "./support/kubernetes/namespace-undo.ts";

/** @param resource what the API server encrypts. */
function start(resource: string) {
  const scope = new Scope();
  onTestFinished(() => scope.close(), 120_000);
  return startEncryptingPlane(scope, resource);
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

  test("if all objects are encrypted, undo finds the mark before a running pod, or asks for a time", async () => {
    const { run, attempt, eventually, restart } = await start("*.*");
    const columns = "-o custom-columns=N:.metadata.name,U:.metadata.uid,D:.metadata.deletionTimestamp";
    const objects = () => run(`kubectl get ns shop ${columns}; kubectl -n shop get deploy,rs,pods,sa,svc ${columns}`);
    await run(`kubectl create namespace shop; kubectl label namespace shop team=a
      kubectl -n shop create deployment web --image none; kubectl -n shop expose deployment web --port 80`);
    await eventually(
      `kubectl -n shop get pods | grep web; kubectl -n shop run placed --image none --overrides '{"spec":{"nodeName":"m1"}}'`,
    );
    const before = await objects();
    /** Plays the kubelet, which stops the pod only after the controller has written the status of the namespace. */
    const deleteShop = async () => {
      await run("kubectl delete namespace shop --wait=false");
      await eventually("kubectl get namespace shop -o yaml | grep NamespaceContentRemaining");
      await run("kubectl -n shop delete pod placed --force; kubectl wait --for=delete namespace/shop --timeout=3m");
    };
    const expectBack = async (flags: string) => {
      const undo = `quoratectl undo --namespace shop ${flags}`;
      expect(await attempt(`${undo} </dev/null`)).toContain("Stop kube-controller-manager");
      await restart("kube-controller-manager", () => run(`${undo} --yes`));
      await run("kubectl create namespace other; kubectl delete namespace other --timeout=100s");
      expect(await objects()).toBe(before);
      expect(await run(`${undo} --yes`)).toContain("Nothing to undo");
    };
    await deleteShop();
    await expectBack("");
    await eventually("kubectl get ipaddresses | grep shop/web");

    await run(`kubectl annotate namespace shop long=${"x".repeat(1000)}`);
    const { header } = JSON.parse(await run("quoratectl get x -w json"));
    await deleteShop();
    expect(await attempt("quoratectl undo --namespace shop --yes")).toMatch(
      /cannot be found for sure[^]*--to-time[^]*exit 1$/,
    );
    await expectBack(`--to-revision ${header.revision}`);
  });
});
