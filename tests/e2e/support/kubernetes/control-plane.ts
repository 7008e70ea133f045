/**
 * A control plane that the real kubeadm sets up, with an API server, a controller manager and a scheduler on each node.
 *
 * ```ts
 * const [node, ...members] = await createHosts(scope, ["node", "m1", "m2", "m3"]);
 * const plane = await ControlPlane.init(scope, node, { etcd: { external: { endpoints } } });
 * const load = await ApiLoad.start(node, [node]);
 * ```
 */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import type { Scope } from "../../../support/index.ts";
import { eventuallyAt, type Host, shellAt } from "./hosts.ts";
import { StaticPods } from "./static-pods.ts";

const apiVersion = "kubeadm.k8s.io/v1beta4";
const sharedFiles = [
  ...["ca", "front-proxy-ca", "etcd/ca"].flatMap((name) => [`pki/${name}.crt`, `pki/${name}.key`]),
  "pki/sa.key",
  "pki/sa.pub",
  "super-admin.conf",
];

function writeConfig(host: Host, ...documents: object[]): void {
  const texts = documents.map((one) => stringify({ apiVersion, ...one }));
  writeFileSync(join(host.home, "kubeadm.yaml"), texts.join("---\n"));
}

export class ControlPlane {
  readonly #scope: Scope;
  readonly #first: Host;
  readonly #pods = new Map<Host, StaticPods>();

  private constructor(scope: Scope, first: Host) {
    this.#scope = scope;
    this.#first = first;
  }

  /**
   * Runs the phases of `kubeadm init` that need no container runtime. The first node stands in for the load balancer.
   *
   * @param settings fields of the `ClusterConfiguration`. Without `etcd`, kubeadm runs etcd as a static pod.
   */
  static async init(scope: Scope, host: Host, settings: object = {}): Promise<ControlPlane> {
    const plane = new ControlPlane(scope, host);
    writeConfig(
      host,
      { kind: "InitConfiguration", localAPIEndpoint: { advertiseAddress: host.address } },
      {
        kind: "ClusterConfiguration",
        kubernetesVersion: (await shellAt(host, "kubeadm version -o short")).trim(),
        controlPlaneEndpoint: `${host.address}:6443`,
        encryptionAlgorithm: "ECDSA-P256",
        ...settings,
      },
    );
    const phases = (...names: string[]) => names.map((name) => `kubeadm init phase ${name} --config kubeadm.yaml`);
    await shellAt(host, phases("certs all", "kubeconfig all", "etcd local", "control-plane all").join("\n"));
    plane.podsOf(host);
    await plane.#register(host);
    await shellAt(host, phases("upload-config all", "bootstrap-token", "mark-control-plane").join("\n"));
    return plane;
  }

  /**
   * Runs the phases of `kubeadm join --control-plane` that need no container runtime.
   *
   * @param settings fields of the `JoinConfiguration`.
   */
  async join(host: Host, settings: object = {}): Promise<void> {
    for (const file of sharedFiles) cpSync(join(this.#first.kubernetesDir, file), join(host.kubernetesDir, file));
    writeConfig(host, {
      kind: "JoinConfiguration",
      controlPlane: { localAPIEndpoint: { advertiseAddress: host.address } },
      discovery: { file: { kubeConfigPath: "/etc/kubernetes/super-admin.conf" } },
      ...settings,
    });
    const phase = (name: string) => shellAt(host, `kubeadm join phase ${name} --config kubeadm.yaml`);
    this.podsOf(host);
    await phase("control-plane-prepare all");
    await phase("etcd-join");
    await this.#register(host);
    await shellAt(
      host,
      `kubeadm init phase kubeconfig kubelet --kubernetes-version "$(kubeadm version -o short)" --apiserver-advertise-address ${host.address}`,
    );
    await phase("control-plane-join mark-control-plane");
  }

  /** Returns the stand-in for the kubelet of a host, which starts with the first call. */
  podsOf(host: Host): StaticPods {
    return this.#pods.getOrInsertComputed(host, () => new StaticPods(this.#scope, host));
  }

  /** Waits for the API server of a host, creates its Node, and waits for its mirror pods. */
  async #register(host: Host): Promise<void> {
    await eventuallyAt(host, `kubectl --server https://${host.address}:6443 get --raw /readyz`);
    const annotations = { "kubeadm.alpha.kubernetes.io/cri-socket": "unix:///run/absent.sock" };
    const metadata = { name: host.name, labels: { "kubernetes.io/hostname": host.name }, annotations };
    const node = JSON.stringify({ apiVersion: "v1", kind: "Node", metadata });
    await shellAt(host, `echo '${node}' | kubectl apply --validate=false -f -`);
    const pods = `$(ls /etc/kubernetes/manifests | sed 's/.yaml$/-${host.name}/')`;
    await eventuallyAt(host, `kubectl -n kube-system get pod ${pods}`);
  }
}
