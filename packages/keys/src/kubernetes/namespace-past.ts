/** Chooses the old state of a namespace: that before a deletion, or that of a revision. */
import type { KeyValue } from "@quorate/api";
import { bytesOfText } from "@quorate/base";
import { KeysError } from "../errors.ts";
import { type KeyPast, versionAt } from "../past.ts";
import { isCompactedError, type RequestRange } from "../ranges.ts";
import { type NamespaceKey, namespaceKey } from "./key-shapes.ts";
import { isMarkedForDeletion, isOpaque } from "./objects.ts";
import { type FoundObjects, findObjects, removalOf } from "./removed-objects.ts";

export interface PastRequest extends NamespaceKey {
  /** The revision of the deletion. Default: that of the last one. */
  readonly deleted?: number | undefined;
  /** The revision of the wanted state, in place of a deletion. */
  readonly revision?: number | undefined;
  /** The keys that the user may read. */
  readonly readable: readonly RequestRange[];
}

export interface NamespaceDeletion {
  readonly deleted: number;
  readonly atMs: number | undefined;
  /** Undefined if its start is unknown. */
  readonly objectCount: number | undefined;
}

export interface OldState extends FoundObjects {
  readonly namespace: KeyValue;
  /** The revision of this state. */
  readonly revision: number;
  /** The chosen deletion, and those shortly before its namespace was created. Empty for a revision. */
  readonly deletions: readonly NamespaceDeletion[];
}

/** No deletion of the namespace is known. */
export class NoDeletionError extends KeysError {}

/** Bounds each look back, because a backup has millions of revisions. */
const lookBackRevisions = 50_000;
const otherDeletionsMax = 20;

const lookBack = async (past: KeyPast, revision: number): Promise<number> =>
  Math.max(await past.knownSince(revision), revision - lookBackRevisions);

function unlessUnknown(error: unknown): undefined {
  if (error instanceof KeysError || isCompactedError(error)) return undefined;
  throw error;
}

/** A program such as Argo CD creates a deleted namespace again, so the last deletion may not be the mistake. */
async function deletionsBefore(
  past: KeyPast,
  named: NamespaceKey,
  later: KeyValue,
  countMax: number,
): Promise<NamespaceDeletion[]> {
  const { key, createRevision } = later;
  const first = await lookBack(past, createRevision);
  const deletion =
    countMax > 0 && first < createRevision && (await past.lastDeletionOf(key, createRevision - 1, first));
  if (!deletion) return [];
  const deleted = deletion.kv.modRevision;
  const removal = await removalOf(past, named, deleted).catch(unlessUnknown);
  if (removal === undefined) return [{ deleted, atMs: deletion.atMs, objectCount: undefined }];
  const { namespace, marked, markedAtMs } = removal;
  const found = await findObjects(past, { ...named, readable: [], first: marked, marked, deleted }).catch(
    unlessUnknown,
  );
  const own = { deleted, atMs: markedAtMs ?? deletion.atMs, objectCount: found && found.objects.length + 1 };
  return [own, ...(await deletionsBefore(past, named, namespace, countMax - 1))];
}

async function stateAt(past: KeyPast, request: PastRequest, key: Uint8Array, revision: number): Promise<OldState> {
  const { name } = request;
  const namespace = await versionAt(past, key, revision);
  const hidden =
    namespace && isOpaque(namespace.value) ? await past.lastDeletionOf(key, undefined, revision) : undefined;
  const removal = hidden && (await removalOf(past, request, hidden.kv.modRevision).catch(unlessUnknown));
  if (namespace === undefined || isMarkedForDeletion(namespace) || (removal?.marked ?? Infinity) <= revision)
    throw new KeysError(
      `the namespace ${name} ${namespace ? "was being deleted" : "did not exist"} at revision ${revision}`,
      "Nothing was changed. Choose another time. Without a time, the command finds the deletion itself.",
    );
  const found = await findObjects(past, { ...request, first: revision + 1, marked: revision + 1, deleted: revision });
  return { ...found, namespace, revision, deletions: [] };
}

/** @throws KeysError, and the errors of the client, such as `compacted`. */
export async function oldStateOf(past: KeyPast, request: PastRequest, exists: boolean): Promise<OldState> {
  const { root, name } = request;
  const key = bytesOfText(namespaceKey(root, name));
  if (request.revision !== undefined) return await stateAt(past, request, key, request.revision);
  const deletion = await past.lastDeletionOf(key, request.deleted);
  if (deletion === undefined || deletion.kv.modRevision < (request.deleted ?? 0)) {
    const where = request.deleted === undefined ? "" : ` at revision ${request.deleted}`;
    throw new NoDeletionError(
      `no deletion of the namespace ${name} was found${where}${exists ? ", and it exists" : ""}`,
    );
  }
  const deleted = deletion.kv.modRevision;
  const removal = await removalOf(past, request, deleted);
  if (removal === undefined)
    throw new KeysError(
      `the start of the deletion of the namespace ${name} cannot be found for sure, as when it is encrypted or has an unknown format`,
      `Nothing was changed. Add --to-time with a time before the deletion, or --to-revision. \`quoratectl history ${namespaceKey(root, name)}\` lists the writes of the namespace.`,
    );
  const { namespace, marked } = removal;
  const find = async (): Promise<FoundObjects> =>
    await findObjects(past, { ...request, first: await lookBack(past, marked), marked, deleted });
  // A compaction or a damaged segment may take the oldest revisions away during the search.
  const found = (await find().catch(unlessUnknown)) ?? (await find());
  const own = { deleted, atMs: removal.markedAtMs ?? deletion.atMs, objectCount: found.objects.length + 1 };
  const others = await deletionsBefore(past, request, namespace, request.deleted === undefined ? otherDeletionsMax : 0);
  return { ...found, namespace, revision: marked - 1, deletions: [own, ...others] };
}
