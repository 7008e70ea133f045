/** Writes and deletes keys at a member as Kubernetes does, and runs commands there. */
import { decodeKeyValue } from "@quorate/api";
import { expect } from "vitest";
import type { TestNetwork } from "../../../client/src/testing/test-network.ts";
import { runCtl } from "../ctl/main.ts";
import { FakeIo } from "./fake-io.ts";
// Virtual time does not wait for modules that a command loads.
import "../backup/undo.ts";
import "../keys/history.ts";

export const mark = { deletionTimestamp: "2027-01-08T14:05:12Z" };
export const definitionKey = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com";

export function fakeControlPlane(net: TestNetwork, root = "/registry/") {
  const client = net.client();
  const ctl = async (line: string, code = 0, more = {}) => {
    const io = Object.assign(new FakeIo({ connect: net.connect }), more);
    expect(await runCtl(["--endpoints=m1:2379", ...line.split(" ")], io), io.errors).toBe(code);
    return { out: io.output.toString(), err: io.errors };
  };
  const putRaw = async (key: string, value: string) =>
    (await client.put({ key: Buffer.from(root + key), value: Buffer.from(value) })).header?.revision;
  const put = (key: string, kind: string, metadata = {}, spec = {}) =>
    putRaw(key, JSON.stringify({ apiVersion: "example.com/v1", kind, metadata: { uid: key, ...metadata }, spec }));
  const del = async (key: string) => (await client.deleteRange({ key: Buffer.from(root + key) })).header?.revision;
  const rows = async () =>
    (await client.range({ key: Buffer.from(root), rangeEnd: Buffer.from(root.replace(/.$/, "0")) })).kvs.map((row) =>
      decodeKeyValue(row),
    );
  const state = async () =>
    Object.fromEntries(
      (await rows()).map(({ key, value }) => [
        Buffer.from(key).toString().slice(root.length),
        Buffer.from(value).toString(),
      ]),
    );
  const define = (...names: string[]) =>
    put(definitionKey, "Definition", {}, { versions: names.map((name) => ({ name })) });
  const fill = async () => {
    for (const name of ["default", "shop"]) await put(`namespaces/${name}`, "Namespace");
    await put("ipaddresses/10.0.0.9", "IPAddress", {}, { parentRef: { namespace: "shop", name: "web" } });
    await put("services/specs/shop/web", "Service", {}, { clusterIPs: ["10.0.0.9"] });
    await put("replicasets/shop/web", "ReplicaSet");
    await put("pods/shop/web", "Pod", { ownerReferences: [{ uid: "replicasets/shop/web", name: "web" }] });
    await define("v1");
    await put("example.com/widgets/shop/w", "Widget");
    await putRaw("secrets/shop/password", "k8s:enc:aescbc:v1:key:\0");
  };
  /** Deletes as the namespace controller does. Returns the revisions of the mark and of the end. */
  const deleteShop = async (meanwhile = async (): Promise<unknown> => undefined, metadata = {}) => {
    const marked = await put("namespaces/shop", "Namespace", { ...metadata, ...mark });
    await meanwhile();
    for (const key of Object.keys(await state()).filter((one) => /\/shop\/|^ipaddresses/.test(one))) {
      if (key.startsWith("pods/")) await put(key, "Pod", mark);
      await del(key);
    }
    await put("namespaces/shop", "Namespace", { ...metadata, ...mark, again: true });
    return { marked, deleted: await del("namespaces/shop") };
  };
  return { client, ctl, put, putRaw, del, rows, state, define, fill, deleteShop };
}
