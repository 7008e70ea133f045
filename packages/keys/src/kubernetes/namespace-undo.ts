/** Plans the writes that bring back the missing objects of a namespace, and the namespace itself. */
import type { KeyValue } from "@quorate/api";
import { bytesOfText, mapAhead, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { KeysError } from "../errors.ts";
import type { KeyPast } from "../past.ts";
import type { Skipped } from "../plan.ts";
import { skipLine } from "../preview.ts";
import { readHead, readKey } from "../ranges.ts";
import {
  derivedResources,
  isMarkedAgain,
  isSameObject,
  type ObjectChange,
  Surroundings,
  toObjectChange,
  transientResources,
} from "./changes.ts";
import type { HarmOptions } from "./harms.ts";
import { namespaceKey } from "./key-shapes.ts";
import { type NamespaceDeletion, oldStateOf, type PastRequest } from "./namespace-past.ts";
import { planObjects, type UndoPlan } from "./object-plan.ts";
import { hasKubernetesFormat, hasUnknownFormat, isMarkedForDeletion } from "./objects.ts";
import type { EarlierDeletion } from "./removed-objects.ts";
import { rootFinder } from "./root.ts";
import { retainAdvice, unknownFormatAdvice } from "./warnings.ts";
import { passiveKinds } from "./write-order.ts";

export interface NamespaceRequest extends PastRequest, Pick<HarmOptions, "isForced"> {
  readonly txnOpsMax: number;
}

export interface NamespacePlan extends UndoPlan {
  readonly name: string;
  /** The revision of the old state. */
  readonly revision: number;
  readonly deletions: readonly NamespaceDeletion[];
  /** How many objects come back, in the order of their kinds. */
  readonly kinds: readonly (readonly [kind: string, count: number])[];
  /** The revision before the first skipped object that was `deletedBefore`. */
  readonly earlierRevision: number;
}

const readsMax = 32;
/** A longer pause between two deletions separates two acts. */
const actPauseMs = 60_000;

/** Returns the deletions that lead up to the mark, as those of `helm uninstall` do, without the work of controllers. */
function justBefore(root: string, earlier: readonly EarlierDeletion[]): EarlierDeletion[] {
  const wanted = earlier.filter(({ kv }) => {
    const { resource = "leases", object } = toObjectChange(root, kv) ?? {};
    const hasOwner = object ? object.owners.length > 0 : derivedResources.includes(resource);
    return !hasOwner && resource !== "leases" && !transientResources.includes(resource);
  });
  wanted.sort((a, b) => b.revision - a.revision);
  const end = wanted.findIndex(({ aheadMs }, at) => aheadMs - (wanted[at - 1]?.aheadMs ?? 0) > actPauseMs);
  return end < 0 ? wanted : wanted.slice(0, end);
}

export function deletionLines(deletions: readonly NamespaceDeletion[]): string[] {
  if (deletions.length < 2) return [];
  const lines = deletions.map(({ deleted, atMs, objectCount }) => {
    const time = atMs === undefined ? "an unknown time" : new Date(atMs).toISOString().replace(/\.\d+/, "");
    return `  --revisions ${deleted}: at ${time}, with ${objectCount ?? "an unknown number of"} objects`;
  });
  return ["A namespace of this name was deleted several times. The first of these deletions is the default:", ...lines];
}

function kindsOf(objects: readonly ObjectChange[]): NamespacePlan["kinds"] {
  const kindOf = ({ resource, object, wanted }: ObjectChange): string =>
    object?.kind ??
    `${passiveKinds.get(resource) ?? resource} (${hasUnknownFormat(wanted.value) ? "unknown format" : "encrypted"})`;
  return [...Map.groupBy(objects, kindOf)]
    .map(([kind, { length }]) => [kind, length] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Only reads. @throws KeysError, and the errors of the client, such as `compacted`. */
export async function planNamespaceUndo(
  client: Client,
  past: KeyPast,
  request: NamespaceRequest,
): Promise<NamespacePlan> {
  const { root, name } = request;
  const refusal = async (message: string, ...steps: string[]): Promise<KeysError> => {
    const retain = await retainAdvice(new Surroundings(client), request);
    return new KeysError(message, ["Nothing was changed.", ...retain, ...steps].join("\n"));
  };
  const existing = await readKey(client, bytesOfText(namespaceKey(root, name)), 0);
  if (existing !== undefined && isMarkedForDeletion(existing))
    throw await refusal(
      `Kubernetes is still deleting the namespace ${name}, and would delete its objects again`,
      `Repeat this command when it is gone. \`kubectl describe namespace ${name}\` shows what holds it up.`,
    );
  const state = await oldStateOf(past, request, existing !== undefined);
  const { namespace, objects, revision, deletions } = state;
  const [deletion] = deletions;
  if (existing !== undefined && deletion !== undefined && !isSameObject(existing, namespace))
    throw await refusal(
      `a new namespace ${name} exists, and the undo does not overwrite it`,
      `To replace it, stop the program that has created it, and delete it. Then repeat this command with \`--revisions ${deletion.deleted}\`, which names the deletion of the old one.`,
      `To keep it, and add the objects that it lacks, repeat this command with \`--to-revision ${revision}\`.`,
      ...deletionLines(deletions),
    );

  const { clusterId, revision: basis } = await readHead(client, undefined, namespace.key);
  const before = justBefore(root, state.earlier);
  const withNow = async (wanted: KeyValue) => ({
    key: wanted.key,
    wanted,
    now: await readKey(client, wanted.key, basis),
  });
  const old: ObjectChange[] = [];
  const missing: ObjectChange[] = [];
  const skipped: Skipped[] = [];
  const rootOf = rootFinder(client);
  for await (const one of mapAhead([namespace, ...objects], readsMax, withNow)) {
    const { key, wanted, now } = one;
    const change = toObjectChange(root, wanted, now);
    if (change === undefined) {
      // Another control plane may have a namespace of this name.
      if (!now && hasKubernetesFormat(wanted.value) && !(await rootOf(textOfBytes(key))))
        skipped.push({ ...one, why: "otherRoot" });
      continue;
    }
    old.push(change);
    // An object outlasts its namespace if someone has removed the finalizer of that namespace.
    if (!now || (existing ? isMarkedAgain(wanted, now) : isMarkedForDeletion(now))) missing.push(change);
    else if (change.isOptional === true) continue;
    else if (isMarkedForDeletion(now)) skipped.push({ ...one, why: "isBeingDeleted" });
    else if (change.object && !isSameObject(wanted, now)) skipped.push({ ...one, why: "createdAgain" });
  }
  let earlierRevision = revision;
  for (const { kv, revision: begun } of before) {
    const one = await withNow(kv);
    if (one.now !== undefined) continue;
    skipped.push({ ...one, why: "deletedBefore" });
    earlierRevision = begun - 1;
  }
  const isCut = deletion !== undefined && state.searchedMs - (before.at(-1)?.aheadMs ?? 0) < actPauseMs;
  const doubt = "The history before this deletion is too short to show all that was deleted just before it.";

  const writes = { objects: missing, old, oldRevision: revision, isForced: request.isForced };
  const plan = await planObjects(client, writes, [], request.txnOpsMax, existing ? undefined : namespace.key);
  const harm = plan.skipped.find(({ key }) => key === namespace.key);
  if (harm !== undefined)
    throw new KeysError(
      `the namespace ${name} cannot come back`,
      `${skipLine(harm)}\nNothing was changed.${harm.why === "unknownFormat" ? ` ${unknownFormatAdvice}` : ""}`,
    );
  return {
    ...plan,
    ...{ clusterId, basis, name, revision, deletions, earlierRevision },
    warnings: isCut ? [...plan.warnings, doubt] : plan.warnings,
    skipped: [...plan.skipped, ...skipped],
    kinds: kindsOf(plan.kubernetes?.objects ?? []),
  };
}
