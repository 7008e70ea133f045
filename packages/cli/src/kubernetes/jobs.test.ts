import { afterEach, expect, test, vi } from "vitest";
import type { Io } from "../io.ts";
import type { KubernetesApi, KubernetesObject } from "./api.ts";
import { type ReleaseChange, prepareChange } from "./prepare.ts";
import { bootstrapRecordOf, recordBootstrap, type Release } from "./release.ts";
import { ensureCredentials, ensureKey } from "./secrets.ts";
import { isWithdrawn } from "./decisions.ts";

afterEach(() => void vi.unstubAllGlobals());

/** The password of root is missing, so no client connects. */
function newRelease(...stored: KubernetesObject[]): Release & { objects: Map<string, KubernetesObject> } {
  const objects = new Map(stored.map((one) => [one.metadata.name, one]));
  const put = async (_: string, object: KubernetesObject) => objects.set(object.metadata.name, object);
  const api: KubernetesApi = {
    get: async (_, name) => objects.get(name),
    list: async (kind) => stored.filter((one) => (kind === "pods" ? one.status?.podIP : one.spec)),
    create: put,
    replace: put,
    delete: async (_, name) => objects.delete(name),
  };
  const io: Partial<Io> = { out: () => undefined, err: () => undefined, variables: { ETCDCTL_USER: "root" } };
  return { name: "q", marks: {}, io: io as Io, api, objects };
}

test("chart: the Secrets are made once, and a lost key is not replaced", async () => {
  const release = newRelease();
  await ensureCredentials(release, await ensureKey(release, ""), "app");
  const first = new Map(release.objects);
  expect([...first.keys()]).toEqual(["q-key", "q-user-app"]);
  for (const supplied of ["", "q-key"]) await ensureCredentials(release, await ensureKey(release, supplied), "app");
  expect(release.objects).toEqual(first);
  await recordBootstrap(release, { clusterId: "a1" });
  release.objects.delete("q-key");
  await expect(ensureKey(release, "")).rejects.toThrow("would lock out");
});

test.each([
  ["does not exist", undefined],
  ["has no entry cluster.pem", { "key.pem": "" }],
  ["has no valid cluster key", { "cluster.pem": btoa("text") }],
])("chart: a supplied Secret that %s is refused", async (problem, data) => {
  const release = newRelease();
  if (data !== undefined) release.objects.set("own", { metadata: { name: "own" }, data });
  await expect(ensureKey(release, "own")).rejects.toThrow(`the Secret own ${problem}`);
});

const metadata = { annotations: { "quorate/template": "t1", "quorate/chart": "quorate" } };
const setOf = (name: string, generation = 1, container = "quorate"): KubernetesObject => ({
  metadata: { name, generation },
  spec: { replicas: 3, template: { metadata, spec: { containers: [{ name: container }] } } },
});
const pods = [0, 1, 2].map((at) => ({
  metadata: { name: `q-${at}`, ...metadata },
  status: { phase: "Running", podIP: `2001:db8::${at}`, conditions: [{ type: "Ready", status: "True" }] },
}));

/** Kubernetes calls all pods ready, but q-1 does not answer. */
function prepare(change: Partial<ReleaseChange>, ...stored: KubernetesObject[]): Promise<number> {
  vi.stubGlobal("fetch", async (url: string) => {
    if (new URL(url).hostname === "[2001:db8::1]") throw new Error("timeout");
    return new Response(url.endsWith("/readyz") ? "ok\n" : "etcd_server_is_leader 0\n");
  });
  const values = {
    domain: "q.own.svc",
    replicas: 3,
    isInsecure: true,
    chart: "quorate",
    template: "t1",
    job: "q-init",
  };
  const empty = { forceRestart: "", secrets: { keySecret: "", users: [] }, request: { replaces: "", source: "" } };
  return prepareChange(newRelease(...stored), { ...values, ...empty, ...change });
}

const running = [setOf("q"), ...pods];
const keyed = newRelease();
await ensureKey(keyed, "");
const keySecret = keyed.objects.get("q-key");
const ofFive = { metadata: { name: "q-founded" }, data: { clusterId: "a1", source: "", replaces: "", replicas: "5" } };
const asleep = { ...setOf("q"), spec: { ...setOf("q").spec, replicas: 0 } };
const forced = { template: "t2", forceRestart: "t2-1" };
const ownKey = { secrets: { keySecret: "own", users: ["app"] } };

test.each([
  ["a change without restarts while a pod is down", {}, running],
  ["a restart with the code of its refusal", forced, running],
  ["the start of all pods that kubectl has stopped", { replicas: 5 }, [asleep, ofFive, keySecret]],
  ["a smaller cluster in the place of a lost one", { request: { replaces: "a1", source: "" } }, [ofFive, keySecret]],
  ["an installation whose key comes later", ownKey, []],
  ["an installation next to another program of the release", {}, [setOf("db", 1, "postgres")]],
  ["an installation next to another alias of the chart", { chart: "second" }, [setOf("first")]],
])("chart: the hook allows %s", async (_, change, stored) => {
  expect(await prepare(change, ...stored)).toBe(0);
});

test.each([
  ["a restart while a ready pod is silent", { template: "t2" }, running, "q-1 did not answer"],
  ["the code of another change", { ...forced, template: "t3" }, running, "may stop the cluster"],
  ["a code that was used before", forced, [setOf("q", 3), ...pods], "may stop the cluster"],
  ["a missing key for running pods", ownKey, running, "the Secret own does not exist"],
  ["a scale-down after kubectl has stopped all pods", {}, [asleep, ofFive, keySecret], "cannot shrink from 5 to 3"],
  ["a smaller installation on the volumes of five members", {}, [ofFive, keySecret], "cannot shrink from 5 to 3"],
  ["a new name", {}, [setOf("first")], "would lose their volumes"],
  ["a blind scale-down of pods without their StatefulSet", { replicas: 1 }, pods, "cannot shrink from 3 to 1"],
  [
    "a restore while one member runs",
    { request: { replaces: "", source: "s3://b" } },
    pods.slice(1),
    "the pods have one",
  ],
  ["an old restore in a new namespace", { request: { replaces: "a1", source: "s3://b" } }, [], "no record"],
])("chart: the hook refuses %s", async (_, change, stored, text) => {
  await expect(prepare(change, ...stored)).rejects.toMatchObject({
    exitCode: 3,
    message: expect.stringContaining(text),
  });
});

test.each(["a1", ""])("chart: the hook withdraws an earlier restore with init.replaces=%s", async (replaces) => {
  const release = newRelease(keySecret, ...(replaces ? [ofFive] : []));
  const restore = { replaces, source: "s3://b" };
  const none = { replaces: "", source: "" };
  const values = { replicas: 5, template: "t1", job: "", isInsecure: true, secrets: { keySecret: "", users: [] } };
  for (const request of [restore, none]) {
    await prepareChange(release, { ...values, request });
    expect(isWithdrawn(await bootstrapRecordOf(release), restore)).toBe(request === none);
  }
});
