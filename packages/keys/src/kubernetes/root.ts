/** Finds the `--etcd-prefix` of an API server from the keys that it has stored. */
import { bytesOfText, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { againAfterCompaction, rangeOfPrefix, readHead, readKey, readKeyNames } from "../ranges.ts";
import { unlessDenied } from "../readable-ranges.ts";
import { defaultRoot, namespaceKey, namespaceOfKey, parseObjectKey, RootFinder, rootOfPrefix } from "./key-shapes.ts";

/** @param prefix the root, or a prefix of it. It may be empty. @throws KeysError */
export async function findRoot(client: Client, prefix: string): Promise<string> {
  const named = prefix === "" ? defaultRoot : rootOfPrefix(prefix);
  const namespaces = rangeOfPrefix(bytesOfText(namespaceKey(named, "")));
  if ((await client.range({ ...namespaces, countOnly: true })).count > 0) return named;
  const range = rangeOfPrefix(bytesOfText(prefix));
  return await againAfterCompaction(async () => {
    const { revision } = await readHead(client, undefined, range.key);
    const finder = new RootFinder();
    for await (const key of readKeyNames(client, range, revision)) finder.add(textOfBytes(key));
    return finder.root() ?? named;
  });
}

/**
 * Returns a function that finds the control plane of a key.
 *
 * @param returning keys that count as stored.
 * @param namespaces those that a root must have.
 */
export function rootFinder(
  client: Client,
  returning?: ReadonlySet<string>,
  namespaces: readonly string[] = ["default"],
): (key: string) => Promise<string | undefined> {
  const probes = new Map<string, Promise<unknown>>();
  const probe = async (key: string): Promise<unknown> =>
    returning?.has(key) === true || (await readKey(client, bytesOfText(key), 0).catch(unlessDenied));
  const isRoot = async (root: string): Promise<boolean> => {
    for (const name of namespaces)
      if (!(await probes.getOrInsertComputed(namespaceKey(root, name), probe))) return false;
    return true;
  };
  return async (key) => {
    for (const { index } of key.matchAll(/\//g)) {
      const root = key.slice(0, index + 1);
      if (parseObjectKey(root, key) && (await isRoot(root))) return root;
    }
    return undefined;
  };
}

/** Groups the keys of a store by their namespace. It must see all keys before it names a group. */
export class NamespaceGrouping {
  readonly #finder = new RootFinder();
  readonly #prefix: string;
  #root: string | undefined;

  /** @param prefix as for `findRoot`. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  see(key: string): void {
    this.#finder.add(key);
  }

  /** @throws KeysError */
  groupOf(key: string): string {
    this.#root ??= this.#finder.root() ?? this.#namedRoot();
    const isObject = parseObjectKey(this.#root, key) !== undefined;
    return namespaceOfKey(this.#root, key) ?? (isObject ? "(cluster-wide)" : "(other keys)");
  }

  #namedRoot(): string {
    const isDefault = defaultRoot.startsWith(this.#prefix) || this.#prefix.startsWith(defaultRoot);
    return isDefault ? defaultRoot : rootOfPrefix(this.#prefix);
  }
}
