/**
 * Executes the steps of docs/kubernetes-control-plane.md for kubeadm's default layout: three nodes, each with a member,
 * an API server, a controller manager and a scheduler. The tests share one control plane, and build on each other.
 */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Scope, waitFor } from "../support/index.ts";
import { ApiLoad } from "./support/kubernetes/api-load.ts";
import { ControlPlane } from "./support/kubernetes/control-plane.ts";
import { canRunKubernetes, createHosts, eventuallyAt, type Host, shellAt } from "./support/kubernetes/hosts.ts";
import { expectNamespaceUndone } from "./support/kubernetes/namespace-undo.ts";
import { blocksOf, names, read } from "./support/machines.ts";

const page = "kubernetes-control-plane.md";
const [credentials, prepare, writePatch, toQuorate] = blocksOf(page, "Replace etcd on the same nodes");
const [toEtcd] = blocksOf(page, "Return to etcd");
const patches = "/etc/kubernetes/patches";
const timeout = 600_000;

const scope = new Scope();
let nodes: Host[];
let plane: ControlPlane;
let etcdImages: unknown[];

const run = (node: Host, block: string) => shellAt(node, credentials + block);
const eventually = (node: Host, block: string) => eventuallyAt(node, credentials + block);
const memberOf = (node: Host) => plane.podsOf(node).container("etcd");
const programs = () => nodes.map((node) => memberOf(node)?.command);
const kubectlAt = (node: Host) => `kubectl --server https://${node.address}:6443 --request-timeout=10s`;
const takeFaults = () => nodes.flatMap((node) => plane.podsOf(node).faults.splice(0));
const fileOf = (node: Host, path: string) => readFileSync(join(node.kubernetesDir, path), "utf8");
const images = () => nodes.map((node) => /image: .*/.exec(fileOf(node, "manifests/etcd.yaml"))?.[0]);

/** Returns the members, each as its name and its role. */
async function members(): Promise<string[]> {
  const list = JSON.parse(await run(nodes[0], "quoratectl member list -w json"));
  return list.members.map(({ name, isLearner }) => `${name} ${isLearner ? "learner" : "voter"}`).sort();
}

async function leaderLast(): Promise<Host[]> {
  const table = await run(nodes[0], "quoratectl endpoint status --cluster -w json");
  const { Endpoint } = JSON.parse(table).find(({ Status }) => Status.leader === Status.header.member_id);
  const leads = (node: Host) => Number(Endpoint === `https://${node.address}:2379`);
  return nodes.toSorted((a, b) => leads(a) - leads(b));
}

async function expectProbesToPass(node: Host): Promise<void> {
  await expect
    .poll(() => [...(memberOf(node)?.passed ?? [])].sort(), { timeout: 60_000 })
    .toEqual(["livenessProbe", "readinessProbe", "startupProbe"]);
}

/** Checks that the controller manager creates the pod of a Deployment, and that the scheduler decides about it. */
async function expectControllersToWork(name: string): Promise<void> {
  await shellAt(nodes[0], `kubectl create deployment ${name} --image=registry.example.com/${name}`);
  await eventuallyAt(nodes[0], `kubectl get pods -l app=${name} -o yaml | grep 'type: PodScheduled'`);
}

/** Runs a block on one node after the other under load. No call may fail, and no probe. */
async function swapUnderLoad(block: string, program: string): Promise<void> {
  const apiServers = () => nodes.map((node) => plane.podsOf(node).container("kube-apiserver")?.program.pid);
  const before = apiServers();
  takeFaults(); // Earlier tests kill members on purpose.
  const load = await ApiLoad.start(nodes[0], nodes, `to-${program}`);
  for (const node of await leaderLast()) {
    await run(node, block);
    expect(memberOf(node)?.command).toBe(program);
    await expectProbesToPass(node);
  }
  await expectControllersToWork(`on-${program}`);
  const calls = await load.finish();
  expect(takeFaults()).toEqual([]);
  expect(apiServers()).toEqual(before);
  const longestMs = Math.max(...calls.map(({ durationMs }) => durationMs));
  console.log(`to ${program}: none of ${calls.length} calls failed, and the longest took ${longestMs} ms`);
}

/** Runs a block that takes the manifest of the member away, and waits as the operator does with `crictl ps`. */
async function stopMembers(hosts: Host[], block: string): Promise<void> {
  for (const node of hosts) await run(node, block);
  await waitFor("the members to stop", () => hosts.every((node) => !memberOf(node)), { timeoutMs: 60_000 });
}

describe.skipIf(!canRunKubernetes)("the guide for kubeadm's default layout", { timeout }, () => {
  beforeAll(async () => {
    nodes = await createHosts(scope, names);
    plane = await ControlPlane.init(scope, nodes[0], { kubernetesVersion: "v1.34.0" });
    for (const node of nodes.slice(1)) await plane.join(node);
  }, timeout);
  afterAll(() => scope.close(), 120_000);
  beforeEach(({ onTestFailed }) =>
    onTestFailed(() => {
      for (const node of nodes) console.log(`${node.name}:\n${memberOf(node)?.program.tail(5)}`);
      console.log(takeFaults());
    }),
  );

  test("no API call and no probe fails while Quorate replaces kubeadm's etcd on each node", async () => {
    expect(programs()).toEqual(["etcd", "etcd", "etcd"]);
    etcdImages = images();
    await expectControllersToWork("first");
    await run(nodes[0], prepare);
    for (const node of nodes) await run(node, writePatch);
    await swapUnderLoad(toQuorate, "quorate");
    await run(nodes[0], `quoratectl member status --can-stop ${nodes[0].name} --wait 1m`);
  });

  test("usage and top show the objects of Kubernetes with kubeadm's certificates", async () => {
    const [usage, top, byNamespace] = blocksOf(page, "Find what fills or loads the store")[0].trim().split("\n");
    expect(await run(nodes[0], usage)).toContain("/registry/configmaps/to-quorate/");
    expect(await run(nodes[0], top)).toMatch(/kube-apiserver-etcd-client.*\/registry\/leases\//s);
    expect(await run(nodes[0], byNamespace)).toMatch(/\(total\)\n.* to-quorate\n/s);
  });

  test("a namespace that is deleted under load comes back from the backup after a compaction", async () => {
    const [m1] = nodes;
    const target = "/var/backups/quorate";
    await run(m1, blocksOf(page, "Back up")[0]);
    const settings = read("backup.md").match(/^ETCDCTL_(ENDPOINTS|CREDENTIALS)=\S+$/gm);
    const agent = m1.spawn("env", ...settings, "quoratectl", "backup", "run", target);
    await agent.waitForOutput(/saved a snapshot/, 120_000);
    const load = await ApiLoad.start(m1, nodes, "busy");
    const [history] = blocksOf(page, "Bring a deleted namespace back")[0].split("\n");
    const meanwhile = async () => {
      await load.progress();
      await eventually(m1, `${history} | grep delete`);
      const [{ Status }] = JSON.parse(await run(m1, "quoratectl endpoint status -w json"));
      await load.progress();
      await run(m1, `quoratectl compact ${Status.header.revision}`);
      expect(await run(m1, "quoratectl undo --namespace shop --yes 2>&1 || true")).toContain("Add --from");
    };
    await expectNamespaceUndone((commands) => run(m1, commands), { target, meanwhile });
    await load.finish();
    await agent.stop();
  });

  test("kubeadm upgrade keeps Quorate with the patch or without its etcd step, and otherwise starts etcd", async () => {
    const [m1, m2, m3] = nodes;
    const version = (await run(m1, "kubeadm version -o short")).trim();
    const certificateOf = (node: Host) => fileOf(node, "pki/etcd/peer.crt");
    const before = nodes.map(certificateOf);
    const upgrade = async (node: Host, words: string) => {
      // These phases need a container runtime, a kubelet or a registry.
      await run(node, `kubeadm upgrade ${words} --skip-phases preflight,kubelet-config,addon,post-upgrade`);
      expect(fileOf(node, "manifests/kube-apiserver.yaml")).toContain(`kube-apiserver:${version}`);
      await eventually(node, `quoratectl endpoint health --cluster; ${kubectlAt(node)} get --raw /readyz`);
    };
    await upgrade(m1, `apply ${version} --yes --patches ${patches}`);
    await upgrade(m2, "node --etcd-upgrade=false");
    await upgrade(m3, "node");
    expect(programs()).toEqual(["quorate", "quorate", "etcd"]);
    expect(nodes.map((node, i) => certificateOf(node) !== before[i])).toEqual([true, false, true]);
    await upgrade(m3, `node --patches ${patches}`);
    expect(programs()).toEqual(["quorate", "quorate", "quorate"]);
    for (const node of nodes) await expectProbesToPass(node);
    expect(takeFaults()).toEqual([]);
  });

  test("a member uses the certificates of kubeadm certs renew without a restart", async () => {
    const [m1] = nodes;
    const [, renew] = /`(kubeadm certs renew .*?)`/.exec(read(page));
    const serial = "openssl x509 -noout -serial";
    const served = `openssl s_client -connect 127.0.0.1:2379 -cert $ETCDCTL_CERT -key $ETCDCTL_KEY </dev/null | ${serial}`;
    const [before, { pid }] = [await run(m1, served), memberOf(m1).program];
    await run(m1, renew);
    await eventually(m1, `test "$(${served})" = "$(${serial} -in $pki/server.crt)"`);
    expect(await run(m1, served)).not.toBe(before);
    await run(m1, "quoratectl endpoint health --cluster");
    expect(memberOf(m1).program.pid).toBe(pid);
  });

  test("a snapshot is restored on kubeadm's nodes without a cluster key, and the API servers follow", async () => {
    const [m1] = nodes;
    await run(m1, "kubectl create configmap saved; quoratectl snapshot save etcd.db; kubectl create configmap dropped");
    const [stop, plan, start] = blocksOf(page, "Restore");
    await stopMembers(nodes, stop);
    const printed = await run(m1, plan);
    for (const node of nodes) {
      if (node !== m1) cpSync(join(m1.home, "etcd.db"), join(node.home, "etcd.db"));
      const command = printed.split("\n").find((line) => line.includes(` --name ${node.name}`));
      await run(node, `${command} --data-dir /var/lib/etcd/restored`);
      await run(node, start);
    }
    await eventually(m1, "quoratectl endpoint health --cluster");
    for (const node of nodes) {
      const cached = `${kubectlAt(node)} get --raw '/api/v1/namespaces/default/configmaps?resourceVersion=0' > cached`;
      await eventually(node, `${cached}; grep -q '"saved"' cached; ! grep -q '"dropped"' cached`);
    }
    await expectControllersToWork("restored");
  });

  test("kubeadm reset removes a member of Quorate, and kubeadm join with the patch adds one", async () => {
    const [m1, , m3] = nodes;
    await run(m3, "kubeadm reset --force");
    expect(await members()).toEqual(["m1 voter", "m2 voter"]);
    expect(await run(m3, "ls -A /var/lib/etcd")).toBe("");
    await waitFor("the member to stop", () => !memberOf(m3), { timeoutMs: 60_000 });
    await run(m1, "kubectl delete node m3");
    await plane.join(m3, { patches: { directory: patches } });
    expect(await members()).toEqual(["m1 voter", "m2 voter", "m3 voter"]);
    expect(programs()).toEqual(["quorate", "quorate", "quorate"]);
    await expectProbesToPass(m3);
  });

  test("a lost quorum is recovered with kubeadm's peer certificate, and empty nodes join", async () => {
    const [m1, ...lost] = nodes;
    await run(m1, "kubectl create configmap kept");
    for (const node of lost) await run(node, "rm /etc/kubernetes/manifests/*");
    for (const node of lost) await memberOf(node)?.program.kill();
    await stopMembers(lost, "rm -r /var/lib/etcd/* /etc/kubernetes/pki /etc/kubernetes/*.conf");
    expect((await m1.run("sh", "-c", `${credentials}quoratectl endpoint health`)).code).toBe(1);
    await run(m1, blocksOf(page, "A lost quorum")[0].replace("quorate recover", "echo yes | $&"));
    await eventually(m1, `${kubectlAt(m1)} get configmap kept`);
    await run(m1, "kubectl delete node m2 m3");
    for (const node of lost) await plane.join(node, { patches: { directory: patches } });
    expect(await members()).toEqual(["m1 voter", "m2 voter", "m3 voter"]);
    await expectControllersToWork("recovered");
  });

  test("no API call and no probe fails while etcd replaces Quorate on each node", async () => {
    expect(programs()).toEqual(["quorate", "quorate", "quorate"]);
    await swapUnderLoad(toEtcd, "etcd");
    expect(images()).toEqual(etcdImages);
  });
});
