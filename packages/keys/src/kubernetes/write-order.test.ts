import { expect, test } from "vitest";
import { toObjectChange } from "./changes.ts";
import { wavesOf } from "./write-order.ts";

/** `pods<replicasets` has an owner, `secrets!` is encrypted, and `jobs=` exists. The resource is also the name and the UID. */
function changeOf(word) {
  const [name, ...owners] = word.replace(/[!=]/, "").split("<");
  const metadata = { uid: name, ownerReferences: owners.map((uid) => ({ uid, name: uid })) };
  const type = name === "token" ? "kubernetes.io/service-account-token" : "Opaque";
  const value = Buffer.from(word.endsWith("!") ? "k8s:enc:" : JSON.stringify({ metadata, type }));
  const kv = { key: Buffer.from(`/registry/${name === "token" ? "secrets" : name}/${name}`), value };
  return toObjectChange("/registry/", kv, word.endsWith("=") ? kv : undefined);
}

test.each([
  ["namespaces pods<replicasets replicasets<deployments deployments", "deployments | replicasets | pods | namespaces"],
  ["ipaddresses secrets services namespaces", "secrets | services | ipaddresses | namespaces"],
  ["statefulsets persistentvolumeclaims", "persistentvolumeclaims | statefulsets"],
  ["token serviceaccounts<a a<b b", "b | a | serviceaccounts | token"],
  ["namespaces! secrets! jobs<secrets configmaps", "configmaps | secrets | jobs | namespaces"],
  ["secrets! widgets! jobs<gone", "jobs | widgets | secrets"],
  ["roles<namespaces namespaces configmaps", "configmaps | namespaces | roles"],
  ["pods<jobs jobs=", "pods jobs"],
  ["a<b b<a namespaces", "b | a | namespaces"],
])("the objects %s return in the waves %s", (words, expected) => {
  const waves = wavesOf(words.split(" ").map(changeOf));
  expect(waves.map((wave) => wave.map(({ name }) => name).join(" ")).join(" | ")).toBe(expected);
});
