/** What each form of undo does for objects of Kubernetes. `tests/e2e/undo-incidents.test.ts` has real controllers. */
import { expect, test } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { definitionKey, fakeControlPlane, mark } from "../testing/fake-control-plane.ts";

/** Each takes back the deletion of the namespace shop. */
const forms = [
  ["--namespace", () => "--namespace shop"],
  ["--namespace with a revision", ({ marked }) => `--namespace shop --to-revision ${marked - 1}`],
  ["--revisions", ({ marked, deleted }) => `--revisions ${marked}-${deleted}`],
  ["--to-revision", ({ marked }) => `--prefix /registry/ --deleted-only --to-revision ${marked - 1}`],
];

const atPlane = (use) =>
  withMember(async ({ net }) => {
    const plane = fakeControlPlane(net);
    await plane.fill();
    await use(plane);
  })();
const named = (out) => out.match(/(?<=^(skip|gone) +"\/registry\/)[^"]*/gm) ?? [];

test.each(forms)("undo %s skips undecodable objects and a taken address, and a second run returns them", (_, formOf) =>
  atPlane(async ({ ctl, put, putRaw, del, state, define, deleteShop }) => {
    const before = await state();
    const undo = `undo ${formOf(await deleteShop())} --yes`;
    await putRaw("secrets/default/new", "k8s:enc:aescbc:v1:rotated:\0");
    await put("services/specs/default/new", "Service", {}, { clusterIPs: ["10.0.0.9"] });
    await define("v2");
    const skipped = ["example.com/widgets/shop/w", "secrets/shop/password", "services/specs/shop/web"];
    expect(named((await ctl(undo, 7)).out).sort()).toEqual(skipped);
    const after = await state();
    expect(Object.keys(before).filter((key) => !(key in after))).toEqual([...skipped, "ipaddresses/10.0.0.9"].sort());

    await define("v1");
    await del("services/specs/default/new");
    expect(named((await ctl(undo, 7)).out)).toEqual(["secrets/shop/password"]);
    await ctl(`${undo} --force`);
    expect(await state()).toMatchObject(before);
  }),
);

test.each(forms)("undo %s skips an encrypted Service or custom resource only if it may not fit any more", (_, formOf) =>
  atPlane(async ({ ctl, putRaw, define, deleteShop }) => {
    const keys = ["example.com/widgets/shop/w", "services/specs/shop/web"];
    for (const key of [...keys, "services/specs/default/old"]) await putRaw(key, "k8s:enc:aescbc:v1:key:\0");
    const undo = `undo ${formOf(await deleteShop())}`;
    const skipped = async () => named((await ctl(undo, 1, { readLine: async () => "n" })).out).sort();
    expect(await skipped()).toEqual([]);
    await putRaw("services/specs/default/new", "k8s:enc:aescbc:v1:key:\0");
    await define("v1", "v2");
    expect(await skipped()).toEqual(keys);
    await ctl(`${undo} --force --yes`);
  }),
);

test.each(forms)("undo %s fails for objects that do not stay, and a second run returns them", (_, formOf) =>
  atPlane(async ({ client, ctl, put, del, state, deleteShop }) => {
    const before = await state();
    const undo = `undo ${formOf(await deleteShop())} --yes`;
    const collect = async () => {
      for await (const { events } of client.watch({ key: Buffer.from("/registry/namespaces/shop") }))
        if (events.length > 0) break;
      await new Promise((resolve) => client.time.after(3000, resolve));
      await del("secrets/shop/password");
      await put("replicasets/shop/web", "ReplicaSet", mark);
    };
    const [{ out, err }] = await Promise.all([ctl(undo, 7), collect()]);
    expect(named(out).sort()).toEqual(["replicasets/shop/web", "secrets/shop/password"]);
    expect(out).not.toContain("Undone.");
    expect(err).toContain("repeat this command");
    await ctl(undo);
    expect(await state()).toEqual(before);
    await put("replicasets/shop/web", "ReplicaSet", { status: "new" });
    expect((await ctl(undo)).out).toContain("Nothing to undo");
  }),
);

test.each(forms)("undo %s writes nothing of a namespace whose owner is gone", (name, formOf) =>
  atPlane(async ({ ctl, put, del, state, deleteShop }) => {
    await put("example.com/tenants/acme", "Tenant");
    await put("namespaces/shop", "Namespace", { ownerReferences: [{ uid: "example.com/tenants/acme", name: "acme" }] });
    await put("example.com/tenants/acme", "Tenant", { uid: "another one" });
    const undo = `undo ${formOf(await deleteShop())} --yes`;
    const before = await state();
    const { out, err } = await ctl(undo, name.startsWith("--namespace") ? 1 : 7);
    expect(out + err).toContain('its owner "acme" is gone');
    expect(await state()).toEqual(before);
    await del("example.com/tenants/acme");
    await put("example.com/tenants/acme", "Tenant");
    await ctl(undo);
  }),
);

test("undo skips a Service whose port is taken while it asks, and reserves the port of another one", () =>
  atPlane(async ({ client, ctl, put, state, deleteShop }) => {
    const key = Buffer.from("/registry/ranges/servicenodeports");
    const bitmap = (...bytes) =>
      Buffer.from([
        ...Buffer.from("k8s\0"),
        0x12,
        15 + bytes.length,
        0x12,
        11,
        ...Buffer.from("30000-32767"),
        0x1a,
        bytes.length,
        ...bytes,
      ]);
    await client.put({ key, value: bitmap(0x02) });
    const putService = (name, nodePort) => put(`services/specs/${name}`, "Service", {}, { ports: [{ nodePort }] });
    await putService("shop/a", 30000);
    await putService("shop/b", 30008);
    await deleteShop();
    const readLine = () => putService("default/new", 30000).then(() => "y");
    expect(named((await ctl("undo --namespace shop", 7, { readLine })).out)).toEqual(["services/specs/shop/a"]);
    expect((await state())["ranges/servicenodeports"]).toBe(bitmap(0x01, 0x03).toString());
  }));

test("undo does not add an old pod if its returned ReplicaSet has made a new one", () =>
  atPlane(async ({ client, ctl, put, del, state }) => {
    const spans = `${await del("replicasets/shop/web")}-${await del("pods/shop/web")}`;
    const control = async () => {
      for await (const { events } of client.watch({ key: Buffer.from("/registry/replicasets/shop/web") }))
        if (events.length > 0) break;
      await put("pods/shop/new", "Pod", { ownerReferences: [{ uid: "replicasets/shop/web", name: "web" }] });
    };
    await Promise.all([ctl(`undo --revisions ${spans} --yes`), control()]);
    expect(Object.keys(await state()).filter((key) => key.startsWith("pods/"))).toEqual(["pods/shop/new"]);
  }));

test("undo keeps the current bitmap, and a definition whose version current objects need", () =>
  atPlane(async ({ ctl, put, putRaw, state, define }) => {
    const revision = await put("ranges/servicenodeports", "RangeAllocation");
    await put("ranges/servicenodeports", "RangeAllocation", { newer: true });
    await define("v1", "v2");
    await putRaw(
      "example.com/widgets/shop/new",
      JSON.stringify({ apiVersion: "example.com/v2", metadata: { uid: "new" } }),
    );
    const before = await state();
    const { out } = await ctl(
      `undo --prefix /registry/ranges/ --prefix /registry/api --to-revision ${revision} --yes`,
      7,
    );
    expect(named(out)).toEqual([definitionKey]);
    expect(await state()).toEqual(before);
  }));

test("undo --revisions asks for a time if an encrypted pod may be marked", () =>
  atPlane(async ({ ctl, putRaw, del }) => {
    await del("pods/shop/web");
    const written = await putRaw("pods/shop/web", "k8s:enc:aescbc:v1:key:\0");
    expect((await ctl(`undo --revisions ${await del("pods/shop/web")} --yes`, 7)).err).toContain("Name a time");
    await ctl(`undo --prefix /registry/pods/ --to-revision ${written} --deleted-only --yes`);
  }));

test("undo --deleted-only fails for an object that Kubernetes is still deleting", () =>
  atPlane(async ({ ctl, put }) => {
    const marked = await put("example.com/widgets/shop/w", "Widget", mark);
    const { out } = await ctl(`undo --prefix /registry/ --to-revision ${marked - 1} --deleted-only --yes`, 7);
    expect(named(out)).toEqual(["example.com/widgets/shop/w"]);
  }));

test("undo treats the JSON of a program outside the control plane as any other value", () =>
  atPlane(async ({ client, ctl }) => {
    const key = Buffer.from("/calico/resources/v3/projectcalico.org/networkpolicies/shop/web");
    await client.put({ key, value: Buffer.from('{"metadata":{"uid":"a","ownerReferences":[{"uid":"b"}]}}') });
    const { header } = await client.deleteRange({ key });
    expect((await ctl(`undo --revisions ${header.revision} --yes`)).out).not.toMatch(/^skip|controller/m);
    expect((await client.range({ key })).count).toBe(1);
  }));

/** Stands for a compressed object. Such a value is not UTF-8. */
const packed = (text: string) => Buffer.concat([Buffer.of(0x28, 0xb5, 0x2f, 0xfd), Buffer.from(text)]);

test.each(forms)("undo %s writes an object of an unknown format only with --force", (_, formOf) =>
  atPlane(async ({ client, ctl, put, state, deleteShop }) => {
    await put("namespaces/kube-system", "Namespace");
    await client.put({ key: Buffer.from("/registry/configmaps/shop/large"), value: packed("data") });
    const before = await state();
    const undo = `undo ${formOf(await deleteShop())} --yes`;
    const { out, err } = await ctl(undo, 7);
    expect(named(out)).toEqual(["configmaps/shop/large"]);
    expect(out + err).toMatch(/it has an unknown format.*add --force/s);
    expect(await state()).not.toHaveProperty(["configmaps/shop/large"]);
    await ctl(`${undo} --force`);
    expect(await state()).toEqual(before);
  }),
);

test.each(["/registry/", "/k8s/prod/"])(
  "a namespace of an unknown format below %s does not return with its mark",
  (root) =>
    withMember(async ({ net }) => {
      const { client, ctl, put, del, state } = fakeControlPlane(net, root);
      const write = async (key: string, text: string) =>
        (await client.put({ key: Buffer.from(root + key), value: packed(text) })).header.revision;
      for (const name of ["default", "kube-system", "shop"]) await write(`namespaces/${name}`, "active");
      await write("pods/shop/web", "running");
      await put("configmaps/shop/small", "ConfigMap");
      const before = await state();
      const marked = await write("namespaces/shop", "marked");
      const gone = await del("configmaps/shop/small");
      expect((await ctl(`undo --revisions ${gone} --yes`, 7)).out).toContain("its namespace has an unknown format");
      await del("pods/shop/web");
      const deleted = await del("namespaces/shop");
      const without = await state();
      const atTime = `--namespace shop --to-revision ${marked - 1}`;
      for (const [form, code] of [
        ["--namespace shop", 1],
        ["--namespace shop --force", 1],
        [atTime, 1],
        [`--revisions ${gone}-${deleted}`, 7],
        [`--prefix ${root} --deleted-only --to-revision ${marked}`, 7],
      ]) {
        const { out, err } = await ctl(`undo ${form} --yes`, code);
        expect(out + err, form).toContain("unknown format");
        expect(await state(), form).toEqual(without);
      }
      await ctl(`undo ${atTime} --force --yes`);
      expect(await state()).toEqual(before);
    })(),
);

test("undo brings back binary values of other programs, next to a control plane or below a folder of namespaces", () =>
  atPlane(async ({ client, ctl, put }) => {
    await put("namespaces/kube-system", "Namespace");
    const keys = ["app/namespaces/default", "app/namespaces/shop", "app/pods/shop/web", "/registry/health"];
    for (const key of keys) await client.put({ key: Buffer.from(key), value: packed(key) });
    const revisions = [];
    for (const key of keys) revisions.push((await client.deleteRange({ key: Buffer.from(key) })).header.revision);
    await ctl(`undo --revisions ${revisions.join()} --yes`);
    for (const key of keys) expect((await client.range({ key: Buffer.from(key) })).count).toBe(1);
  }));
