/** Machines for the commands of kubeadm. Each has its own network, `/etc` and `/var`, so the commands run unchanged. */
import { mkdirSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { expect } from "vitest";
import { ownBinary, realBinary, type Scope, waitFor } from "../../../support/index.ts";
import { canHaveOwnNetwork, type Machine, OwnNetwork } from "../../../support/own-network.ts";

const programs = ["kubeadm", "kube-apiserver", "kubectl", "etcd-3.6"].map(realBinary);

export const canRunKubernetes: boolean = canHaveOwnNetwork && !programs.includes(undefined);

export interface Host extends Machine {
  readonly address: string;
  /** The path at which the test sees the `/etc/kubernetes` of this host. */
  readonly kubernetesDir: string;
}

/** Creates hosts at 10.0.0.1, 10.0.0.2 and so on. They find the commands of Quorate and Kubernetes in their PATH. */
export async function createHosts(scope: Scope, names: readonly string[]): Promise<Host[]> {
  const network = new OwnNetwork(scope);
  const hosts: Host[] = [];
  for (const [i, name] of names.entries()) {
    const machine = await network.add(name);
    const host = { ...machine, address: `10.0.0.${i + 1}`, kubernetesDir: join(machine.home, "etc-kubernetes") };
    mkdirSync(host.kubernetesDir);
    // With an empty /run, kubeadm finds no container runtime and no systemd of the real machine.
    await shellAt(
      host,
      `ip address flush eth0; ip address add ${host.address}/24 dev eth0
      mount -t tmpfs none /run
      for dir in /etc /var; do
        mkdir -p /run/upper$dir /run/work$dir
        mount -t overlay none -o lowerdir=$dir,upperdir=/run/upper$dir,workdir=/run/work$dir $dir
      done
      for dir in /etc/quorate /var/lib/quorate /var/lib/etcd /var/lib/kubelet /var/backups; do
        mkdir -p $dir; mount -t tmpfs none $dir
      done
      mkdir -p /etc/kubernetes; mount --bind etc-kubernetes /etc/kubernetes
      id quorate || echo quorate:x:64999:64999::/:/bin/false >> /etc/passwd`,
    );
    hosts.push(host);
  }
  const folders = [ownBinary("quorate"), process.execPath, ...programs].map(dirname);
  network.env = {
    PATH: [...folders, "/usr/bin", "/bin"].join(delimiter),
    KUBECONFIG: "/etc/kubernetes/super-admin.conf",
    KUBECACHEDIR: scope.dir("kubectl"),
    QUORATE_MEMORY_LIMIT: "512MiB",
  };
  return hosts;
}

/** Runs commands, each of which must succeed. Returns their stdout. */
export async function shellAt(host: Machine, commands: string): Promise<string> {
  const { code, stdout, stderr } = await host.run("sh", "-ec", commands);
  expect(code, `on ${host.name}:\n${commands}\n${stdout}\n${stderr}`).toBe(0);
  return stdout;
}

/** Repeats commands until they succeed. Returns their stdout. */
export const eventuallyAt = (host: Machine, commands: string): Promise<string> =>
  waitFor(`${commands} to succeed`, () => shellAt(host, commands), { timeoutMs: 120_000, intervalMs: 1000 });
