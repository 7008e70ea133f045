import { expect, test } from "vitest";
import { namespaceOfKey, RootFinder, rootOfPrefix } from "./key-shapes.ts";
import { NamespaceGrouping } from "./root.ts";

test.each([
  ["/registry/namespaces/shop", "shop"],
  ["/registry/pods/shop/web", "shop"],
  ["/registry/pods/other/shop", "other"],
  ["/registry/pods/shop-2/web", "shop-2"],
  ["/registry/services/specs/shop/web", "shop"],
  ["/registry/services/endpoints/shop/web", "shop"],
  ["/registry/services/specs/specs/shop", "specs"],
  ["/registry/example.com/widgets/shop/web", "shop"],
  ["/registry/example.com/namespaces/shop", undefined],
  ["/registry/example.com/shop/web", undefined],
  ["/registry/example.com/gadgets/shop", undefined],
  ["/registry/clusterroles/shop", undefined],
  ["/registry/nested/pods/shop/web", undefined],
  ["/other/pods/shop/web", undefined],
])("the key %s belongs to the namespace %s", (key, namespace) => {
  expect(namespaceOfKey("/registry/", key)).toBe(namespace);
});

test.each(["/k8s/a", "/k8s/a/", "/k8s/a/namespaces", "/k8s/a/namespaces/", "/k8s/a/namespaces/shop"])(
  "the prefix %s names the root /k8s/a/",
  (prefix) => expect(rootOfPrefix(prefix)).toBe("/k8s/a/"),
);

test("the default root wins, and a choice among other roots is left to the user", () => {
  const finder = new RootFinder();
  finder.add("/a/namespaces/shop");
  expect(finder.root()).toBeUndefined();
  for (const name of ["default", "kube-system"]) finder.add(`/a/namespaces/${name}`);
  expect(finder.root()).toBe("/a/");
  finder.add("/b/namespaces/default");
  expect(() => finder.root()).toThrow('several control planes have their keys here: "/a/", "/b/"');
  finder.add("/registry/namespaces/default");
  expect(finder.root()).toBe("/registry/");
});

test("each key of a store gets a group, also below another root", () => {
  const keys = ["/k/pods/shop/web", "/k/namespaces/default", "/k/minions/n1", "compact_rev_key"];
  const grouping = new NamespaceGrouping("");
  for (const key of keys) grouping.see(key);
  expect(keys.map((key) => grouping.groupOf(key))).toEqual(["shop", "default", "(cluster-wide)", "(other keys)"]);
});
