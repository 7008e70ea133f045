/**
 * Stands in for the kubelet and the DNS of Kubernetes. Each pod is a container with a new address. The
 * name of a Service resolves to its pods. Argument: a folder for the volumes and the logs.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, closeSync, mkdirSync, openSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { containerFlags } from "./container-flags.ts";
import { serveDns } from "./dns.ts";
import { answersOk, api, type Pod, type Probe, type Service, type Stored, subnet, watch } from "./objects.ts";

const [dir = ""] = process.argv.slice(2);
const periodMs = 400;
/** A pod that is ready is probed in one of this many rounds. */
const readyRounds = 4;
const sh = (script: string) => promisify(execFile)("sh", ["-ec", script]);
const report = (error: unknown): undefined => void process.stderr.write(`${String(error)}\n`);

class Worker {
  readonly pod: Pod;
  isDeleted = false;
  isReady = false;
  /** Only while the pod has its network. */
  address: string | undefined;
  readonly #number: number;
  readonly #path: string;

  constructor(pod: Pod, number: number) {
    this.pod = pod;
    this.#number = number;
    this.#path = `pods/${pod.metadata.name}`;
  }

  /** Repeats a step until it succeeds, or the pod is deleted. */
  async #persist<T>(step: () => Promise<T>): Promise<T | undefined> {
    for (; ; await sleep(periodMs)) {
      const result = await step().catch(report);
      if (result !== undefined || this.isDeleted) return result;
    }
  }

  async #tell(phase: string, isReady: boolean, more: object = {}): Promise<void> {
    this.isReady = isReady;
    const conditions = [{ type: "Ready", status: isReady ? "True" : "False", lastTransitionTime: new Date() }];
    const patch = {
      metadata: { uid: this.pod.metadata.uid },
      status: { phase, conditions, podIP: this.address, ...more },
    };
    await this.#persist(() => api("PATCH", `${this.#path}/status`, patch));
  }

  async #passes(probe: Probe | undefined): Promise<boolean> {
    if (probe === undefined) return true;
    if ("exec" in probe) {
      // A command costs much CPU, so it runs only until its first success.
      const run = () => promisify(execFile)("podman", ["exec", this.pod.metadata.name, ...probe.exec.command]);
      return this.isReady || (await run().catch(() => sleep(periodMs))) !== undefined;
    }
    const port = this.pod.spec.containers[0].ports?.find(({ name }) => name === probe.httpGet.port)?.containerPort;
    return await answersOk(`http://${this.address}:${port}${probe.httpGet.path}`, probe.timeoutSeconds * 1000);
  }

  /** Returns the exit code. */
  async #runContainer(): Promise<number> {
    const { metadata, spec } = this.pod;
    const flags = await this.#persist(async () => await containerFlags(dir, await api<Pod>("GET", this.#path)));
    if (flags === undefined) return 1;
    const log = openSync(`${dir}/logs/${metadata.name}`, "a");
    const own = [
      "--rm",
      "--replace",
      "--pull=never",
      // Most pods live for a few seconds, so they share their compiled code.
      `--volume=${dir}/compiled:/compiled`,
      "--env=NODE_COMPILE_CACHE=/compiled",
      "--dns-search=cluster.local,default.svc.cluster.local",
      "--image-volume=ignore",
      `--network=ns:/run/netns/pod${this.#number}`,
    ];
    const child = spawn("podman", ["run", ...own, ...flags], { stdio: ["ignore", log, log] });
    const exit = once(child, "exit");
    closeSync(log);
    await this.#tell("Running", false);
    for (
      let hasStarted = false, round = 0;
      (child.exitCode ?? child.signalCode) === null;
      await Promise.race([sleep(periodMs), exit])
    ) {
      if (this.isDeleted)
        await sh(`podman stop --ignore -t ${spec.terminationGracePeriodSeconds} ${metadata.name}`).catch(report);
      else if (this.isReady && ++round % readyRounds !== 0) continue;
      hasStarted ||= await this.#passes(spec.containers[0].startupProbe);
      const isReady = hasStarted && (await this.#passes(spec.containers[0].readinessProbe));
      if (isReady !== this.isReady) await this.#tell("Running", isReady);
    }
    report(`${metadata.name} has exited with ${child.exitCode}`);
    return child.exitCode ?? 1;
  }

  async run(): Promise<void> {
    const { uid } = this.pod.metadata;
    const net = `pod${this.#number}`;
    const address = `${subnet}.${this.#number}`;
    await sh(`
      ip netns add ${net}; ip link add ${net} type veth peer name eth0 netns ${net}; ip link set ${net} master hub up
      ip -n ${net} address add ${address}/24 dev eth0; ip -n ${net} link set eth0 up; ip -n ${net} link set lo up`);
    this.address = address;
    let exitCode = await this.#runContainer();
    while (this.pod.spec.restartPolicy === "Always" && !this.isDeleted) exitCode = await this.#runContainer();
    this.address = undefined;
    await sh(`ip link delete ${net}; ip netns delete ${net}`);
    const containerStatuses = [{ name: this.pod.spec.containers[0].name, state: { terminated: { exitCode } } }];
    await this.#tell(exitCode === 0 ? "Succeeded" : "Failed", false, { containerStatuses });
    while (!this.isDeleted) await sleep(periodMs);
    await api("DELETE", this.#path, { gracePeriodSeconds: 0, preconditions: { uid } });
  }
}

const workers = new Map<string, Worker>();
const services = new Map<string, Service>();

function publish(
  { metadata, spec: { selector, publishNotReadyAddresses } }: Service,
  names: Map<string, string[]>,
): void {
  if (selector === undefined) return;
  const domain = `${metadata.name}.default.svc.cluster.local`;
  const addresses = [] as string[];
  for (const { pod, address, isReady, isDeleted } of workers.values()) {
    if (address === undefined || !(publishNotReadyAddresses ?? (isReady && !isDeleted))) continue;
    if (Object.entries(selector).some(([label, value]) => pod.metadata.labels?.[label] !== value)) continue;
    if (pod.spec.subdomain === metadata.name) names.set(`${pod.metadata.name}.${domain}`, [address]);
    addresses.push(address);
    names.set(domain, addresses);
  }
}

function onPod(pod: Stored, isGone: boolean): void {
  if ((pod as Pod).spec.nodeName === undefined) return;
  const known = workers.get(pod.metadata.uid);
  const worker = known ?? new Worker(pod as Pod, workers.size + 2);
  workers.set(pod.metadata.uid, worker);
  worker.isDeleted = isGone || pod.metadata.deletionTimestamp !== undefined;
  if (known === undefined) worker.run().catch(report);
}

function onService(service: Stored, isGone: boolean): void {
  if (isGone) services.delete(service.metadata.name);
  else services.set(service.metadata.name, service as Service);
}

async function follow(...what: Parameters<typeof watch>): Promise<never> {
  for (; ; await sleep(periodMs)) await watch(...what).catch(report);
}

mkdirSync(`${dir}/logs`);
mkdirSync(`${dir}/compiled`);
chmodSync(`${dir}/compiled`, 0o777);
await serveDns(`${dir}/cached-names`, () => {
  const names = new Map<string, string[]>();
  for (const service of services.values()) publish(service, names);
  return names;
});
await Promise.all([follow("pods", onPod), follow("services", onService)]);
