/**
 * Stands in for the kubelet of one host. It runs the command of each manifest in `/etc/kubernetes/manifests`, replaces
 * it when the manifest changes, and starts it again when it exits. It calls the probes, and publishes the mirror pods
 * from which kubeadm learns the members and the progress of an upgrade. It has no containers, mounts or resource limits.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { type Program, pause, type Scope } from "../../../support/index.ts";
import type { Host } from "./hosts.ts";

const components = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"] as const;
export type Component = (typeof components)[number];

/** What each image offers. Quorate's image has the user of deploy/Dockerfile. */
const images = [
  { image: /\/etcd:3\.6\./, command: "etcd", program: "etcd-3.6", user: 0 },
  { image: /\/quorate:/, command: "quorate", program: "quorate", user: 1000 },
  ...components.slice(1).map((name) => ({ image: new RegExp(`/${name}:`), command: name, program: name, user: 0 })),
];

/** The default of `terminationGracePeriodSeconds`. */
const graceMs = 30_000;

export interface Container {
  /** The first word of its command. */
  readonly command: string;
  readonly program: Program;
  /** The probes that have passed at least once. */
  readonly passed: Set<string>;
  isStopping: boolean;
}

export class StaticPods {
  /** The events of the `etcd` pod that an operator would see as faults: failed probes, crashes and forced stops. */
  readonly faults: string[] = [];
  readonly #host: Host;
  readonly #containers = new Map<Component, Container>();
  #isClosed = false;

  constructor(scope: Scope, host: Host) {
    this.#host = host;
    const loops = components.map((component) => this.#supervise(component));
    scope.defer(async () => {
      this.#isClosed = true;
      for (const { program } of this.#containers.values()) program.signal("SIGKILL");
      await Promise.all(loops);
    });
  }

  /** Returns the running container of a pod. */
  container(component: Component): Container | undefined {
    return this.#containers.get(component);
  }

  #manifestOf(component: Component): string | undefined {
    const path = join(this.#host.kubernetesDir, "manifests", `${component}.yaml`);
    return (existsSync(path) && readFileSync(path, "utf8")) || undefined;
  }

  #report(component: Component, fault: string): void {
    if (component === "etcd" && !this.#isClosed) this.faults.push(`${this.#host.name}: ${fault}`);
  }

  async #supervise(component: Component): Promise<void> {
    while (!this.#isClosed) {
      const manifest = this.#manifestOf(component);
      if (manifest === undefined) await pause(200);
      else await this.#run(component, manifest);
    }
  }

  /** Runs one container, until it exits or its manifest changes. */
  async #run(component: Component, manifest: string): Promise<void> {
    const pod = parse(manifest);
    const container = this.#start(pod.spec);
    const { command, program } = container;
    this.#containers.set(component, container);
    const tasks = component === "etcd" ? [this.#probe(container, pod.spec.containers[0])] : [];
    tasks.push(this.#publish(container, pod, manifest));
    while (program.exit === undefined && this.#manifestOf(component) === manifest) await pause(200);
    container.isStopping = true;
    if (program.exit === undefined) {
      await program.stop(graceMs).catch(() => this.#report(component, `${command} did not stop in its grace period`));
    } else {
      this.#report(component, `${command} exited with ${program.exit.code}\n${program.tail(3)}`);
      await pause(2000);
    }
    await Promise.all(tasks);
    this.#containers.delete(component);
  }

  #start({ containers: [spec], securityContext }): Container {
    const [command, ...flags] = spec.command;
    const found = images.find((one) => one.image.test(spec.image) && one.command === command);
    if (found === undefined) throw new Error(`the image ${spec.image} has no command ${command}`);
    const user = `--reuid=${securityContext?.runAsUser ?? found.user}`;
    const program = this.#host.spawn("setpriv", user, found.program, ...flags);
    return { command, program, passed: new Set(), isStopping: false };
  }

  /** Calls the probes with their thresholds. The startup probe is called more often, so that the test need not wait. */
  async #probe(container: Container, spec): Promise<void> {
    const repeat = async (kind: string, periodMs: number, failuresMax: number): Promise<void> => {
      const { httpGet, timeoutSeconds } = spec[kind];
      const port = spec.ports?.find(({ name }) => name === httpGet.port)?.containerPort ?? httpGet.port;
      const url = `${httpGet.scheme.toLowerCase()}://${httpGet.host}:${port}${httpGet.path}`;
      for (let failures = 0; !container.isStopping;) {
        const { code, stderr } = await this.#host.run("curl", "-fsS", "--noproxy", "*", "-m", `${timeoutSeconds}`, url);
        if (container.isStopping) return;
        failures = code === 0 ? 0 : failures + 1;
        if (code === 0) container.passed.add(kind);
        if (code === 0 && kind === "startupProbe") return;
        if (failures === failuresMax) this.#report("etcd", `the ${kind} of ${container.command} failed: ${stderr}`);
        for (let waitedMs = 0; waitedMs < periodMs && !container.isStopping; waitedMs += 250) await pause(250);
      }
    };
    await repeat("startupProbe", 1000, spec.startupProbe.periodSeconds * spec.startupProbe.failureThreshold);
    await Promise.all(
      ["livenessProbe", "readinessProbe"].map((kind) =>
        repeat(kind, 1000 * spec[kind].periodSeconds, spec[kind].failureThreshold),
      ),
    );
  }

  /** Creates the mirror pod, as soon as the API server answers. */
  async #publish(container: Container, pod, manifest: string): Promise<void> {
    const hash = createHash("md5").update(manifest).digest("hex");
    const name = `${pod.metadata.name}-${this.#host.name}`;
    const marks = { "kubernetes.io/config.hash": hash, "kubernetes.io/config.mirror": hash };
    const metadata = { ...pod.metadata, name, annotations: { ...pod.metadata.annotations, ...marks } };
    const spec = { ...pod.spec, nodeName: this.#host.name };
    writeFileSync(join(this.#host.home, `${name}.json`), JSON.stringify({ ...pod, metadata, spec }));
    const kubectl = "kubectl --request-timeout=5s -n kube-system";
    const commands = `${kubectl} delete pod ${name} --force --ignore-not-found --wait=false
      ${kubectl} create --validate=false -f ${name}.json
      ${kubectl} patch pod ${name} --subresource=status -p '{"status":{"phase":"Running"}}'`;
    while (!container.isStopping && (await this.#host.run("sh", "-ec", commands)).code !== 0) await pause(3000);
  }
}
