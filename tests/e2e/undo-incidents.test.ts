/** Incidents around a deletion in Kubernetes, with the real API server and controllers. Each test follows the printed advice. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pause, realBinary, Scope } from "../support/index.ts";
import { startEncryptingPlane } from "./support/kubernetes/encrypting-plane.ts";
import { canRunKubernetes } from "./support/kubernetes/hosts.ts";
import { apply, definitionOf, object, podsOf } from "./support/kubernetes/manifests.ts";

const scope = new Scope();
const backup = "--from /var/backups/quorate";
/** The garbage collector looks for new and deleted kinds every 30 s. */
const discoveryMs = 35_000;
let plane;
const run = (commands) => plane.run(commands);
const undo = (words) => plane.attempt(`quoratectl undo ${words} --yes`);
const revision = async () => JSON.parse(await run("quoratectl get x -w json")).header.revision;
const uids = (words) => run(`kubectl get ${words} --no-headers -o custom-columns=:metadata.name,:metadata.uid`);
const commandIn = (output, start) => new RegExp(`^ +(.*${start}.*)$`, "m").exec(output)[1];
const ownedBy = async (apiVersion, kind, name, flags = "") => {
  const uid = await run(`kubectl ${flags} get ${kind} ${name} -o jsonpath={.metadata.uid}`);
  return { ownerReferences: [{ apiVersion, kind, name, uid }] };
};
const createNamespace = (name) =>
  plane.eventually(`kubectl create namespace ${name} || true; kubectl -n ${name} get sa default`);
const define = (plural, kind, ...versions) =>
  run(
    `${apply("", definitionOf(plural, kind, versions))}; kubectl wait --for condition=established crd/${plural}.example.com`,
  );
const service = (name, nodePort) =>
  object("v1", "Service", name, { spec: { type: "NodePort", ports: [{ port: 80, nodePort }] } });
const storage = { accessModes: ["ReadWriteOnce"], storageClassName: "" };
const claim = (name, volumeName) =>
  object("v1", "PersistentVolumeClaim", name, {
    spec: { ...storage, volumeName, resources: { requests: { storage: "1Gi" } } },
  });
const volume = (name) =>
  object("v1", "PersistentVolume", name, {
    spec: {
      ...storage,
      capacity: { storage: "1Gi" },
      persistentVolumeReclaimPolicy: "Delete",
      csi: { driver: "none", volumeHandle: name },
    },
  });

describe.skipIf(!canRunKubernetes)("an undo in Kubernetes", { timeout: 300_000 }, () => {
  beforeAll(async () => {
    // With this gate, the API server keeps the bitmap of cluster IPs, as those up to 1.33 do.
    const flags = { "service-node-port-range": "30000-30002", "feature-gates": "DisableAllocatorDualWrite=false" };
    plane = await startEncryptingPlane(scope, "secrets", flags);
    await plane.spawn("quoratectl backup run /var/backups/quorate").waitForOutput(/saved a snapshot/, 120_000);
  }, 300_000);
  afterAll(() => scope.close(), 120_000);

  test("a returned Service keeps its addresses for itself, and one with a taken port returns in a second run", async () => {
    await createNamespace("net");
    await run(apply("-n net", service("a", 30000), service("b", 30002)));
    const address = await run("kubectl -n net get service a -o jsonpath={.spec.clusterIP}");
    const before = await revision();
    await run(`kubectl -n net delete service a b; ${apply("", service("thief", 30002))}`);
    const bitmap = () => run("quoratectl get /k8s/prod/ranges/serviceips --print-value-only --hex");
    const ips = await bitmap();
    const words = `--prefix /k8s/prod/services/specs/net/ --to-revision ${before}`;
    expect(await undo(words)).toMatch(/^skip .*net\/b": another Service.*\n[^]*exit 7$/m);
    expect(await bitmap()).not.toBe(ips);
    expect(await plane.attempt(apply("", service("second", 30000)))).toContain("port is already allocated");
    expect(await plane.attempt(`kubectl create service clusterip second --tcp 80 --clusterip ${address}`)).toContain(
      "already allocated",
    );
    await run(`${apply("", service("free", 30001))}; kubectl delete service thief free`);
    expect(await undo(words)).toMatch(/exit 0$/);
    expect(await uids("-n net services")).toMatch(/^a .*\nb /);
  });

  test("the Deployments of a deleted CustomResourceDefinition return with --revisions, and stay", async () => {
    await createNamespace("apps");
    await define("apps", "App", "v1");
    // This orphan goes when the garbage collector knows the kind.
    const ownerReferences = [{ apiVersion: "example.com/v1", kind: "App", name: "none", uid: "none" }];
    await run(`${apply("-n apps", object("v1", "ConfigMap", "orphan", {}, { ownerReferences }))}
      kubectl -n apps wait --for=delete configmap/orphan --timeout=100s`);
    const names = Array.from({ length: 10 }, (_, at) => `app-${at}`);
    await run(apply("-n apps", ...names.map((name) => object("example.com/v1", "App", name))));
    const deployments = [];
    for (const name of names)
      deployments.push(
        object(
          "apps/v1",
          "Deployment",
          name,
          { spec: podsOf(name) },
          await ownedBy("example.com/v1", "App", name, "-n apps"),
        ),
      );
    await run(apply("-n apps", ...deployments));
    const hasPods = (count) => plane.eventually(`test $(kubectl -n apps get pods --no-headers | wc -l) = ${count}`);
    await hasPods(20);
    const before = await uids("-n apps apps,deployments");
    const first = (await revision()) + 1;
    await run("kubectl delete crd apps.example.com");
    await hasPods(0);
    await pause(discoveryMs);
    const prefixes = ["apiextensions.k8s.io", "example.com", "deployments", "replicasets", "pods"];
    const words = `${prefixes.map((one) => `--prefix /k8s/prod/${one}/`).join(" ")} --revisions ${first}-${await revision()}`;
    expect(await undo(words)).toMatch(/\nNow restart kube-controller-manager[^]*exit 0$/);
    await pause(discoveryMs);
    expect(await uids("-n apps apps,deployments")).toBe(before);
    await plane.restart("kube-controller-manager");
    await run("kubectl create namespace later; kubectl delete namespace later --timeout=100s");
    expect(await uids("-n apps apps,deployments")).toBe(before);
    await hasPods(20);
    expect(await undo(words)).toMatch(/Nothing to undo[^]*exit 0$/);
  });

  test("a token returns after its service account, and a Secret that is deleted again returns in a second run", async () => {
    await createNamespace("owned");
    const annotations = { "kubernetes.io/service-account.name": "robot" };
    const token = object("v1", "Secret", "token", { type: "kubernetes.io/service-account-token" }, { annotations });
    const secret = object("v1", "Secret", "of-namespace", {}, await ownedBy("v1", "Namespace", "owned"));
    await run(apply("-n owned", object("v1", "ServiceAccount", "robot"), token, secret));
    const before = await uids("-n owned secrets,serviceaccounts");
    await run("kubectl delete namespace owned --timeout=100s");
    const output = await undo("--namespace owned");
    expect(output.match(/^gone.*/gm)).toEqual([expect.stringContaining("secrets/owned/of-namespace")]);
    expect(output).toMatch(/repeat this command[^]*exit 7$/);
    expect(await undo("--namespace owned")).toMatch(/exit 0$/);
    expect(await uids("-n owned secrets,serviceaccounts")).toBe(before);
  });

  test("a namespace whose owner is gone is refused until that owner is back", async () => {
    await run("kubectl create clusterrole tenant --verb get --resource pods");
    await run(
      apply(
        "",
        object("v1", "Namespace", "rented", {}, await ownedBy("rbac.authorization.k8s.io/v1", "ClusterRole", "tenant")),
      ),
    );
    const before = await revision();
    await run("kubectl delete clusterrole tenant; kubectl wait --for=delete namespace/rented --timeout=100s");
    expect(await undo("--namespace rented")).toMatch(/its owner "tenant" is gone[^]*exit 1$/);
    expect(await undo(`/k8s/prod/clusterroles/tenant --to-revision ${before}`)).toMatch(/exit 0$/);
    expect(await undo("--namespace rented")).toMatch(/exit 0$/);
    expect(await run("kubectl get namespace rented -o jsonpath={.status.phase}")).toBe("Active");
  });

  test("a custom resource of a dropped version is skipped, and its kind keeps working", async () => {
    await define("gadgets", "Gadget", "v1", "v2");
    await run(apply("", object("example.com/v1", "Gadget", "old")));
    const before = await revision();
    await run("kubectl delete crd gadgets.example.com");
    const words = `--prefix /k8s/prod/example.com/gadgets/ --to-revision ${before}`;
    expect(await undo(words)).toMatch(/its CustomResourceDefinition is gone[^]*exit 7$/);
    await define("gadgets", "Gadget", "v2");
    expect(await undo(words)).toMatch(/has dropped its version[^]*exit 7$/);
    await plane.eventually("kubectl get gadgets.v2.example.com -A");
    await run(apply("", definitionOf("gadgets", "Gadget", ["v2", "v1"])).replace("kubectl create", "kubectl apply"));
    expect(await undo(words)).toMatch(/exit 0$/);
    await plane.eventually("kubectl get gadgets.v2.example.com old");
  });

  test.skipIf(realBinary("helm") === undefined)(
    "after helm uninstall, the printed commands bring the release back",
    async () => {
      const templates = [
        object("apps/v1", "Deployment", "web", { spec: podsOf("web") }),
        object("v1", "ConfigMap", "settings"),
      ];
      await run(`mkdir -p chart/templates; echo '{"apiVersion":"v2","name":"web","version":"1.0.0"}' > chart/Chart.yaml
      ${templates.map((one, at) => `echo '${JSON.stringify(one)}' > chart/templates/${at}.yaml`).join("\n")}
      helm install web chart -n charted --create-namespace`);
      const before = await uids("-n charted deployment/web configmap/settings");
      await run("helm uninstall web -n charted; kubectl delete namespace charted --timeout=100s");
      const output = await undo("--namespace charted");
      expect(output.match(/[^/]+(?=": it was deleted just before)/g).sort()).toEqual([
        "settings",
        "sh.helm.release.v1.web.v1",
        "web",
      ]);
      expect(output).toMatch(/exit 7$/);
      const second = await plane.attempt(`${commandIn(output, "undo --namespace")} --yes`);
      expect(second).toMatch(/exit 0$/);
      expect(await uids("-n charted deployment/web configmap/settings")).toBe(before);
      await run(/`(helm rollback .*?)`/.exec(second)[1]);
      expect(await run("helm list -n charted")).toContain("deployed");
      expect(await undo("--namespace charted")).toMatch(/Nothing to undo[^]*exit 0$/);
    },
  );

  test("--to-time brings back one application in a namespace that exists, and leaves all else alone", async () => {
    await createNamespace("shared");
    const web = object("apps/v1", "Deployment", "web", { spec: podsOf("web") });
    await run(`${apply("-n shared", web, object("v1", "ConfigMap", "edited"))}; sleep 3`);
    const time = new Date().toISOString();
    const before = await uids("-n shared deployments");
    await run(`sleep 2; kubectl -n shared delete deployment web --cascade=foreground
      kubectl -n shared label configmap edited is=new; kubectl -n shared create configmap added`);
    expect(await undo(`--namespace shared --to-time ${time} ${backup}`)).toMatch(/^Deployment +1$[^]*exit 0$/m);
    expect(await uids("-n shared deployments")).toBe(before);
    await plane.eventually(
      "test $(kubectl -n shared get pods --no-headers | wc -l) = 2; kubectl -n shared get configmap added",
    );
    expect(await uids("-n shared configmaps -l is=new")).toContain("edited");
    expect(await undo(`--namespace shared --to-time ${time} ${backup}`)).toMatch(/Nothing to undo[^]*exit 0$/);
  });

  test("the volume of a hanging namespace is kept, and returns to its claim after a second deletion", async () => {
    await createNamespace("stuck");
    const holder = object("v1", "ConfigMap", "holder", {}, { finalizers: ["example.com/hold"] });
    await run(apply("-n stuck", volume("disk"), claim("data", "disk"), holder));
    const isBound = "kubectl get pv disk | grep Bound; kubectl -n stuck get pvc data | grep Bound";
    await plane.eventually(isBound);
    await run("kubectl delete namespace stuck --wait=false");
    await run(commandIn(await undo("--namespace stuck"), "kubectl patch pv disk "));
    expect(await run("kubectl get pv disk")).toContain("Retain");
    await run(`kubectl -n stuck patch configmap holder -p '{"metadata":{"finalizers":null}}'
      kubectl wait --for=delete namespace/stuck --timeout=100s`);

    await createNamespace("stuck");
    await run(apply("-n stuck", volume("new-disk"), claim("data", "new-disk")));
    await plane.eventually("kubectl get pv new-disk | grep Bound");
    expect(await undo(`--namespace stuck ${backup}`)).toMatch(
      /a new namespace stuck exists[^]*patch pv new-disk [^]*delete it[^]*exit 1$/,
    );
    await run("kubectl delete namespace stuck --timeout=100s");
    const list = await plane.attempt(`quoratectl undo --namespace stuck ${backup} </dev/null`);
    const rows = [...list.matchAll(/^ +(--revisions \d+): at \d{4}-.*, with (\d+) objects$/gm)];
    expect(
      rows.map((row) => row[2]),
      list,
    ).toEqual(["4", "5"]);
    expect(await undo(`--namespace stuck ${rows[1][1]} ${backup}`)).toMatch(/exit 0$/);
    await plane.eventually(isBound);
  });

  test("a Secret of a removed encryption key is skipped until that key is back", async () => {
    await run("kubectl create secret generic old --from-literal a=b");
    const before = await revision();
    await run("kubectl delete secret old");
    const useKeys = (...names) => plane.restart("kube-apiserver", async () => plane.writeKeys(...names));
    await useKeys("b", "a");
    await run("kubectl get secrets -A -o json | kubectl replace -f -");
    await useKeys("b");
    const words = `/k8s/prod/secrets/default/old --to-revision ${before} ${backup}`;
    expect(await undo(words)).toMatch(/stored with "k8s:enc:aescbc:v1:a"[^]*with --force[^]*exit 7$/);
    await run("kubectl get secrets -A");
    await useKeys("b", "a");
    expect(await undo(`${words} --force`)).toMatch(/exit 0$/);
    expect(await run("kubectl get secret old -o jsonpath={.data.a}")).toBe(btoa("b"));
  });
});
