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
import { copyOfVersion, type KeyPast, type PastVersion, versionAt } from "../past.ts";
import { joinRanges, rangeOfPrefix, type RequestRange } from "../ranges.ts";
import { type NamespaceKey, namespaceKey, parseObjectKey } from "./key-shapes.ts";
import { hasUnknownFormat, isMarkedForDeletion, isOpaque, objectOf, serviceKeyOf } from "./objects.ts";

export interface NamespaceRemoval {
  /** The last value of the namespace without a mark. */
  readonly namespace: KeyValue;
  /** The revision of the mark. */
  readonly marked: number;
  /** The time in the mark, unless it is opaque. */
  readonly markedAtMs: number | undefined;
}

/** The mark adds a time and a longer phase, and encryption may pad that. */
const markBytesMax = 48;
/** The first status that the namespace controller writes has five conditions, which add about 1,400 bytes. */
const conditionsBytesMin = 1200;

/**
 * An opaque namespace shows only its size. It grows a little with the mark, and then by the conditions. Any other
 * sequence leaves the mark unknown, and so does a namespace that is large enough to have conditions before that step.
 */
async function opaqueRemoval(past: KeyPast, last: KeyValue): Promise<NamespaceRemoval | undefined> {
  const before = async (kv?: KeyValue): Promise<KeyValue | undefined> =>
    kv && kv.version > 1 ? await versionAt(past, kv.key, kv.modRevision - 1) : undefined;
  let [status, mark] = [last, await before(last)];
  while (mark && status.value.length - mark.value.length < conditionsBytesMin)
    [status, mark] = [mark, await before(mark)];
  const namespace = await before(mark);
  if (!mark || !namespace || (mark.version > 2 && mark.value.length >= conditionsBytesMin)) return undefined;
  const growth = mark.value.length - namespace.value.length;
  return growth >= 0 && growth <= markBytesMax
    ? { namespace, marked: mark.modRevision, markedAtMs: undefined }
    : undefined;
}

/** Returns undefined if the mark cannot be found for sure. @param deleted the revision that has deleted the key. */
export async function removalOf(
  past: KeyPast,
  named: NamespaceKey,
  deleted: number,
): Promise<NamespaceRemoval | undefined> {
  const key = bytesOfText(namespaceKey(named.root, named.name));
  let namespace = await versionAt(past, key, deleted - 1);
  if (namespace && isOpaque(namespace.value)) return await opaqueRemoval(past, namespace);
  const markedAtMs = namespace && objectOf(namespace)?.markedAtMs;
  let marked = deleted;
  for (; namespace && isMarkedForDeletion(namespace); namespace = await versionAt(past, key, marked - 1))
    marked = namespace.modRevision;
  return namespace && !hasUnknownFormat(namespace.value) ? { namespace, marked, markedAtMs } : undefined;
}

export interface EarlierDeletion {
  /** The last value without a mark. */
  readonly kv: KeyValue;
  readonly revision: number;
  /** How long before the mark of the namespace it began. */
  readonly aheadMs: number;
}

export interface ObjectSearch extends NamespaceKey {
  /** Where other programs may have objects of the namespace. */
  readonly readable: readonly RequestRange[];
  /** Deletions from this revision on count as earlier ones. */
  readonly first: number;
  /** The wanted state is that before this revision. */
  readonly marked: number;
  /** With `marked - 1`, the search returns exactly that state, also its marked objects. */
  readonly deleted: number;
}

/** Revisions have no time, except in a backup. But an API server renews its key in `masterleases` this often. */
const renewalMs = 10_000;

export interface FoundObjects {
  /** They include the IPAddress objects of their Services, and keys outside the root that name the namespace. */
  readonly objects: readonly KeyValue[];
  readonly earlier: readonly EarlierDeletion[];
  /** How long before the mark the search began. */
  readonly searchedMs: number;
}

export async function findObjects(
  past: KeyPast,
  { root, name, readable, first, marked, deleted }: ObjectSearch,
): Promise<FoundObjects> {
  const wants = (bytes: Uint8Array): boolean => {
    const key = textOfBytes(bytes);
    if (!key.startsWith(root)) return key.split("/").at(-2) === name;
    const { resource, namespace } = parseObjectKey(root, key) ?? {};
    return namespace === name || resource === "ipaddresses" || resource === "masterleases";
  };
  const objects = new Map<string, KeyValue>();
  const earlier = new Map<string, { kv: KeyValue; revision: number; atMs: number }>();
  const clock = { key: "", nowMs: 0 };
  // Nothing precedes the first write of a store.
  let startMs = first > 2 ? undefined : -Infinity;
  const visit = ({ type, kv, atMs }: PastVersion): void => {
    const key = textOfBytes(kv.key);
    const revision = kv.modRevision;
    const isRenewal = key.startsWith(`${root}masterleases/`);
    if (revision >= marked) {
      if (type === "put" && kv.version === 1 && !isRenewal && !objects.has(key)) objects.set(key, copyOfVersion(kv));
      return;
    }
    const ticks = isRenewal && revision >= first && key === (clock.key ||= key);
    clock.nowMs = atMs ?? clock.nowMs + (ticks ? renewalMs : 0);
    if (revision >= first) startMs ??= clock.nowMs;
    const last = objects.get(key);
    if (type === "put" && !isRenewal && (deleted < marked || !isMarkedForDeletion(kv))) {
      objects.set(key, copyOfVersion(kv));
      earlier.delete(key);
    } else if (objects.delete(key) && last && revision >= first)
      earlier.set(key, { kv: last, revision, atMs: clock.nowMs });
  };
  const ranges = joinRanges([rangeOfPrefix(bytesOfText(root)), ...readable]);
  if (!(await past.replay({ ranges, first, last: deleted, wants }, visit)))
    throw new KeysError(
      `some changes between the revisions ${first} and ${deleted} are unknown, so objects could be missing`,
      `Nothing was changed. With \`--to-revision ${marked - 1}\`, the command brings back the objects of that revision.`,
    );
  const isOwn = (key: string, kv: KeyValue): boolean =>
    parseObjectKey(root, key)?.resource !== "ipaddresses" || objects.has(serviceKeyOf(root, kv));
  return {
    objects: [...objects].filter(([key, kv]) => isOwn(key, kv)).map(([, kv]) => kv),
    earlier: [...earlier.values()].map(({ kv, revision, atMs }) => ({ kv, revision, aheadMs: clock.nowMs - atMs })),
    searchedMs: clock.nowMs - (startMs ?? clock.nowMs),
  };
}
