/** The commands for the keys of Kubernetes, at a real member. `tests/e2e/runbook-kubeadm.test.ts` has real objects. */
import { decodeKeyValue } from "@quorate/api";
import { expect, test } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { runCtl } from "../ctl/main.ts";
import { FakeIo } from "../testing/fake-io.ts";
// Virtual time does not wait for modules that a command loads.
import "../backup/undo.ts";
import "./history.ts";

const mark = { deletionTimestamp: "now" };

function setUp(net, root = "/registry/") {
  const client = net.client();
  const ctl = async (line, code = 0, more = {}) => {
    const io = Object.assign(new FakeIo({ connect: net.connect }), more);
    expect(await runCtl(["--endpoints=m1:2379", ...line.split(" ")], io), io.errors).toBe(code);
    return { out: io.output.toString(), err: io.errors };
  };
  const putRaw = async (key, value) =>
    (await client.put({ key: Buffer.from(root + key), value: Buffer.from(value) })).header.revision;
  const put = (key, kind, metadata = {}, spec = {}) =>
    putRaw(key, JSON.stringify({ kind, metadata: { uid: key, ...metadata }, spec }));
  const del = async (key) => (await client.deleteRange({ key: Buffer.from(root + key) })).header.revision;
  const rows = async () =>
    (await client.range({ key: Buffer.from("/"), rangeEnd: Buffer.from("0") })).kvs.map((row) => decodeKeyValue(row));
  const state = async () =>
    Object.fromEntries(
      (await rows()).map(({ key, value }) => [
        Buffer.from(key).toString().slice(root.length),
        Buffer.from(value).toString(),
      ]),
    );
  const fill = async () => {
    for (const name of ["default", "shop"]) await put(`namespaces/${name}`, "Namespace");
    await put("ipaddresses/10.0.0.9", "IPAddress", {}, { parentRef: { namespace: "shop", name: "web" } });
    await put("services/specs/shop/web", "Service", {}, { clusterIPs: ["10.0.0.9"] });
    await put("replicasets/shop/web", "ReplicaSet");
    await put("pods/shop/web", "Pod", { ownerReferences: [{ uid: "replicasets/shop/web" }] });
    await put("example.com/widgets/shop/w", "Widget");
    await putRaw("secrets/shop/password", "k8s:enc:aescbc:v1:key:\0");
  };
  /** Deletes as the namespace controller does. Returns the revisions of the mark and of the end. */
  const deleteShop = async (meanwhile = async () => undefined, metadata = {}) => {
    const marked = await put("namespaces/shop", "Namespace", { ...metadata, ...mark });
    await meanwhile();
    for (const key of Object.keys(await state()).filter((one) => /\/shop\/|^ipaddresses/.test(one))) {
      if (key.startsWith("pods/")) await put(key, "Pod", mark);
      await del(key);
    }
    await put("namespaces/shop", "Namespace", { ...metadata, ...mark, again: true });
    return { marked, deleted: await del("namespaces/shop") };
  };
  return { client, ctl, put, putRaw, del, rows, state, fill, deleteShop };
}

test.each(["/registry/", "/k8s/prod/"])(
  "undo --namespace brings back that namespace below %s, and nothing else",
  (root) =>
    withMember(async ({ net }) => {
      const { ctl, put, del, rows, state, fill, deleteShop } = setUp(net, root);
      await fill();
      const others = ["clusterroles/shop", "example.com/gadgets/shop", "jobs/team/shop", "pods/shop-2/web"];
      for (const key of [...others, "configmaps/shop/old"]) await put(key, "Other");
      await del("configmaps/shop/old");
      const expected = await state();
      await put("pods/shop/leaving", "Pod", mark);
      await deleteShop(async () => {
        await put("configmaps/shop/late", "ConfigMap");
        expected["configmaps/shop/late"] = (await state())["configmaps/shop/late"];
        await put("replicasets/shop/web", "ReplicaSet", {}, { replicas: 0 });
        for (const key of others) await del(key);
      });
      for (const key of others) delete expected[key];

      expect((await ctl("undo --all-keys", 128)).err).toMatch(/there:\n +the namespace shop .*\n +--namespace shop\n/);
      const { out } = await ctl("undo --namespace shop --yes");
      expect(out.replaceAll(/ +/g, " ")).toContain(
        "KIND OBJECTS\nConfigMap 1\nIPAddress 1\nNamespace 1\nPod 1\nReplicaSet 1\nSecret (encrypted) 1\nService 1\nWidget 1\n",
      );
      expect(await state()).toEqual(expected);
      const written = await rows();
      const order = ["services/specs/shop/web", "ipaddresses/10.0.0.9", "secrets/shop/password", "namespaces/shop"].map(
        (name) => written.find(({ key }) => Buffer.from(key).toString() === root + name).modRevision,
      );
      expect(order).toEqual([0, 1, 2, 3].map((step) => order[0] + step));

      await del("pods/shop/web");
      expect((await ctl("undo --namespace shop --yes")).out).toContain("Nothing to undo: the namespace is back.");
    })(),
);

test(
  "undo --namespace refuses a dying and a new namespace, and its advice brings the old one back",
  withMember(async ({ net }) => {
    const { ctl, put, state, fill, deleteShop } = setUp(net);
    await fill();
    const before = await state();
    expect((await ctl("undo --namespace shop", 1)).err).toContain(
      "no deletion of the namespace shop was found, and it exists",
    );
    await deleteShop(async () => expect((await ctl("undo --namespace shop", 1)).err).toContain("is still deleting"));
    await put("namespaces/shop", "Namespace", { uid: "new" });
    const [flag] = /--revisions \d+/.exec((await ctl("undo --namespace shop --yes", 1)).err);
    expect(Object.keys(await state())).toEqual(["namespaces/default", "namespaces/shop"]);
    await deleteShop(undefined, { uid: "new" });
    expect((await ctl("undo --prefix /registry/", 128)).err).toMatch(
      new RegExp(`--namespace shop\n.*\n +--namespace shop ${flag}\n`),
    );
    await ctl("undo --namespace shop --revisions 3", 1);
    await ctl(`undo --prefix /registry/ --namespace shop ${flag} --yes`);
    expect(await state()).toEqual(before);
  }),
);

test(
  "undo --namespace writes nothing into a namespace that is created while it asks",
  withMember(async ({ net }) => {
    const { ctl, put, state, fill, deleteShop } = setUp(net);
    await fill();
    await deleteShop();
    const readLine = () => put("namespaces/shop", "Namespace", { uid: "new" }).then(() => "y");
    expect((await ctl("undo --namespace shop", 1, { readLine })).err).toContain(
      'a client has created "/registry/namespaces/shop"',
    );
    expect(Object.keys(await state())).toEqual(["namespaces/default", "namespaces/shop"]);
  }),
);

test(
  "undo --namespace names a deleted volume and a load balancer, and skips a Service whose address is taken",
  withMember(async ({ net }) => {
    const { ctl, put, state, fill, deleteShop } = setUp(net);
    await fill();
    await put("persistentvolumes/kept", "PersistentVolume");
    for (const name of ["kept", "gone"])
      await put(`persistentvolumeclaims/shop/${name}`, "Claim", {}, { volumeName: name });
    await put("services/specs/shop/public", "Service", {}, { type: "LoadBalancer", clusterIPs: ["10.0.0.8"] });
    await deleteShop();
    await put("services/specs/default/new", "Service", {}, { clusterIPs: ["10.0.0.9"] });
    const { out } = await ctl("undo --namespace shop --yes", 7);
    expect(out.match(/^(skip|The volume|The load).*/gm)).toEqual([
      'skip   "/registry/services/specs/shop/web": another Service has got its cluster IP or its node port',
      "The volume gone was deleted, and cannot come back. Its claim gone returns without data.",
      "The load balancer of the Service public cannot come back. A new one may get another address.",
    ]);
    expect(Object.keys(await state()).filter((key) => /^(services|ipaddresses)/.test(key))).toEqual([
      "services/specs/default/new",
      "services/specs/shop/public",
    ]);
  }),
);

test(
  "undo --namespace finds the start of an encrypted deletion, and asks to stop the controllers",
  withMember(async ({ net }) => {
    const { ctl, putRaw, del, state } = setUp(net);
    const keys = ["pods/shop/web", "serviceaccounts/shop/default", "namespaces/shop"];
    for (const key of keys) await putRaw(key, "k8s:enc:first");
    await putRaw("namespaces/shop", "k8s:enc:labelled");
    const before = await state();
    for (const key of ["namespaces/shop", "pods/shop/web"]) await putRaw(key, "k8s:enc:marked");
    for (const key of keys) {
      if (key === "namespaces/shop") await putRaw(key, "k8s:enc:status");
      await del(key);
    }
    expect((await ctl("undo --namespace shop --yes")).out).toContain("Stop kube-controller-manager");
    expect(await state()).toEqual(before);
  }),
);

test(
  "an undo to a state with deletion marks leaves the dying namespace out, and names --namespace",
  withMember(async ({ net }) => {
    const { client, ctl, put, del, state, fill, deleteShop } = setUp(net);
    await fill();
    await put("configmaps/default/a", "ConfigMap");
    const { marked } = await deleteShop(() => del("configmaps/default/a"));
    const { out, err } = await ctl(`undo --prefix /registry/ --to-revision ${marked} --deleted-only --yes`, 7);
    expect(out).toContain('"/registry/namespaces/shop": that value has Kubernetes\' deletion mark');
    expect(err).toContain("`quoratectl undo --namespace shop`");
    expect(Object.keys(await state()).filter((key) => !key.startsWith("ipaddresses"))).toEqual([
      "configmaps/default/a",
      "namespaces/default",
    ]);
    await client.compact({ revision: marked + 1 });
    expect((await ctl("undo --namespace shop", 1)).err).toMatch(/has compacted the objects.*\n.*Add --from/);
  }),
);

test.each([
  ["undo --namespace Shop", "is not the name of a namespace"],
  ["undo --namespace shop web", "takes one name"],
  ["undo --namespace shop --to-revision 3", "leave out --to-revision"],
  ["undo --namespace shop --revisions 3-4", "takes the one revision"],
  ["undo --namespace shop --identity key", "--identity needs --from"],
  ["history a --history 1", "--history needs --from"],
])("%s is refused", (line, text) =>
  withMember(async ({ net }) => expect((await setUp(net).ctl(line, 128)).err).toContain(text))(),
);

test(
  "history shows the kind, the deletion mark and the last manager of an object",
  withMember(async ({ net }) => {
    const { ctl, put, putRaw } = setUp(net);
    await putRaw("pods/shop/web", "k8s:enc:aescbc:\0");
    await putRaw("pods/shop/web", "k8s\0\x0a\x05\x12\x03Pod");
    await put("pods/shop/web", "Pod", { ...mark, managedFields: [{ manager: "kubelet" }] });
    const { out, err } = await ctl("history /registry/pods/shop/web");
    expect(out.match(/\(.*bytes\)/g)).toEqual([
      "(Pod, marked for deletion, last manager kubelet, 125 bytes)",
      "(Pod, 11 bytes)",
      "(encrypted by Kubernetes, 16 bytes)",
    ]);
    expect(err).toContain("Auger");
    await putRaw("app.v1/settings/db", '{"metadata":{"owner":"a"}}');
    expect((await ctl("history /registry/app.v1/settings/db")).out).toContain("owner");
  }),
);
