/** Executes "After kubectl delete namespace" of docs/reference/backup.md on the store of a real control plane. */
import { expect } from "vitest";
import { blocksOf } from "../e2e/support/machines.ts";
import { waitFor } from "../support/index.ts";
import { withoutControllers } from "./control-plane.ts";
import type { Host } from "./host.ts";

const patient = { timeoutMs: 180_000, intervalMs: 1000 };
const labels = { app: "web" };
const pod = { containers: [{ name: "web", image: "none" }], schedulingGates: [{ name: "never" }] };
const items = [
  ...Array.from({ length: 300 }, (_, at) => ({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: `map-${at}` } })),
  {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "web" },
    spec: { replicas: 2, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  },
];

export async function expectNamespaceUndone(host: Host): Promise<void> {
  const inStore = "export ETCDCTL_COMMAND_TIMEOUT=1m\n";
  const columns = "custom-columns=K:.kind,N:.metadata.name,U:.metadata.uid,D:.metadata.deletionTimestamp";
  const objects = () =>
    host.run(`kubectl get ns shop -o ${columns}; kubectl -n shop get cm,sa,deploy,rs,pods -o ${columns}`);
  await host.run("kubectl create namespace shop");
  await host.run(
    "kubectl -n shop create --validate=false -f -",
    JSON.stringify({ apiVersion: "v1", kind: "List", items }),
  );
  await waitFor("the pods", async () => /kube-root-ca.*^Pod.*^Pod/ms.test(await objects()), patient);
  const before = await objects();
  await host.run("kubectl delete namespace shop --timeout=3m; kubectl create configmap later");

  const [search, undo] = blocksOf("reference/backup.md", "After kubectl delete namespace")[0].split("\n");
  const { stderr } = await host.try(inStore + search);
  const [, revision] = /there:\n +3\d\d keys one by one.*\n +--revisions (\S+)/.exec(stderr) ?? expect.fail(stderr);
  await withoutControllers(host, () => host.run(`${inStore}${undo.replace("41", revision)} --yes`));
  await expect.poll(objects, { timeout: patient.timeoutMs, interval: 1000 }).toBe(before);
  // When this has ended, the controllers have had their turn to delete something again.
  await host.run(
    "kubectl create namespace other; kubectl delete namespace other --timeout=3m; kubectl delete configmap later",
  );
  expect(await objects()).toBe(before);
  await host.run("kubectl -n shop delete deployment web");
}
