/** Follows "After kubectl delete namespace" of docs/reference/backup.md at a real control plane, whose controllers run. */
import { expect } from "vitest";
import { waitFor } from "../../../support/index.ts";
import { blocksOf } from "../machines.ts";
import { apply, definitionOf, object, podsOf } from "./manifests.ts";

/** Runs commands in a shell that has kubectl and quoratectl, and returns their stdout. Each must succeed. */
type Shell = (commands: string) => Promise<string>;

const patient = { timeoutMs: 180_000, intervalMs: 1000 };
const widgets = definitionOf("widgets", "Widget", ["v1"]);
const claim = {
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
};
const shop = [
  ...Array.from({ length: 150 }, (_, at) => object("v1", "ConfigMap", `map-${at}`)),
  object("apps/v1", "Deployment", "web", { spec: podsOf("web") }),
  object("apps/v1", "StatefulSet", "db", { spec: { ...podsOf("db"), replicas: 1, volumeClaimTemplates: [claim] } }),
  object("v1", "Service", "web", { spec: { type: "NodePort", selector: { app: "web" }, ports: [{ port: 80 }] } }),
  object("example.com/v1", "Widget", "blue"),
];

async function createShop(run: Shell): Promise<void> {
  await run(`kubectl create namespace shop; kubectl create namespace team; ${apply("", widgets)}
    kubectl wait --for condition=established crd/widgets.example.com; ${apply("-n shop", ...shop)}`);
  const ownedBy = async (apiVersion: string, kind: string, name: string) => {
    const uid = await run(`kubectl -n shop get ${kind} ${name} -o jsonpath={.metadata.uid}`);
    return { ownerReferences: [{ apiVersion, kind, name, uid }] };
  };
  const password = object(
    "v1",
    "Secret",
    "password",
    { stringData: { a: "b" } },
    await ownedBy("example.com/v1", "Widget", "blue"),
  );
  await run(
    apply("-n shop", password, object("v1", "ConfigMap", "owned", {}, await ownedBy("v1", "Namespace", "shop"))),
  );
  await run(`kubectl -n shop delete configmap map-0; kubectl -n team create configmap shop
    kubectl create clusterrole shop --verb get --resource pods`);
}

/**
 * @param backup the target for `--from`, and what happens between the deletion and the undo. Without it, the cluster
 * still has the old revisions.
 * @returns the output of the undo.
 */
export async function expectNamespaceUndone(
  run: Shell,
  backup?: { readonly target: string; readonly meanwhile: () => Promise<unknown> },
): Promise<string> {
  const columns =
    "--no-headers -o custom-columns=K:.kind,N:.metadata.name,U:.metadata.uid,D:.metadata.deletionTimestamp";
  const objects = () =>
    run(`kubectl get ns shop ${columns}
      kubectl -n shop get cm,secret,sa,deploy,rs,sts,controllerrevisions,pods,pvc,svc,endpointslices,widgets ${columns}
      kubectl get ipaddresses --no-headers -o custom-columns=N:.metadata.name,P:.spec.parentRef.namespace | grep shop`);
  await createShop(run);
  await waitFor("the pods", async () => /kube-root-ca.*(^Pod .*){3}/ms.test(await objects()), patient);
  const before = await objects();
  await run(`kubectl delete namespace shop --wait=false; kubectl -n team delete configmap shop; kubectl delete clusterrole shop
    kubectl wait --for=delete namespace/shop --timeout=3m`);
  await backup?.meanwhile();

  const from = backup === undefined ? "" : ` --from ${backup.target}`;
  expect(await run(`quoratectl undo --all-keys${from} 2>&1 || true`)).toMatch(
    /:\n +the namespace shop .*\n +--namespace shop\n/,
  );
  const [undo] = blocksOf("reference/backup.md", "After kubectl delete namespace");
  const output = await run(`${undo.trim().replace(/ --from \S+/, from)} --yes || echo exit $?`);
  expect(output.match(/^(skip|gone|exit) .*/gm)).toEqual([
    expect.stringContaining('configmaps/shop/map-0": it was deleted just before its namespace'),
    "exit 7",
  ]);
  expect(output).toMatch(/^ConfigMap +151\n.*^Deployment +1\n.*^Pod +3\n.*^Widget +1\n/ms);
  await expect.poll(objects, { timeout: patient.timeoutMs, interval: 1000 }).toBe(before);
  // When this has ended, the controllers have had their turn to delete or create something.
  expect(
    await run("kubectl -n team get configmap shop --ignore-not-found; kubectl get clusterrole shop --ignore-not-found"),
  ).toBe("");
  await run("kubectl delete namespace team --timeout=3m");
  expect(await objects()).toBe(before);
  expect(await run("kubectl -n shop get secret password -o jsonpath={.data.a}")).toBe(btoa("b"));
  await run("kubectl -n shop scale deployment web --replicas 3");
  await waitFor("a new pod", async () => /(^Pod .*){4}/ms.test(await objects()), patient);
  await run("kubectl -n shop delete deployment/web statefulset/db");
  return output;
}
