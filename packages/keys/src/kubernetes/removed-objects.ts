/**
 * Finds the objects that the deletion of a namespace has removed.
 *
 * The API server marks the namespace. The namespace controller then deletes its objects, and marks those first that have
 * finalizers or a grace period. The key of the namespace goes last. So the objects are those that existed just before the
 * mark, and those that the API server has still accepted in the moment after it.
 */
import type { KeyValue } from "@quorate/api";
import { bytesOfText, textOfBytes } from "@quorate/base";
import { KeysError } from "../errors.ts";
import { copyOfVersion, type KeyPast, type PastVersion } from "../past.ts";
import { rangeOfPrefix } from "../ranges.ts";
import { accountKey, type NamespaceKey, namespaceKey, parseObjectKey } from "./key-shapes.ts";
import { isEncryptedObject, isMarkedForDeletion, objectOf } from "./objects.ts";

export interface NamespaceRemoval {
  /** The last value of the namespace without a mark. */
  readonly namespace: KeyValue;
  /** The revision of the mark. */
  readonly marked: number;
}

/** Returns the version of a key at a revision. */
async function versionAt(past: KeyPast, key: Uint8Array, revision: number): Promise<KeyValue | undefined> {
  let found: KeyValue | undefined;
  await past.replay({ ranges: [{ key }], first: revision + 1, last: revision }, ({ type, kv }) => {
    found = type === "put" ? copyOfVersion(kv) : undefined;
  });
  return found;
}

/**
 * An encrypted namespace shows no mark. But each namespace has the service account `default`, which the controller
 * deletes in its first round. It writes to the namespace only after that round, so the last write before is the mark.
 */
async function encryptedMark(past: KeyPast, named: NamespaceKey, last: KeyValue, deleted: number): Promise<number> {
  const account = await past.lastDeletionOf(bytesOfText(accountKey(named)), deleted);
  const mark = account && (await versionAt(past, last.key, account.kv.modRevision));
  if (mark?.createRevision === last.createRevision && mark.version > 1) return mark.modRevision;
  throw new KeysError(
    `the namespace ${named.name} is encrypted, and the start of its deletion cannot be found`,
    "Nothing was changed. Use --to-time with --deleted-only, and a --prefix for each resource of the namespace.",
  );
}

/** @param deleted the revision at which the key of the namespace was deleted. @throws KeysError */
export async function removalOf(past: KeyPast, named: NamespaceKey, deleted: number): Promise<NamespaceRemoval> {
  const key = bytesOfText(namespaceKey(named.root, named.name));
  for (let marked = deleted; ;) {
    const namespace = await versionAt(past, key, marked - 1);
    if (namespace === undefined)
      throw new KeysError(`no version of the namespace ${named.name} lacks the deletion mark`);
    if (isMarkedForDeletion(namespace)) marked = namespace.modRevision;
    else if (marked === deleted && isEncryptedObject(namespace.value))
      marked = await encryptedMark(past, named, namespace, deleted);
    else return { namespace, marked };
  }
}

/** Returns the objects with their last values before the mark, and the IPAddress objects of their Services. */
export async function removedObjects(
  past: KeyPast,
  { root, name }: NamespaceKey,
  marked: number,
  deleted: number,
): Promise<KeyValue[]> {
  const wants = (key: Uint8Array): boolean => {
    const { resource, namespace } = parseObjectKey(root, textOfBytes(key)) ?? {};
    return namespace === name || resource === "ipaddresses";
  };
  const objects = new Map<string, KeyValue>();
  const visit = ({ type, kv }: PastVersion): void => {
    const key = textOfBytes(kv.key);
    if (kv.modRevision >= marked) {
      if (type === "put" && kv.version === 1 && !objects.has(key)) objects.set(key, copyOfVersion(kv));
    } else if (type === "delete" || isMarkedForDeletion(kv)) objects.delete(key);
    else objects.set(key, copyOfVersion(kv));
  };
  if (!(await past.replay({ ranges: [rangeOfPrefix(bytesOfText(root))], first: marked, last: deleted, wants }, visit)))
    throw new KeysError(
      `some changes between the revisions ${marked} and ${deleted} are unknown, so objects could be missing`,
      `Nothing was changed. \`--to-revision ${marked - 1} --deleted-only\` brings back the keys below each --prefix that you name.`,
    );
  const isOwn = (key: string, kv: KeyValue): boolean =>
    parseObjectKey(root, key)?.resource !== "ipaddresses" || objects.has(serviceKeyOf(root, kv));
  return [...objects].filter(([key, kv]) => isOwn(key, kv)).map(([, kv]) => kv);
}

/** Returns the key of the Service that an IPAddress belongs to. */
export function serviceKeyOf(root: string, address: KeyValue): string {
  const object = objectOf(address);
  return `${root}services/specs/${object?.texts("parentNamespace")[0]}/${object?.texts("parentName")[0]}`;
}
