/** Other ways into the chart than `helm install`. Each has its own release, on a node without a zone. */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { expect } from "vitest";
import { previousRelease } from "../releases/program.ts";
import { realBinary, repositoryRoot, waitFor } from "../support/index.ts";
import { commandsOf, patient, read, refusalOf } from "./commands.ts";
import { plainNode } from "./control-plane.ts";
import type { Host } from "./host.ts";
import { hostAddress } from "./programs/objects.ts";

const placed = { nodeSelector: { name: plainNode }, spread: { nodes: "ScheduleAnyway" }, minReadySeconds: 0 };

function valuesFile({ dir }: Host, name: string, values: object): string {
  writeFileSync(`${dir}/${name}.yaml`, JSON.stringify(values));
  return `${dir}/${name}.yaml`;
}

export async function leaveBitnami(host: Host): Promise<void> {
  const old = `${hostAddress}:3379`;
  const flags = [
    `--listen-client-urls=http://${old}`,
    `--advertise-client-urls=http://${old}`,
    "--listen-peer-urls=http://127.0.0.1:3380",
  ];
  const etcd = host.spawn(
    "etcd",
    realBinary("etcd-3.6") as string,
    "--data-dir=/run/etcd",
    "--bcrypt-cost=4",
    ...flags,
  );
  await etcd.waitForOutput(/ready to serve/, patient.timeoutMs);
  await host.run(`
    ctl() { quoratectl --endpoints=${old} --command-timeout=1m "$@"; }
    password='a: $(b) "c"'
    ctl put app/k moved; ctl user add root --new-user-password="$password"; ctl user add app:secret; ctl role add app
    ctl role grant-permission app read app/ --prefix; ctl user grant-role app app; ctl auth enable
    kubectl create secret generic etcd --from-literal=etcd-root-password="$password"`);
  const follow = (block: number): Promise<string> =>
    host.run(
      commandsOf("migrate", "From Bitnami's chart", block)
        .replace("helm install", `$& -f ${valuesFile(host, "store", placed)}`)
        .replaceAll("quoratectl", "$& --command-timeout=1m")
        .replace("etcd:2379", old),
    );
  await follow(0);
  const live = "for at in 0 1 2; do curl -sf store-quorate-$at.store-quorate.default.svc:2381/livez; done";
  await waitFor("three running pods", () => host.run(live), patient);
  await follow(1);
  const sum = await host.run("printf 'app/k\\nmoved\\n' | sha256sum");
  expect(await follow(2)).toBe(`${sum}app\nroot\n`.repeat(2));

  const status = async (): Promise<unknown> =>
    JSON.parse(await host.run("podman exec store-quorate-0 quoratectl --command-timeout=1m member status -w json"));
  const voter = { role: "voter", zone: plainNode };
  expect(await status()).toMatchObject({ members: [voter, voter, voter] });
  const shrink = "helm upgrade store deploy/chart --reset-then-reuse-values --set replicas=1";
  const refusal = await refusalOf(host, "store-quorate-prepare", host.run(`${shrink},auth.rootPasswordSecret=`));
  expect(refusal).toMatch(/requires the password of root.*auth.rootPasswordSecret/s);
  await host.run(`${shrink} --wait`);
  expect(await status()).toMatchObject({ members: [voter] });
  const app = "quoratectl --endpoints=store-quorate-client.default.svc:2379 --command-timeout=1m --user=app:secret";
  expect(await host.run(`${app} get app/k`)).toBe("app/k\nmoved\n");
  await expect(host.run(`${app} put app/k v`)).rejects.toThrow("permission denied");
  await host.run("helm uninstall store");
}

export async function upgradePreviousChart(host: Host): Promise<void> {
  // That chart asks for the image of its own release, which is not built here.
  const { version } = JSON.parse(read("package.json")) as { version: string };
  const values = valuesFile(host, "old", { ...placed, replicas: 1, image: { tag: version } });
  const ctl = "podman exec old-quorate-0 quoratectl --command-timeout=1m";
  await host.run(`
    git archive --prefix=previous/ ${previousRelease}:deploy/chart | tar x -C ~
    helm install old ~/previous -f ${values} --wait --wait-for-jobs
    ${ctl} put k kept`);
  const upgrade = "helm upgrade old deploy/chart --reuse-values --wait --wait-for-jobs";
  expect(await refusalOf(host, "other-prepare", host.run(`${upgrade} --set fullnameOverride=other`))).toContain(
    "would lose their volumes",
  );
  await host.run(`${upgrade} --set commonLabels.team=a,service.type=NodePort`);
  expect(await host.run(`${ctl} get k`)).toBe("k\nkept\n");
  expect(await host.run("kubectl get pods -l app.kubernetes.io/instance=old,team=a -o name")).toContain(
    "old-quorate-0",
  );

  // Without pods, the first hook cannot know that the volume has data.
  await host.run("helm uninstall old; kubectl wait --for=delete pod/old-quorate-0 --timeout=3m");
  const id = await host.run("kubectl get configmap old-quorate-founded -o jsonpath={.data.clusterId}");
  const restore = host.run(`helm install old deploy/chart -f ${values} --set-string init.replaces=${id}`);
  expect(await refusalOf(host, "old-quorate-confirm", restore)).toContain("has failed");
  expect(await host.run("cat ~/logs/old-quorate-init-*")).toContain("but the pods have one");
  await host.run("helm uninstall old");
}

export async function installAsSubchart(host: Host): Promise<void> {
  mkdirSync(`${host.dir}/shop/templates`, { recursive: true });
  cpSync(`${repositoryRoot}/deploy/chart`, `${host.dir}/shop/charts/quorate`, { recursive: true });
  valuesFile(host, "shop/Chart", { apiVersion: "v2", name: "shop", version: "1.0.0" });
  valuesFile(host, "shop/values", {
    quorate: { ...placed, replicas: 1, nameOverride: "etcd", tls: { keySecret: "shop-key" } },
  });
  await host.run(`
    quorateutl cluster-key new ~/cluster.pem
    kubectl create secret generic shop-key --from-file="$HOME/cluster.pem" --dry-run=client -o yaml > ~/shop/templates/key.yaml
    helm install shop ~/shop --wait`);
  expect(await host.run("kubectl get secrets,configmaps -l app.kubernetes.io/instance=shop -o name")).toBe(
    "secret/shop-etcd-user-app\nconfigmap/shop-etcd-founded\n",
  );
  expect(
    await host.run(
      "quoratectl --endpoints=shop-etcd-client.default.svc:2379 --cluster-key ~/cluster.pem --command-timeout=1m put k v",
    ),
  ).toBe("OK\n");
  await host.run("helm uninstall shop");
}

export async function syncRestoredNamespace(host: Host): Promise<void> {
  const commands = commandsOf("reference/chart", "Tools that render the chart").replaceAll("quorate", "sync-quorate");
  const sync = (result: string): Promise<string> =>
    host.run(`VALUES=${valuesFile(host, "sync", { ...placed, replicas: 1 })}; ${commands.trim()} &&
      kubectl wait --for=condition=${result} job -l app.kubernetes.io/name=sync-quorate-init --timeout=3m`);
  await host.run(`
    quorateutl cluster-key new ~/sync.pem
    kubectl create secret generic sync-quorate-key --from-file=cluster.pem="$HOME/sync.pem"
    kubectl create configmap sync-quorate-founded --from-literal=clusterId=a1`);
  await sync("failed");
  expect(await host.run("cat ~/logs/sync-quorate-init-*")).toContain("init.replaces=a1");
  await host.run("kubectl delete configmap sync-quorate-founded");
  await sync("complete");
  expect(await host.run("cat ~/logs/sync-quorate-init-*")).toContain("Bootstrapped cluster");
  await host.run("kubectl delete statefulset sync-quorate");
}
