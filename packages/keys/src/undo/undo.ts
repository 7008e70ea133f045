/** Plans the writes that bring the keys of some ranges back to an earlier state. */
import { isUtf8 } from "node:buffer";
import type { KeyValue } from "@quorate/api";
import { mapAhead, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { withLiveLeases } from "../apply.ts";
import { KeysError } from "../errors.ts";
import { isMarkedAgain, isSameObject, type ObjectChange, toObjectChange, uidOf } from "../kubernetes/changes.ts";
import type { HarmOptions } from "../kubernetes/harms.ts";
import { isObjectKey } from "../kubernetes/key-shapes.ts";
import { planObjects, type UndoPlan } from "../kubernetes/object-plan.ts";
import { hasKubernetesFormat, hasUnknownFormat, isMarkedForDeletion } from "../kubernetes/objects.ts";
import { rootFinder } from "../kubernetes/root.ts";
import {
  batchBytesMax,
  type KeyDifference,
  differencesOf,
  type Skipped,
  type SortedKeys,
  toTransactions,
  txnOpsDefault,
} from "../plan.ts";
import { type ClusterHead, type RequestRange, readHead, readRanges } from "../ranges.ts";
import { select, type Selection, type UndoDecision } from "./selection.ts";

const readsMax = 32;

export interface UndoScope extends Pick<HarmOptions, "isForced"> {
  /** In order, and without overlaps. */
  readonly ranges: readonly RequestRange[];
  /** `basis` of a plan that the user has seen. Default: the current revision. */
  readonly basis?: number | undefined;
  readonly txnOpsMax?: number;
}

export interface UndoRequest extends UndoScope, Selection {
  /** An old revision of the cluster, or the keys of a revision from a backup. */
  readonly past: number | { readonly revision: number; readonly keys: SortedKeys };
}

/** Returns the state that an undo compares with. @throws KeysError if the revision `named` comes after it. */
export async function headOfUndo(client: Client, { ranges, basis }: UndoScope, named: number): Promise<ClusterHead> {
  const head = await readHead(client, undefined, ranges[0]?.key);
  const revision = basis ?? head.revision;
  if (named > revision)
    throw new KeysError(`revision ${named} is in the future: the cluster is at revision ${revision}`);
  return { ...head, revision };
}

export interface Judged extends KeyDifference {
  readonly why: UndoDecision;
  /** The key has been created and deleted again since the deletion that is to be taken back. */
  readonly isDeletedAgain?: boolean;
}

/** Returns a function that recognizes an object of Kubernetes. Other programs store such JSON too, outside a control plane. */
function objectFinder(client: Client, judged: readonly Judged[]): (one: Judged) => Promise<ObjectChange | undefined> {
  const returning = new Set(judged.flatMap(({ key, wanted }) => (wanted ? textOfBytes(key) : [])));
  const rootOf = rootFinder(client, returning);
  // The value of each other program has an unknown format too, so only a whole control plane around it counts.
  const sureRootOf = rootFinder(client, returning, ["default", "kube-system"]);
  const rootOfObject = async (wanted: KeyValue): Promise<string | undefined> => {
    const { key, value } = wanted;
    const text = textOfBytes(key);
    if (hasKubernetesFormat(value)) return (await rootOf(text)) ?? /^\/?[^/]+\//.exec(text)?.[0];
    if (!hasUnknownFormat(value)) return uidOf(wanted) === undefined ? undefined : await rootOf(text);
    // Each folder costs a read, which keys with plain text are spared.
    return isObjectKey(key) || !isUtf8(value) ? await sureRootOf(text) : undefined;
  };
  return async ({ wanted, now }) => {
    const root = wanted && (await rootOfObject(wanted));
    return wanted === undefined || root === undefined ? undefined : toObjectChange(root, wanted, now);
  };
}

/** A second undo brings an object back that Kubernetes has deleted after the first one. */
function decideForObject(
  { resource, wanted, now, isOptional }: ObjectChange,
  { why, isDeletedAgain }: Judged,
): UndoDecision {
  if (now === undefined) return isDeletedAgain === true ? "undo" : why;
  // An old bitmap would free the addresses of current Services.
  if (resource === "ranges") return "leave";
  if (why === "undo" || isMarkedAgain(wanted, now)) return "undo";
  if (isMarkedForDeletion(now) && !isMarkedForDeletion(wanted)) return isOptional ? "leave" : "isBeingDeleted";
  // Controllers write to an object as soon as it is back, or put a substitute in its place.
  const isBack = now.createRevision !== wanted.createRevision && (isOptional === true || isSameObject(wanted, now));
  return isBack ? "leave" : why;
}

export async function toUndoPlan(
  client: Client,
  judged: readonly Judged[],
  { clusterId, revision: basis }: ClusterHead,
  { txnOpsMax = txnOpsDefault, ...options }: Pick<UndoScope, "txnOpsMax"> & HarmOptions,
): Promise<UndoPlan> {
  const others: KeyDifference[] = [];
  const objects: ObjectChange[] = [];
  const skipped: Skipped[] = [];
  const toObject = objectFinder(client, judged);
  for await (const [one, object] of mapAhead(judged, readsMax, async (each) => [each, await toObject(each)] as const)) {
    const difference = { key: one.key, wanted: one.wanted, now: one.now };
    const why = object ? decideForObject(object, one) : one.why;
    if (why === "undo" && object) objects.push(object);
    else if (why === "undo") others.push(difference);
    else if (why !== "leave") skipped.push({ ...difference, why });
  }
  if (objects.length > 0) {
    const plan = await planObjects(client, { ...options, objects, old: objects }, others, txnOpsMax);
    return { ...plan, clusterId, basis, skipped: [...skipped, ...plan.skipped] };
  }
  const writes = await withLiveLeases(client, others, skipped);
  // The members may have a lower request limit than the default.
  return { clusterId, basis, transactions: toTransactions(writes, txnOpsMax, batchBytesMax), skipped, warnings: [] };
}

/** Only reads. @throws the errors of the client, such as `compacted`. */
export async function planUndo(client: Client, request: UndoRequest): Promise<UndoPlan> {
  const { ranges, past } = request;
  const head = await headOfUndo(client, request, typeof past === "number" ? past : 0);
  const pastKeys = typeof past === "number" ? readRanges(client, ranges, past) : past.keys;
  const differences = await differencesOf(pastKeys, readRanges(client, ranges, head.revision));
  const judged = differences.map((one) => ({ ...one, why: select(one, request) }));
  return await toUndoPlan(client, judged, head, {
    ...request,
    oldRevision: typeof past === "number" ? past : past.revision,
  });
}
