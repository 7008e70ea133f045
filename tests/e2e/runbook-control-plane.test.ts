/**
 * Executes the steps of docs/kubernetes-control-plane.md for members on separate machines, with the real kubeadm, API
 * server and kubectl. This file plays the parts of systemd and of the kubelet.
 */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { type Program, Scope, waitFor } from "../support/index.ts";
import { canRunKubernetes, createHosts, type Host } from "./support/kubernetes/hosts.ts";
import { blocksOf, documentedSettings, forMember, names, read } from "./support/machines.ts";

const page = "kubernetes-control-plane.md";
const configMaps = "/api/v1/namespaces/default/configmaps";
const blockIn = (language: string): string =>
  new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, "ms").exec(read(page))?.[1] ?? "";
const documentedFlags = blockIn("text").trim().split("\n").sort();
const [issue, addUser] = blocksOf(page, "Start the members");
const [checkConnection] = blocksOf(page, "Create a control plane");

let scope: Scope;
let machines: Record<string, Host>;
let running: Record<string, Program>;
/** The `export` lines of the operator's shell. */
let exported: string;

async function shell(name: string, commands: string): Promise<string> {
  const { code, stdout, stderr } = await machines[name].run("sh", "-ec", exported + commands);
  const logs = Object.entries(running).map(([one, program]) => `${one}:\n${program.tail(8)}`);
  expect(code, [commands, stdout, stderr, ...logs].join("\n")).toBe(0);
  return stdout;
}

/** Runs a block of the manual on a machine. Returns its output. */
async function run(name: string, block: string): Promise<string> {
  let output = "";
  for (const [i, part] of block.split(/^systemctl (\w+) .*$/m).entries()) {
    if (i % 2 === 0) output += await shell(name, part);
    else if (part === "stop") await running[name].stop(45_000);
    else running[name] = machines[name].spawn("sh", "-c", "set -a; . /etc/quorate/member.env; exec quorate start");
  }
  return output;
}

const eventually = (name: string, commands: string, expected: RegExp): Promise<boolean> =>
  waitFor(
    `${commands} to print ${expected}`,
    async () => expect(await shell(name, commands)).toMatch(expected) ?? true,
    {
      timeoutMs: 90_000,
    },
  );

const copy = (path: string, from: string, to: string): void =>
  cpSync(join(machines[from].home, path), join(machines[to].home, path), { recursive: true });

/** Creates m1 to m3, and the control-plane node `node`. */
async function createMachines(): Promise<void> {
  [scope, running, exported] = [new Scope(), {}, ""];
  const hosts = await createHosts(scope, [...names, "node"]);
  machines = Object.fromEntries(hosts.map((host) => [host.name, host]));
}

/** Starts members that wait for their cluster, and gives the node its credentials. */
async function startMembers(): Promise<void> {
  await shell("node", blocksOf("security.md")[0]);
  for (const name of names) {
    copy("cluster.pem", "node", name);
    await shell(name, `cat > /etc/quorate/member.env <<END\n${forMember(documentedSettings("systemd.md"), name)}END`);
    await run(name, blocksOf("systemd.md", "Prepare the machines")[0]);
  }
  await membersWait();
  await run("m1", issue);
  copy("apiserver", "m1", "node");
  await shell("node", "mkdir -p /etc/kubernetes/pki; mv apiserver /etc/kubernetes/pki/quorate");
}

const membersWait = () =>
  Promise.all(names.map((name) => running[name].waitForOutput(/waits for its cluster/, 60_000)));

/** Runs the phases of `kubeadm init` that need no kubelet. */
async function kubeadmInit(settings: object): Promise<void> {
  const apiVersion = "kubeadm.k8s.io/v1beta4";
  const kubernetesVersion = (await shell("node", "kubeadm version -o short")).trim();
  const documents = [
    { apiVersion, kind: "InitConfiguration", localAPIEndpoint: { advertiseAddress: "10.0.0.4" } },
    { apiVersion, kind: "ClusterConfiguration", kubernetesVersion, encryptionAlgorithm: "ECDSA-P256", ...settings },
  ];
  writeFileSync(join(machines.node.home, "kubeadm.yaml"), documents.map((one) => stringify(one)).join("---\n"));
  for (const phase of ["certs all", "kubeconfig all", "etcd local", "control-plane apiserver"])
    await shell("node", `kubeadm init phase ${phase} --config kubeadm.yaml`);
}

/** Starts the command of a static pod. Returns its flags. */
async function startPod(name: string, ...moreFlags: string[]): Promise<string[]> {
  const manifest = parse(await shell("node", `cat /etc/kubernetes/manifests/${name}.yaml`));
  const [command, ...flags] = manifest.spec.containers[0].command;
  running[name] = machines.node.spawn(command === "etcd" ? "etcd-3.6" : command, ...flags, ...moreFlags);
  return flags;
}

async function startApiServer(...moreFlags: string[]): Promise<string[]> {
  const flags = await startPod("kube-apiserver", ...moreFlags);
  await eventually("node", "kubectl get --raw /readyz && kubectl get namespace default kube-system", /^ok/);
  return flags.filter((flag) => flag.startsWith("--etcd-")).sort();
}

/** Creates a ConfigMap. An attempt that has timed out may have created it already. */
const create = (name: string) =>
  eventually(
    "node",
    `kubectl --request-timeout=5s create configmap ${name} || kubectl --request-timeout=5s get configmap ${name}`,
    new RegExp(name),
  );

/** Waits until the cache of the API server has exactly these ConfigMaps, and checks that a consistent list agrees. */
async function expectConfigMaps(...expected: string[]): Promise<void> {
  const list = async (query: string) => {
    const text = await shell("node", `kubectl get --raw '${configMaps}${query}'`);
    expect(JSON.parse(text).items.map(({ metadata }) => metadata.name)).toEqual(expected.toSorted());
    return true;
  };
  await waitFor("the cache of the API server", () => list("?resourceVersion=0"), { timeoutMs: 90_000 });
  await list("");
}

const watchConfigMaps = () => machines.node.spawn("kubectl", "get", "--raw", `${configMaps}?watch=1`);

describe.skipIf(!canRunKubernetes)("the guide for the control plane of Kubernetes", { timeout: 400_000 }, () => {
  beforeEach(createMachines, 60_000);
  afterEach(() => scope.close());

  test("a new API server keeps serving after a recovery and a restore, and compacts the history", async () => {
    await startMembers();
    const [bootstrap, addOperator] = blocksOf("systemd.md", "Bootstrap the cluster");
    await run("m1", bootstrap);
    exported = (bootstrap.match(/^export .*\n/gm) ?? []).join("");
    await run("m1", "quoratectl member status --can-stop m1 --wait 1m");
    await run("m1", `${addOperator}${addUser}quoratectl user add root --no-password; quoratectl auth enable`);

    await kubeadmInit(parse(blockIn("yaml")));
    // Other checks fail here, for example the one for a container runtime.
    const preflight =
      "kubeadm init phase preflight --config kubeadm.yaml --ignore-preflight-errors=all -v=1 2>&1 || true";
    const checks = await shell("node", preflight);
    expect(checks).toContain("validating the external etcd version");
    expect(checks).not.toContain("ExternalEtcdVersion");
    expect(await startApiServer()).toEqual(documentedFlags);
    expect(await run("node", checkConnection)).toBe("ok");
    await create("first");

    for (const name of ["m2", "m3"]) await running[name].kill();
    const refused = await machines.node.run("kubectl", "--request-timeout=3s", "delete", "configmap", "absent");
    expect(refused.code).toBe(1);
    expect(refused.stderr).not.toContain("NotFound");
    await run("m1", `echo yes | ${blocksOf(page, "A lost quorum")[1]}`);
    await create("recovered");
    await expectConfigMaps("first", "recovered");
    for (const name of ["m2", "m3"]) await run(name, "rm -r /var/lib/quorate/data\nsystemctl start quorate");
    await run("m1", "quoratectl member status --can-stop m1 --wait 1m");

    const [save, restore] = blocksOf("backup.md", "Save a snapshot");
    await run("m1", save);
    await create("dropped");
    await expectConfigMaps("first", "recovered", "dropped");
    const watch = watchConfigMaps();
    await watch.waitForOutput(/dropped/);
    const [, stop, empty] = blocksOf("backup.md", "Restore a cluster");
    for (const block of [stop, empty]) await Promise.all(names.map((name) => run(name, block)));
    await membersWait();
    await run("m1", restore);
    await expectConfigMaps("first", "recovered");
    await watch.waitForExit(90_000);
    await create("restored");
    await expectConfigMaps("first", "recovered", "restored");

    // Only now, because a compaction would also make the API server refill its cache.
    const { header } = JSON.parse(await shell("m1", "quoratectl get absent -w json"));
    const readOld = `quoratectl get absent --rev ${header.revision} 2>&1`;
    await shell("m1", readOld);
    await running["kube-apiserver"].kill();
    await startApiServer("--etcd-compaction-interval=1s");
    await eventually("m1", `${readOld} || true`, /required revision has been compacted/);
  });

  test("a control plane moves from kubeadm's own etcd to Quorate with its objects", async () => {
    await startMembers();
    await kubeadmInit({});
    await startPod("etcd");
    await startApiServer();
    await shell("node", "kubeadm init phase upload-config kubeadm --config kubeadm.yaml");
    await create("old");
    const readOld = "kubectl get configmap old -o json";
    const before = await shell("node", readOld);

    const [stopApiServer, save, bootstrap, switchOver, edit] = blocksOf(page, "Move to separate machines");
    await run("node", stopApiServer);
    expect(await shell("node", "ls /etc/kubernetes/manifests")).toBe("etcd.yaml\n");
    await running["kube-apiserver"].kill();
    await run("node", save);
    copy("etcd.db", "node", "m1");
    await run("m1", bootstrap);
    await run("node", switchOver);
    expect(await shell("node", "ls /etc/kubernetes/manifests")).toBe("kube-apiserver.yaml\n");
    await running.etcd.kill();
    expect(await startApiServer()).toEqual(documentedFlags);
    expect(await shell("node", readOld)).toBe(before);
    await create("new");
    await expectConfigMaps("old", "new");

    const readStored = "kubectl -n kube-system get configmap kubeadm-config -o yaml";
    const stored = parse(await shell("node", readStored));
    const settings = parse(stored.data.ClusterConfiguration);
    expect(settings.etcd).toHaveProperty("local");
    stored.data.ClusterConfiguration = stringify({ ...settings, ...parse(blockIn("yaml")) });
    writeFileSync(join(machines.node.home, "edited.yaml"), stringify(stored));
    await run("node", `KUBE_EDITOR="cp edited.yaml" ${edit}`);
    expect(parse(parse(await shell("node", readStored)).data.ClusterConfiguration).etcd).toEqual(
      parse(blockIn("yaml")).etcd,
    );
  });

  test("an API server keeps its objects and watches while Quorate replaces each member of its external etcd", async () => {
    const serve = (name: string, program: string) => {
      const settings = forMember(documentedSettings("etcd-flags.md"), name).trim().split("\n");
      running[name] = machines[name].spawn("env", ...settings, program);
    };
    for (const name of names) serve(name, "etcd-3.6");
    const endpoints = names.map((_name, i) => `http://10.0.0.${i + 1}:2379`);
    exported = `export ETCDCTL_ENDPOINTS=${endpoints.join()}\n`;
    await kubeadmInit({ etcd: { external: { endpoints } } });
    await startApiServer();
    await create("old");
    const watch = watchConfigMaps();
    await watch.waitForOutput(/"name":"old"/);

    for (const name of names) {
      await run(name, `quoratectl member status --can-stop ${name} --wait 1m`);
      await running[name].stop();
      await create(`without-${name}`);
      serve(name, "quorate");
      await run(name, "quoratectl member status --wait 1m");
    }
    await create("new");
    await expectConfigMaps("old", ...names.map((name) => `without-${name}`), "new");
    await watch.waitForOutput(/without-m1.*without-m2.*without-m3.*"name":"new"/s);
  });
});
