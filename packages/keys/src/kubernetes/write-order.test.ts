import { expect, test } from "vitest";
import { StoredObject } from "./objects.ts";
import { wavesOf } from "./write-order.ts";

/** `pods<replicasets` has an owner, and `secrets!` is encrypted. The resource is also the UID. */
function itemOf(word) {
  const [resource, ...owners] = word.replace("!", "").split("<");
  const metadata = { uid: resource, ownerReferences: owners.map((uid) => ({ uid })) };
  return { resource, object: word.endsWith("!") ? undefined : new StoredObject("", { metadata }) };
}

test.each([
  ["namespaces pods<replicasets replicasets<deployments deployments", "deployments | replicasets | pods | namespaces"],
  ["ipaddresses secrets services namespaces", "services | ipaddresses secrets | namespaces"],
  ["namespaces! secrets! jobs<secrets configmaps", "configmaps | secrets | jobs | namespaces"],
  ["roles<namespaces namespaces configmaps", "configmaps | namespaces | roles"],
  ["a<b b<a namespaces", "b | a | namespaces"],
])("the objects %s return in the waves %s", (words, expected) => {
  const waves = wavesOf(words.split(" ").map(itemOf));
  expect(waves.map((wave) => wave.map(({ resource }) => resource).join(" ")).join(" | ")).toBe(expected);
});
