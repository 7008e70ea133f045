/** What each undo must know about the way in which Kubernetes deletes. */
import type { KeyValue } from "@quorate/api";
import { textOfBytes } from "@quorate/base";
import {
  accountKey,
  defaultRoot,
  type NamespaceKey,
  namespaceKey,
  namespaceOfKey,
  parseNamespaceKey,
} from "./key-shapes.ts";
import { isMarkedForDeletion } from "./objects.ts";

/** Returns the namespace that a value is, if Kubernetes has marked it for deletion. */
export function markedNamespaceOf(kv: KeyValue): NamespaceKey | undefined {
  const named = parseNamespaceKey(textOfBytes(kv.key));
  return named && isMarkedForDeletion(kv) ? named : undefined;
}

/** The part of a `Deletion` that matters here. */
interface Deleted {
  readonly key: string;
  readonly begun: number;
  readonly marks: readonly number[];
  readonly deleted: number;
}

export const isOfKubernetes = ({ key, marks }: Deleted): boolean => marks.length > 0 || key.startsWith(defaultRoot);

export interface DeletedNamespace extends NamespaceKey {
  readonly deleted: number;
  /** False if a later namespace of this name was deleted too. */
  readonly isLast: boolean;
}

/** Returns the deleted namespaces, the newest first, each with its own deletion and those of its objects. */
export function deletedNamespaces<One extends Deleted>(
  all: readonly One[],
): { readonly namespace: DeletedNamespace; readonly deletions: One[]; readonly isOneRequest: false }[] {
  // An encrypted namespace shows no mark, but the deletion of its service account.
  const accounts = new Set(all.map(({ key }) => key).filter((key) => key.endsWith("/default")));
  const found = all.flatMap((one) => {
    const named = parseNamespaceKey(one.key);
    return named !== undefined && (one.marks.length > 0 || accounts.has(accountKey(named))) ? [{ named, one }] : [];
  });
  const roots = [...new Set(found.map(({ named }) => named.root))];
  const byNamespace = Map.groupBy(all, ({ key }) => {
    const root = roots.find((candidate) => namespaceOfKey(candidate, key) !== undefined);
    return root && namespaceKey(root, namespaceOfKey(root, key) ?? "");
  });
  return found
    .sort((a, b) => b.one.deleted - a.one.deleted)
    .flatMap(({ named, one }) => {
      const inside = byNamespace.get(one.key) ?? [];
      const account = accountKey(named);
      const accountGone = inside.findLast(({ key, deleted }) => key === account && deleted < one.deleted);
      // A request that deletes the key with others, such as `del --prefix`, is not the work of Kubernetes.
      const isAlone = !inside.some((other) => other !== one && other.deleted === one.deleted);
      if (!isAlone || (one.marks.length === 0 && accountGone === undefined)) return [];
      const begun = Math.min(one.begun, one.marks.length > 0 ? Infinity : (accountGone?.begun ?? Infinity));
      const deletions = inside.filter((other) => other.begun >= begun && other.deleted <= one.deleted);
      const isLast = !inside.some(({ key, deleted }) => key === one.key && deleted > one.deleted);
      return [{ namespace: { ...named, deleted: one.deleted, isLast }, deletions, isOneRequest: false as const }];
    });
}
