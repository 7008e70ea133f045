/** The commands for the keys of Kubernetes, at a real member. `tests/e2e/runbook-kubeadm.test.ts` has real objects. */
import { expect, test } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { definitionKey, fakeControlPlane as setUp, mark } from "../testing/fake-control-plane.ts";

test.each(["/registry/", "/k8s/prod/"])(
  "undo --namespace brings back that namespace below %s, and nothing else",
  (root) =>
    withMember(async ({ net }) => {
      const { ctl, put, del, rows, state, fill, deleteShop } = setUp(net, root);
      await fill();
      const others = ["clusterroles/shop", "example.com/gadgets/shop", "jobs/team/shop", "pods/shop-2/web"];
      for (const key of [...others, "configmaps/shop/old"]) await put(key, "Other");
      await del("configmaps/shop/old");
      for (let renewals = 0; renewals < 7; renewals++) await put("masterleases/10.0.0.1", "Endpoints");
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

      expect(out).toMatch(/\nNow restart kube-controller-manager.*\n$/);
      expect((await ctl("undo --namespace shop --yes")).out).toContain("Nothing to undo: no object");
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
    expect(Object.keys(await state())).toEqual([definitionKey, "namespaces/default", "namespaces/shop"]);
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
    expect(Object.keys(await state())).toEqual([definitionKey, "namespaces/default", "namespaces/shop"]);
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

test.each([
  ["the mark is followed by several statuses", [300, 340, 355, 1760, 1750, 1780], 340],
  ["a large namespace was never changed", [2000, 2015, 3420], 2000],
  ["a large namespace was changed", [2000, 2040, 2055, 3460], undefined],
  ["a status grows much", [300, 315, 1720, 1730, 3000], undefined],
  ["a finalizer is removed after the mark", [300, 315, 290, 1700], undefined],
  ["no controller has written a status", [300, 315], undefined],
])("undo --namespace finds an encrypted mark for sure or asks for a time if %s", (_, sizes, wanted) =>
  withMember(async ({ net }) => {
    const { ctl, putRaw, del, state } = setUp(net);
    for (const size of sizes) await putRaw("namespaces/shop", "k8s:enc:".padEnd(size, "x"));
    await del("namespaces/shop");
    const { out, err } = await ctl("undo --namespace shop --yes", wanted === undefined ? 1 : 0);
    expect(out + err).toContain(wanted === undefined ? "Add --to-time" : "Stop kube-controller-manager");
    expect((await state())["namespaces/shop"]?.length).toBe(wanted);
  })(),
);

test(
  "undo --namespace names what was deleted just before, and its command adds that to the namespace",
  withMember(async ({ net }) => {
    const { ctl, put, putRaw, del, state, fill, deleteShop } = setUp(net);
    await fill();
    await put("secrets/shop/sh.helm.release.v1.web.v1", "Secret", { labels: { status: "uninstalling" } });
    await put("events/shop/expired", "Event");
    await put("secrets/default/plain", "Secret");
    await putRaw("secrets/default/encrypted", "k8s:enc:aescbc:v1:key:\0");
    const before = await state();
    for (const key of [
      "replicasets/shop/web",
      "pods/shop/web",
      "secrets/shop/sh.helm.release.v1.web.v1",
      "events/shop/expired",
    ])
      await del(key);
    await deleteShop();
    const { out, err } = await ctl("undo --namespace shop --yes", 7);
    expect(out.match(/\w+(?=\/shop.*deleted just before)/g)).toEqual(["secrets", "replicasets"]);
    const [command] = /undo --namespace shop --to-revision \d+/.exec(err);
    expect((await ctl(`${command} --yes`)).out).toContain("`helm rollback -n shop web 1`");
    expect(await state()).toEqual(before);
    await ctl("undo --namespace shop");
  }),
);

test.each([
  [0, true],
  [8, false],
])(
  "after a compaction %i renewals before the mark, undo --namespace warns of its short search: %s",
  (renewals, warns) =>
    withMember(async ({ net }) => {
      const { client, ctl, put, fill, deleteShop } = setUp(net);
      await fill();
      await client.compact({ revision: await put("configmaps/default/a", "ConfigMap") });
      for (let done = 0; done < renewals; done++) await put("masterleases/10.0.0.1", "Endpoints");
      await deleteShop();
      expect((await ctl("undo --namespace shop --yes")).out.includes("is too short")).toBe(warns);
    })(),
);

test(
  "undo --namespace with a revision keeps a new namespace and its objects, and refuses a revision in the deletion",
  withMember(async ({ net }) => {
    const { ctl, put, state, fill, deleteShop } = setUp(net);
    await fill();
    const { marked } = await deleteShop();
    await put("namespaces/shop", "Namespace", { uid: "new" });
    await put("example.com/widgets/shop/w", "Widget", { uid: "new" });
    await put("pods/shop/web-2", "Pod", { ownerReferences: [{ uid: "other", name: "web" }] });
    const before = await state();
    expect((await ctl(`undo --namespace shop --to-revision ${marked}`, 1)).err).toContain("was being deleted");
    const [flag] = /--to-revision \d+/.exec((await ctl("undo --namespace shop", 1)).err);
    const { out } = await ctl(`undo --namespace shop ${flag} --yes`);
    expect(out).toMatch(
      /pods\/shop\/web": its controller has made a new one[^]*widgets\/shop\/w": it was created again/,
    );
    expect(await state()).toMatchObject({ ...before, "replicasets/shop/web": expect.any(String) });
    expect(await state()).not.toHaveProperty(["pods/shop/web"]);
  }),
);

test(
  "undo --namespace names the volumes of a dying and of a new namespace first, and lists each deletion",
  withMember(async ({ net }) => {
    const { ctl, put, fill, deleteShop } = setUp(net);
    await fill();
    for (const [name, namespace, persistentVolumeReclaimPolicy] of [
      ["a", "shop", "Delete"],
      ["b", "shop", "Retain"],
      ["c", "team", "Delete"],
    ])
      await put(
        `persistentvolumes/${name}`,
        "Volume",
        {},
        { claimRef: { namespace, name: "x", uid: "x" }, persistentVolumeReclaimPolicy },
      );
    await put("persistentvolumeclaims/shop/data", "Claim", {}, { volumeName: "c" });
    const expectRetain = async () =>
      expect((await ctl("undo --namespace shop", 1)).err).toMatch(
        /kubectl patch pv a -p .*Retain.*\n.*(gone|delete it)/,
      );
    const first = await deleteShop(expectRetain);
    await put("namespaces/shop", "Namespace", { uid: "new" });
    await expectRetain();
    const second = await deleteShop(undefined, { uid: "new" });
    expect((await ctl("undo --namespace shop", 1, { readLine: async () => "n" })).out.match(/--revisions.*/g)).toEqual([
      `--revisions ${second.deleted}: at 2027-01-08T14:05:12Z, with 1 objects`,
      `--revisions ${first.deleted}: at 2027-01-08T14:05:12Z, with 8 objects`,
    ]);
    expect((await ctl(`undo --namespace shop --revisions ${first.deleted} --yes`)).out).toContain(
      "The volume c now belongs to another claim, team/x.",
    );
  }),
);

test(
  "undo --namespace names keys below another root, but not those of another control plane",
  withMember(async ({ net }) => {
    const { ctl, fill, deleteShop } = setUp(net);
    const [all, other] = [setUp(net, "/"), setUp(net, "/other/")];
    await fill();
    await other.fill();
    await all.putRaw("openshift.io/routes/shop/web", "k8s\0");
    await deleteShop(() => Promise.all([all.del("openshift.io/routes/shop/web"), other.del("secrets/shop/password")]));
    const { out, err } = await ctl("undo --namespace shop --yes", 7);
    expect(out.match(/^skip.*/gm)).toEqual([expect.stringContaining("/openshift.io/routes/shop/web")]);
    await ctl(`${/undo --prefix .* --deleted-only/.exec(err)[0]} --yes`);
    expect(await all.state()).toHaveProperty(["openshift.io/routes/shop/web"]);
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
      definitionKey,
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
  ["undo --namespace shop --to-revision 3 --revisions 4", "either the deletion"],
  ["undo --namespace shop --to-time 14:05", "--to-time needs --from"],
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
      "(Pod, marked for deletion, last manager kubelet, 172 bytes)",
      "(Pod, 11 bytes)",
      "(encrypted by Kubernetes, 16 bytes)",
    ]);
    expect(err).toContain("Auger");
    await putRaw("app.v1/settings/db", '{"metadata":{"owner":"a"}}');
    expect((await ctl("history /registry/app.v1/settings/db")).out).toContain("owner");
  }),
);
