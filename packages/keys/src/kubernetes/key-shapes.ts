/**
 * The keys of Kubernetes. The *root* is the `--etcd-prefix` of the API server, with a slash at its end.
 *
 * ```
 * ROOT namespaces/shop                      the namespace itself
 * ROOT pods/shop/web                        a built-in object in it
 * ROOT services/specs/shop/web              a Service, and likewise services/endpoints
 * ROOT example.com/widgets/shop/web         a custom resource in it: the name of a group has a dot
 * ROOT clusterroles/shop                    cluster-wide objects that are merely called shop
 * ROOT example.com/gadgets/shop
 * ```
 *
 * No name of an object has a slash. Keys are texts as from `textOfBytes`.
 */
import { bytesOfText, textOfBytes } from "@quorate/base";
import { KeysError } from "../errors.ts";
import { shortKeyText } from "../quoting.ts";

export const defaultRoot = "/registry/";
export const definitions = "apiextensions.k8s.io/customresourcedefinitions";

export interface ObjectKey {
  /** Such as `pods`, `services/specs` or `example.com/widgets`. */
  readonly resource: string;
  /** Undefined for a cluster-wide object. */
  readonly namespace: string | undefined;
  readonly name: string;
}

export function parseObjectKey(root: string, key: string): ObjectKey | undefined {
  if (!key.startsWith(root)) return undefined;
  const [, resource, namespace, name = ""] =
    /^(services\/(?:specs|endpoints)|[^/.]*\.[^/]*\/[^/]+|[^/.]+)\/(?:([^/]+)\/)?([^/]+)$/.exec(
      key.slice(root.length),
    ) ?? [];
  return resource === undefined ? undefined : { resource, namespace, name };
}

export const isNamespaceName = (name: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(name);

export const namespaceKey = (root: string, name: string): string => `${root}namespaces/${name}`;

export interface NamespaceKey {
  readonly root: string;
  readonly name: string;
}

/** Each namespace has this service account. */
export const accountKey = ({ root, name }: NamespaceKey): string => `${root}serviceaccounts/${name}/default`;

/** Judges only the shape, so the key may belong to another program. */
export function parseNamespaceKey(key: string): NamespaceKey | undefined {
  const [, root, name = ""] = /^(.*\/)namespaces\/([^/]+)$/s.exec(key) ?? [];
  return root !== undefined && isNamespaceName(name) ? { root, name } : undefined;
}

/** Returns the namespace that a key belongs to, or that it is. */
export function namespaceOfKey(root: string, key: string): string | undefined {
  const { resource, namespace, name } = parseObjectKey(root, key) ?? {};
  return namespace ?? (resource === "namespaces" ? name : undefined);
}

/** Tells whether a key looks like that of an object, without knowing the root. */
export function isObjectKey(key: Uint8Array): boolean {
  const text = textOfBytes(key);
  return text.startsWith(defaultRoot) || /\/(namespaces|[^/]+\.[^/]+\/[a-z\d-]+(\/[^/]+)?)\/[^/]+$/.test(text);
}

/** Finds the root among the keys of a store, by the namespaces that each control plane has. */
export class RootFinder {
  readonly #roots = new Set<string>();

  add(key: string): void {
    if (!key.endsWith("/namespaces/kube-system") && !key.endsWith("/namespaces/default")) return;
    this.#roots.add(key.slice(0, key.lastIndexOf("namespaces/")));
  }

  /** @throws KeysError if the store has several control planes, and none has the default root. */
  root(): string | undefined {
    if (this.#roots.has(defaultRoot)) return defaultRoot;
    const roots = [...this.#roots];
    if (roots.length <= 1) return roots[0];
    const names = roots.slice(0, 10).map((root) => shortKeyText(bytesOfText(root)));
    throw new KeysError(
      `several control planes have their keys here: ${names.join(", ")}`,
      "Choose one with --prefix, which takes the --etcd-prefix of its API server.",
    );
  }
}

/** Returns the root that a user means with a prefix, such as `/registry` or `/registry/namespaces/`. */
export const rootOfPrefix = (prefix: string): string => prefix.replace(/(\/namespaces(\/[^/]*)?|\/)?$/, "/");
