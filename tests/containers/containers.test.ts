/**
 * Builds the image, and runs the Compose file and the chart with it. Most tests of the chart are one story, which executes
 * the commands of docs/kubernetes.md. KEEP=1 keeps the logs of all pods.
 */
import { writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { hasRelease, previousRelease } from "../releases/program.ts";
import { ownBinary, type Program, realBinary, Scope, waitFor } from "../support/index.ts";
import { scaled } from "../support/scale.ts";
import { installAsSubchart, leaveBitnami, syncRestoredNamespace, upgradePreviousChart } from "./arrivals.ts";
import { commandsOf, patient, read, refusalOf } from "./commands.ts";
import { expectNamespaceUndone } from "../e2e/support/kubernetes/namespace-undo.ts";
import { cacheNames, plainNode, startKubernetes } from "./control-plane.ts";
import { allowsContainers, Host, printWarnings } from "./host.ts";
import { buildImage } from "./image.ts";
import type { Stored } from "./programs/objects.ts";
import type { Testimony } from "./programs/witness.ts";

const tools = [
  "helm",
  "kubectl",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "docker-compose",
  "podman",
  "etcd-3.6",
];
const obstacle = allowsContainers
  ? tools.filter((name) => realBinary(name) === undefined).map((name) => `${name} is missing`)[0]
  : "the kernel or the rights of this user allow no containers";
if (obstacle !== undefined) process.stderr.write(`skipped: the tests in containers, because ${obstacle}\n`);

const timeout = 900_000;
const inTurn = { timeout, concurrent: false };
const image = `quorate:${(JSON.parse(read("package.json")) as { version: string }).version}`;
const scope = new Scope();
let host: Host;
let witness: Program;
let credentials = "";
/** The writes that `recover` has announced as lost. */
let isExcused = (_revision: number): boolean => false;

/** Calls the cluster as a client, with the files from `takeCredentials`. */
const ctl = (words: string): Promise<string> =>
  host.run(
    `quoratectl --endpoints=quorate-client.default.svc.cluster.local:2379 --command-timeout=30s ${credentials} ${words}`,
  );
const upgrade = (flags: string): Promise<string> =>
  host.run(`helm upgrade quorate deploy/chart --reset-then-reuse-values ${flags}`);
const podField = async (field: string): Promise<string[]> =>
  (await host.run(`kubectl get pods -l app.kubernetes.io/name=quorate -o jsonpath='{.items[*].${field}}'`)).split(" ");
const readiness = (): Promise<string[]> => podField('status.conditions[?(@.type=="Ready")].status');
const recordedId = (): Promise<string> =>
  host.run("kubectl get configmap quorate-founded -o jsonpath={.data.clusterId} --allow-missing-template-keys=false");
const logged = (job: string, text: string): Promise<string> =>
  waitFor(`${job} to log "${text}"`, () => host.run(`grep -h '${text}' ~/logs/quorate-${job}*`), patient);

/** Returns a folder with the entries of a Secret. */
async function filesOf(secret: string): Promise<string> {
  const { data = {} } = JSON.parse(await host.run(`kubectl get secret ${secret} -o json`)) as Stored;
  const dir = scope.dir();
  for (const [name, pem] of Object.entries(data)) writeFileSync(join(dir, name), atob(pem));
  return dir;
}

async function takeCredentials(): Promise<void> {
  credentials = `--credentials=${await filesOf("quorate-user-app")}`;
}

const follow = (heading: string, block = 0): Promise<string> => host.run(commandsOf("kubernetes", heading, block));

type Member = Record<"id" | "name" | "role" | "state" | "zone", string>;

async function healthyVoters(count: number): Promise<Member[]> {
  const wanted = Array.from({ length: count }, (_, at) => ({ name: `quorate-${at}`, role: "voter", state: "healthy" }));
  const check = async (): Promise<Member[]> => {
    expect(await readiness()).toEqual(wanted.map(() => "True"));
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
  const writes = told("write").length;
  const reads = told("read").length;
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

/** A failure prints the ends of the newest logs. */
const withLogs = (run: (host: Host) => Promise<void>) => (): Promise<void> =>
  run(host).catch(async (error: unknown) => {
    const { stdout } = await host.try(
      "kubectl get pods,jobs,pvc; tail -n 12 $(ls -t ~/logs/* | head -n 16) | cut -c -400",
    );
    process.stderr.write([stdout, ...host.programs.map((one) => `==> ${one.name}\n${one.tail(8)}\n`)].join(""));
    throw error;
  });

/** A test that needs those before it. */
function step(title: string, run: () => Promise<void>): void {
  test(title, inTurn, async ({ skip }) => {
    skip(hasFailed, "an earlier step has failed");
    hasFailed = true;
    await withLogs(run)();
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

  test("Compose bootstraps three members, and keeps their data", inTurn, async () => {
    const socket = "unix:///run/podman.sock";
    host.spawn("podman", "podman", "system", "service", "--time=0", socket);
    const compose = (words: string) =>
      host.run(`${printWarnings}\nDOCKER_HOST=${socket} docker-compose -f deploy/compose.yaml ${words}`);
    await host.run(
      `podman tag ${image} ${["m1", "m2", "m3", "init"].map((name) => `docker.io/library/quorate-${name}`).join(" ")}`,
    );
    await waitFor("the service of podman", async () => await compose("ps"), patient);
    // Compose can return before it has copied the last output of an attached container, so the log counts.
    await compose("run --name founder init");
    expect(await host.run("podman logs founder; podman rm founder")).toContain("Bootstrapped cluster");
    expect(await host.run("podman exec quorate-m1-1 node --version")).toMatch(/^v26\./);
    await host.run("quoratectl --endpoints=127.0.0.1:23791 --command-timeout=1m put k kept");
    await compose("down");
    await compose("up --detach");
    await waitFor("the health check", () => host.run("podman healthcheck run quorate-m3-1"), patient);
    expect(await host.run("podman exec quorate-m3-1 quoratectl --command-timeout=1m get k")).toBe("k\nkept\n");
    await compose("down --volumes");
  });

  test("undo brings a deleted namespace back, and the controllers keep it", inTurn, async () => {
    await expectNamespaceUndone((commands) => host.run(`export ETCDCTL_COMMAND_TIMEOUT=1m\n${commands}`));
  });

  test(
    "on two workers next to a tainted node, the advice of the waiting job brings up the cluster",
    inTurn,
    withLogs(installOnTwoWorkers),
  );

  // Both wait for most of their time.
  describe.concurrent("next to the story", separateTests);
  describe.concurrent("in one story", story);
});

async function installOnTwoWorkers(): Promise<void> {
  const taint = `kubectl taint nodes c ${plainNode} node-role.kubernetes.io/control-plane:NoSchedule`;
  const pending = "pods -l app.kubernetes.io/name=small-quorate --field-selector spec.nodeName=";
  try {
    await host.run(`${taint}; helm install small deploy/chart --set minReadySeconds=0`);
    const advice = await waitFor("the advice", () => host.run("grep -h worker ~/logs/small-quorate-init*"), patient);
    expect(await host.run(`kubectl get ${pending} -o json`)).toContain("topology spread constraints");
    await host.run(`helm upgrade small deploy/chart --reset-then-reuse-values ${/--set [\w.=]+/.exec(advice)[0]}`);
    await host.run(`kubectl delete ${pending}; kubectl rollout status statefulset/small-quorate --timeout=5m`);
    const put = "podman exec small-quorate-0 quoratectl put k v";
    expect(await waitFor("a put", () => host.run(put), patient)).toBe("OK\n");
  } finally {
    await host.run(`${taint}-; helm uninstall small --wait`);
  }
}

function separateTests(): void {
  test(
    "keys and users move from etcd to the chart, which scales down with the password",
    inTurn,
    withLogs(leaveBitnami),
  );
  test.skipIf(!hasRelease(previousRelease))(
    "a release of the previous chart upgrades, and refuses a new name and a restore over kept volumes",
    inTurn,
    withLogs(upgradePreviousChart),
  );
  test("a parent chart supplies the key in the same installation", inTurn, withLogs(installAsSubchart));
  test("a sync with helm template repeats a failed init", inTurn, withLogs(syncRestoredNamespace));
}

function story(): void {
  step("helm install --wait bootstraps three members in three zones", async () => {
    witness = await host.spawnOwn("witness");
    await follow("Install", 1);
    await takeCredentials();
    expect((await expectWhole(3)).map(({ zone }) => zone).sort()).toEqual(["zone-a", "zone-b", "zone-c"]);
    // All later steps run with users.
    const setup = ["user add root --no-password", "user grant-role root root", "user add app:secret"];
    for (const words of [...setup, "user grant-role app root", "auth enable"]) await ctl(words);
    expect(await host.run("kubectl get pdb quorate -o jsonpath={.status.expectedPods}")).toBe("3");
  });

  step("a client of the JSON gateway logs in with the credentials of the chart", async () => {
    // Each later upgrade then starts one pod fewer.
    await host.run(`${commandsOf("reference/chart", "Passwords").trim()} --set init.enabled=${scaled(false, true)}`);
    const curl = `cd ${await filesOf("quorate-login")}; curl -sS --cacert ca.pem --cert cert.pem --key key.pem https://quorate-client.default.svc:2379/v3`;
    const { token } = JSON.parse(
      await host.run(`${curl}/auth/authenticate -d '{"name":"app","password":"secret"}'`),
    ) as { token: string };
    const put = `${curl}/kv/put -d '{"key":"aw=="}'`;
    expect(await host.run(put)).toContain("user name is empty");
    expect(await host.run(`${put} -H 'Authorization: ${token}'`)).toContain("revision");
  });

  step("the chart takes larger volumes, and restarts no member", async () => {
    const pods = await podField("metadata.uid");
    const claims = "pvc data-quorate-0 data-quorate-1 data-quorate-2";
    await host.run(`kubectl patch ${claims} --subresource=status -p '{"status":{"phase":"Bound"}}'`);
    await host.run(commandsOf("reference/chart", "Larger volumes"));
    expect(await host.run(`kubectl get ${claims} -o jsonpath={..requests.storage}`)).toBe("16Gi 16Gi 16Gi");
    expect(await podField("metadata.uid")).toEqual(pods);
  });

  step("a drained member waits for its node, and meanwhile only a forced upgrade passes", async () => {
    const [, , node] = await podField("spec.nodeName");
    const pods = await podField("metadata.uid");
    await host.run(
      `kubectl drain ${node} --delete-emptydir-data --pod-selector=app.kubernetes.io/name=quorate --timeout=3m`,
    );
    await waitFor(
      "a pod without a node",
      async () => (await podField("status.conditions[0].reason")).includes("Unschedulable"),
      patient,
    );
    const { revision } = JSON.parse(await host.run("helm get metadata quorate -o json")) as { revision: number };
    const refusal = await refusalOf(host, "quorate-prepare", upgrade("--set podLabels.a=b"));
    expect(refusal).toContain("quorate-2 is not ready");
    await upgrade(`--set podLabels.a=b ${/--set forceRestart=[\w-]+/.exec(refusal)?.[0]}`);
    cacheNames(host, ".quorate.");
    await host.run(`helm rollback quorate ${revision}; kubectl uncordon ${node}`);
    expect((await podField("metadata.uid")).slice(0, 2)).toEqual(pods.slice(0, 2));
  });

  step("a pod is not ready while cached DNS hides it from the other members", async () => {
    const address = "$(kubectl get pod quorate-2 -o jsonpath={.status.podIP} | grep .)";
    const probe = `at=${address}; curl -s $at:2381/readyz | grep -E '^ok|do not reach'; getent hosts quorate-2.quorate.default.svc | grep -cw $at || true`;
    // On a slow machine, the cache may have expired before the member serves.
    expect(await waitFor("a serving member", () => host.run(probe), patient)).toMatch(/do not reach|^ok\n1\n$/);
    cacheNames(host, "");
    await expectWhole(3);
    expect((await podField("spec.nodeName")).sort()).toEqual(["a", "b", "c"]);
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
    await waitFor("no quorum", async () => (await readiness()).join() === "False", patient);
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
    "after the loss of all volumes, a sync keeps the key and bootstraps nothing, and a restore has the writes",
    async () => {
      const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
      const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "backup" }, spec };
      await host.run("kubectl create -f -", JSON.stringify(claim));
      const saved = told("write");
      await follow("Back up");
      await host.run("podman exec $(podman ps -qf name=backup) quoratectl backup export /backup/first /tmp/db");
      expect(await host.run("curl -sS quorate-backup.default.svc:2382/metrics")).toMatch(
        /^quorate_backup_revision [1-9]/m,
      );
      host.env["LOST_ID"] = await recordedId();
      expect(await refusalOf(host, "quorate-prepare", follow("Restore"))).toContain("but the pods have one");
      await upgrade("--set init.enabled=false");
      expect(await host.run("helm get values quorate")).not.toMatch(/replaces|from/);
      const secrets = () => host.run("kubectl get secrets quorate-key quorate-user-app -o yaml");
      const before = await secrets();
      await loseVolumes(0, 1, 2);
      // Tools such as Argo CD render without the cluster, and run the hooks of an installation each time.
      const jobs =
        "helm template quorate deploy/chart --set image.tag=next -s templates/prepare.yaml -s templates/init.yaml";
      await host.run(
        `${jobs} | kubectl apply --server-side -f -; kubectl wait --for=condition=complete job/quorate-prepare --timeout=3m`,
      );
      host.env["LOST_ID"] =
        /init.replaces=(\w+)/.exec(await logged("init", "No cluster was bootstrapped. If"))?.[1] ?? "";
      expect(await secrets()).toBe(before);
      expect(await readiness()).toEqual(["False", "False", "False"]);
      await host.run("kubectl delete jobs,serviceaccounts,roles,rolebindings -l app.kubernetes.io/instance=quorate");
      await follow("Restore");
      await healthyVoters(3);
      await expectStored(saved);
      expect(await recordedId()).not.toContain(host.env["LOST_ID"]);
    },
  );

  step("a cluster from kubernetes.yaml moves to the chart, and then to TLS", async () => {
    await follow("Remove");
    credentials = "";
    await host.run("kubectl apply -f deploy/kubernetes.yaml");
    const ids = (await healthyVoters(3)).map(({ id }) => ({ id }));
    await ctl("put k kept");
    for (const block of [0, 1]) {
      await host.run(commandsOf("reference/chart", "Move from `kubernetes.yaml` to the chart", block));
      if (block === 1) await takeCredentials();
      expect(await healthyVoters(3)).toMatchObject(ids);
      expect(await podField("spec.containers[0].args[0]")).toEqual(["start", "start", "start"]);
      expect(await ctl("get k")).toBe("k\nkept\n");
    }
    await waitFor("URLs with TLS", async () => !(await ctl("member list")).includes("http:"), patient);
  });
}
