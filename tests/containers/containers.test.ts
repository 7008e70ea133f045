/**
 * Builds the image, and runs the Compose file and the chart with it. The tests of the chart are one story, which executes
 * the commands of docs/kubernetes.md. KEEP=1 keeps the logs of all pods.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ownBinary, type Program, realBinary, repositoryRoot, Scope, waitFor } from "../support/index.ts";
import { startKubernetes } from "./control-plane.ts";
import { allowsContainers, Host } from "./host.ts";
import { buildImage } from "./image.ts";
import type { Stored } from "./programs/objects.ts";
import type { Testimony } from "./programs/witness.ts";

const tools = ["helm", "kubectl", "kube-apiserver", "kube-controller-manager", "docker-compose", "podman"];
const obstacle = allowsContainers
  ? tools.filter((name) => realBinary(name) === undefined).map((name) => `${name} is missing`)[0]
  : "the kernel or the rights of this user allow no containers";
if (obstacle !== undefined) process.stderr.write(`skipped: the tests in containers, because ${obstacle}\n`);

const timeout = 900_000;
const patient = { timeoutMs: 180_000, intervalMs: 1000 };
const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");
const image = `quorate:${(JSON.parse(read("package.json")) as { version: string }).version}`;
const scope = new Scope();
let host: Host;
let witness: Program;
/** The writes that `recover` has announced as lost. */
let isExcused = (_revision: number): boolean => false;

/** Calls the cluster as a client, with the files from `takeCredentials`. */
const ctl = (words: string): Promise<string> =>
  host.run(`quoratectl --endpoints=quorate-client.default.svc.cluster.local:2379 --command-timeout=30s ${words}`);
const upgrade = (flags: string): Promise<string> =>
  host.run(`helm upgrade quorate deploy/chart --reset-then-reuse-values ${flags}`);
const podField = async (field: string): Promise<string[]> =>
  (await host.run(`kubectl get pods -l app.kubernetes.io/name=quorate -o jsonpath='{.items[*].${field}}'`)).split(" ");
const logged = (job: string, text: string): Promise<string> =>
  waitFor(`${job} to log "${text}"`, () => host.run(`grep -h '${text}' ~/logs/quorate-${job}*`), patient);

async function takeCredentials(): Promise<void> {
  const { data = {} } = JSON.parse(await host.run("kubectl get secret quorate-user-app -o json")) as Stored;
  for (const [name, pem] of Object.entries(data)) writeFileSync(join(host.dir, name), atob(pem));
  host.env["ETCDCTL_CREDENTIALS"] = host.dir;
}

/** Runs a block of commands of the page. The stand-in for the kubelet serves no `kubectl exec`. */
function follow(heading: string, block = 0): Promise<string> {
  const section = read("docs/kubernetes.md").split(`\n## ${heading}\n`)[1]?.split("\n## ")[0] ?? "";
  const script = [...section.matchAll(/```sh\n(.*?)```/gs)][block]?.[1] ?? expect.fail(`no commands in ${heading}`);
  return host.run(
    script
      .replaceAll(/kubectl exec (?:-it )?(\S+) --/g, "podman exec $1")
      .replace("quorate recover", "$& --yes")
      .replace("helm install", "$& --set minReadySeconds=0")
      .replaceAll("registry.example.com/", "")
      .replaceAll("s3://bucket/", "/backup/")
      .replace("--set backup.secret", "--set backup.claim=backup $&"),
  );
}

type Member = Record<"id" | "name" | "role" | "state" | "zone", string>;

async function healthyVoters(count: number): Promise<Member[]> {
  const wanted = Array.from({ length: count }, (_, at) => ({ name: `quorate-${at}`, role: "voter", state: "healthy" }));
  const check = async (): Promise<Member[]> => {
    expect(await podField("status.conditions[0].status")).toEqual(wanted.map(() => "True"));
    const { members } = JSON.parse(await ctl("member status -w json")) as { members: Member[] };
    expect(members.sort((a, b) => a.name.localeCompare(b.name))).toMatchObject(wanted);
    return members;
  };
  return await waitFor(`${count} healthy voters`, check, patient);
}

const told = <Kind extends Testimony["kind"]>(kind: Kind) =>
  witness.logLines().filter((line) => line["kind"] === kind) as Extract<Testimony, { kind: Kind }>[];

async function expectStored(writes: ReturnType<typeof told<"write">>): Promise<void> {
  const keys = new Set((await ctl("get witness/ --prefix --keys-only")).split("\n"));
  expect(writes.filter(({ key, revision }) => !keys.has(key) && !isExcused(revision))).toEqual([]);
}

/** The cluster writes, has each acknowledged write, and no ready pod has ever shown another store. */
async function expectWhole(voters: number): Promise<Member[]> {
  const members = await healthyVoters(voters);
  const [writes, reads] = [told("write").length, told("read").length];
  await waitFor("a write and a read", () => told("write").length > writes && told("read").length > reads, {
    ...patient,
    intervalMs: 100,
  });
  await expectStored(told("write"));
  expect(new Set(told("read").map(({ clusterId }) => clusterId)).size).toBe(1);
  expect(told("read").filter(({ revision, floor }) => revision < floor)).toEqual([]);
  return members;
}

async function loseVolumes(...ordinals: number[]): Promise<void> {
  const names = (prefix: string): string => ordinals.map((ordinal) => `${prefix}quorate-${ordinal}`).join(" ");
  await host.run(`kubectl delete pvc ${names("data-")} --wait=false; kubectl delete pod ${names("")}`);
}

let hasFailed = false;

/** A test that needs those before it. A failure prints the ends of all logs. */
function step(title: string, run: () => Promise<void>): void {
  test(title, { timeout }, async ({ skip }) => {
    skip(hasFailed, "an earlier step has failed");
    hasFailed = true;
    await run().catch(async (error: unknown) => {
      const { stdout } = await host.try("kubectl get pods,jobs,pvc; tail -n 12 ~/logs/* | cut -c -400");
      process.stderr.write([stdout, ...host.programs.map((one) => `==> ${one.name}\n${one.tail(8)}\n`)].join(""));
      throw error;
    });
    hasFailed = false;
  });
}

describe.skipIf(obstacle !== undefined)("in containers", () => {
  afterAll(() => scope.close());
  beforeAll(async () => {
    host = await Host.start(scope);
    host.env["PATH"] = [dirname(realBinary("helm") ?? ""), dirname(ownBinary("quoratectl")), process.env["PATH"]].join(
      delimiter,
    );
    await Promise.all([buildImage(host, image), startKubernetes(host)]);
  }, timeout);

  test("Compose founds three members on Node 24, and keeps their data and that of 0.1.0", { timeout }, async () => {
    const socket = "unix:///run/podman.sock";
    host.spawn("podman", "podman", "system", "service", "--time=0", socket);
    const compose = (words: string) => host.run(`DOCKER_HOST=${socket} docker-compose -f deploy/compose.yaml ${words}`);
    await host.run(
      `podman tag ${image} ${["m1", "m2", "m3", "init"].map((name) => `docker.io/library/quorate-${name}`).join(" ")}`,
    );
    await waitFor("the service of podman", async () => await compose("ps"), patient);
    // Compose can return before it has copied the last output of an attached container, so the log counts.
    await compose("run --name founder init");
    expect(await host.run("podman logs founder; podman rm founder")).toContain("Founded cluster");
    expect(await host.run("podman exec quorate-m1-1 node --version")).toMatch(/^v24\./);
    await host.run("quoratectl --endpoints=127.0.0.1:23791 --command-timeout=1m put k kept");
    await compose("down");
    await compose("up --detach");
    await waitFor("the health check", () => host.run("podman healthcheck run quorate-m3-1"), patient);
    expect(await host.run("podman exec quorate-m3-1 quoratectl --command-timeout=1m get k")).toBe("k\nkept\n");
    await compose("down --volumes");

    // The file of 0.1.0 runs the new image, and the new file continues with its volumes.
    await host.run(`DOCKER_HOST=${socket} docker-compose -f tests/releases/compose-7aa57b88.yaml up --detach`);
    await host.run("quoratectl --endpoints=127.0.0.1:23791 --dial-timeout=1m --command-timeout=1m put k earlier");
    await compose("up --detach");
    await waitFor("the health check", () => host.run("podman healthcheck run quorate-m3-1"), patient);
    expect(await host.run("podman exec quorate-m3-1 quoratectl --command-timeout=1m get k")).toBe("k\nearlier\n");
    await compose("down --volumes");
  });

  step("helm install --wait founds three members in three zones", async () => {
    witness = await host.spawnOwn("witness");
    await follow("Install", 1);
    await takeCredentials();
    expect((await expectWhole(3)).map(({ zone }) => zone)).toEqual(["zone-a", "zone-b", "zone-c"]);
    // All later steps run with users.
    const setup = ["user add root --no-password", "user grant-role root root", "user add app --no-password"];
    for (const words of [...setup, "user grant-role app root", "auth enable"]) await ctl(words);
    expect(await host.run("kubectl get pdb quorate -o jsonpath={.status.expectedPods}")).toBe("3");
  });

  step("the chart scales from 3 to 5, 3 and 5 with kept volumes, and restarts no member", async () => {
    const pods = await podField("metadata.uid");
    await follow("Scale");
    await expectWhole(5);
    // So one member does not learn of its removal.
    await host.run(
      "kubectl scale statefulset quorate --replicas=4; kubectl wait --for=delete pod/quorate-4 --timeout=3m",
    );
    await upgrade("--set replicas=3 --force-conflicts");
    await expectWhole(3);
    await host.run(
      "kubectl scale statefulset quorate --replicas=4; kubectl rollout status statefulset quorate --timeout=3m",
    );
    await waitFor("a spare", async () => (await ctl("member status -w json")).includes('"spare":true'), patient);
    await host.run("kubectl scale statefulset quorate --replicas=5");
    await expectWhole(5);
    expect((await host.run("ls -d ~/volumes/*/data/member.aside-*")).match(/quorate-\d/g)?.sort()).toEqual([
      "quorate-3",
      "quorate-4",
    ]);
    await upgrade("--set replicas=3 --force-conflicts");
    await expectWhole(3);
    expect(await podField("metadata.uid")).toEqual(pods);
  });

  step("the chart scales from 3 to 1, and helm rollback returns to 3", async () => {
    await upgrade("--set replicas=1");
    await expectWhole(1);
    await host.run("helm rollback quorate");
    await expectWhole(3);
  });

  step("scaling back heals a quorum that kubectl scale has broken", async () => {
    await host.run("kubectl scale statefulset quorate --replicas=1");
    await waitFor("no quorum", async () => (await podField("status.conditions[0].status")).join() === "False", patient);
    await upgrade("--force-conflicts");
    await expectWhole(3);
  });

  step("a rolling upgrade, and new addresses for all pods, keep the members", async () => {
    const ids = (await healthyVoters(3)).map(({ id }) => ({ id }));
    await host.run(`podman tag ${image} quorate:next`);
    expect(await host.run("podman exec quorate-0 quoratectl usage")).toContain("witness/");
    await follow("Upgrade");
    expect(await podField("spec.containers[0].image")).toEqual(ids.map(() => "quorate:next"));
    expect(await expectWhole(3)).toMatchObject(ids);
    const addresses = await podField("status.podIP");
    await host.run("kubectl delete pods -l app.kubernetes.io/name=quorate");
    expect(await expectWhole(3)).toMatchObject(ids);
    expect(new Set([...addresses, ...(await podField("status.podIP"))]).size).toBe(6);
  });

  step("a pod with a lost volume replaces its member", async () => {
    const [, before] = await healthyVoters(3);
    await follow("A lost volume");
    expect((await expectWhole(3))[1]?.id).not.toBe(before?.id);
  });

  step("after two lost volumes, the pods wait for quorate recover", async () => {
    await loseVolumes(1, 2);
    for (const address of ["quorate-1", "quorate-2"].map((pod) => `${pod}.quorate.default.svc:2381`))
      await waitFor("the advice", () => host.run(`curl -s ${address}/readyz | grep 'quorate recover'`), patient);
    const [, kept, next] = /up to revision (\d+).*again, at revision (\d+)/s.exec(await follow("A lost quorum")) ?? [];
    isExcused = (revision) => revision > Number(kept) && revision < Number(next);
    await expectWhole(3);
  });

  step(
    "after the loss of all volumes, a sync keeps the key and founds nothing, and a restore has the writes",
    async () => {
      const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
      const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "backup" }, spec };
      await host.run("kubectl create -f -", JSON.stringify(claim));
      const saved = told("write");
      await follow("Back up");
      await waitFor(
        "a backup",
        () => host.run("podman exec $(podman ps -qf name=backup) quoratectl backup export /backup/first /tmp/db"),
        patient,
      );
      const secrets = () => host.run("kubectl get secrets quorate-key quorate-user-app -o yaml");
      const before = await secrets();
      await loseVolumes(0, 1, 2);
      // Tools such as Argo CD render without the cluster, and run the hooks of an installation each time.
      const jobs =
        "helm template quorate deploy/chart --set toolResources.requests.cpu=1m -s templates/prepare.yaml -s templates/init.yaml";
      await host.run(
        `${jobs} | kubectl apply --server-side -f -; kubectl wait --for=condition=complete job/quorate-prepare --timeout=3m`,
      );
      host.env["LOST_ID"] = /init.replaces=(\w+)/.exec(await logged("init", "No cluster was founded. If"))?.[1] ?? "";
      expect(await secrets()).toBe(before);
      expect(await podField("status.conditions[0].status")).toEqual(["False", "False", "False"]);
      await host.run("kubectl delete jobs --all");
      await follow("Restore");
      await healthyVoters(3);
      await expectStored(saved);
      expect(await host.run("kubectl get configmap quorate-founded -o yaml")).not.toContain(host.env["LOST_ID"]);
    },
  );

  step("a cluster from kubernetes.yaml moves to the chart, and then to TLS", async () => {
    await follow("Remove");
    delete host.env["ETCDCTL_CREDENTIALS"];
    await host.run("kubectl apply -f deploy/kubernetes.yaml");
    const ids = (await healthyVoters(3)).map(({ id }) => ({ id }));
    await ctl("put k kept");
    for (const block of [0, 1]) {
      await follow("Move from `kubernetes.yaml` to the chart", block);
      if (block === 1) await takeCredentials();
      expect(await healthyVoters(3)).toMatchObject(ids);
      expect(await podField("spec.containers[0].args[0]")).toEqual(["start", "start", "start"]);
      expect(await ctl("get k")).toBe("k\nkept\n");
    }
    await waitFor("URLs with TLS", async () => !(await ctl("member list")).includes("http:"), patient);
  });
});
