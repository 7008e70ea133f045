/**
 * Finds the objects that an undo must not write.
 *
 * An undo bypasses the API server, so nothing validates its objects. One that the API server cannot decode makes each
 * list of its kind fail, for all teams. Two Services with one address get each other's traffic. And a namespace that
 * Kubernetes deletes again takes all returned objects with it.
 */
import type { KeyValue } from "@quorate/api";
import { bytesOfText, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import type { KeyDifference, Skipped } from "../plan.ts";
import { rangeOfPrefix, readKeyNames } from "../ranges.ts";
import { serviceAddresses } from "./addresses.ts";
import { type ObjectChange, Surroundings, uidOf } from "./changes.ts";
import { definitions, namespaceKey, parseObjectKey } from "./key-shapes.ts";
import {
  encryptionOf,
  hasUnknownFormat,
  isMarkedForDeletion,
  objectOf,
  serviceKeyOf,
  type StoredObject,
} from "./objects.ts";

export interface HarmOptions {
  /** The revision of the old state, at which its objects did no harm. */
  readonly oldRevision: number;
  /** The operator overrules the checks that rest on an inference. */
  readonly isForced?: boolean | undefined;
  /** The old values are the last ones before some revisions, and not those of a time that the operator has chosen. */
  readonly mayHideMarks?: boolean | undefined;
}

type Harm = Skipped["why"] | undefined;

/** Kubernetes marks each of these before it deletes it. */
const markedFirst: readonly string[] = ["namespaces", "pods", "persistentvolumeclaims", "persistentvolumes"];

/**
 * Tells whether current objects are stored with the same key, or also without one. Before an operator removes a key, all
 * objects get the new one. Returns undefined if no object can tell.
 */
export function isKeyInUse(
  around: Surroundings,
  { root, resource, wanted }: ObjectChange,
): Promise<boolean | undefined> {
  const encryption = encryptionOf(wanted.value);
  return around.once(`encryption ${root}${resource} ${encryption}`, async () => {
    for (const witness of encryption === "" ? [resource] : new Set([resource, "secrets", "namespaces"])) {
      let hasOther = false;
      for await (const { value } of around.current(root + witness)) {
        if (encryptionOf(value) === encryption) return true;
        hasOther ||= witness === resource || encryptionOf(value) !== "";
      }
      if (hasOther) return false;
    }
    return undefined;
  });
}

const versionOf = (object: StoredObject): string[] =>
  object.texts("apiVersion").map((text) => text.split("/")[1] ?? "");

async function definitionHarm(
  around: Surroundings,
  { root, resource, name, object }: ObjectChange,
  oldRevision: number,
): Promise<Harm> {
  if (resource === definitions && object !== undefined) {
    const stored = await around.untouched(root + name.replace(/^([^.]*)\.(.*)$/, "$2/$1"), versionOf);
    return stored.isSubsetOf(new Set(object.texts("versions"))) ? undefined : "dropsVersion";
  }
  const [, group, plural] = /^(?!api(?:extensions|registration)\.k8s\.io\/)(.*\..*)\/(.*)$/.exec(resource) ?? [];
  if (group === undefined) return undefined;
  const definition = await around.afterWrites(`${root}${definitions}/${plural}.${group}`);
  if (definition === undefined || isMarkedForDeletion(definition)) return "noDefinition";
  const versions = objectOf(definition)?.texts("versions");
  if (object === undefined || versions === undefined)
    return definition.modRevision > oldRevision ? "unchecked" : undefined;
  return versionOf(object).some((one) => !versions.includes(one)) ? "unknownVersion" : undefined;
}

/** Opaque Services hide their addresses. But only one that was written since can have taken an old address. */
const hasNewerService = (
  around: Surroundings,
  { root, resource, object }: ObjectChange,
  oldRevision: number,
): Promise<boolean> =>
  around.once(`newer ${root} ${object === undefined}`, async () => {
    for await (const { key, value, modRevision } of around.current(root + resource)) {
      const isNewer = modRevision > oldRevision && !around.writes.has(textOfBytes(key));
      if (isNewer && (object === undefined || hasUnknownFormat(value))) return true;
    }
    return false;
  });

/** An owner names its kind, but not its folder. So this looks at each cluster-wide object of that name. */
async function hasLostItsOwners(around: Surroundings, { root, object }: ObjectChange): Promise<boolean> {
  const owners = object?.owners ?? [];
  if (owners.length === 0) return false;
  const keys = await around.once(`keys ${root}`, () =>
    Array.fromAsync(readKeyNames(around.client, rangeOfPrefix(bytesOfText(root)), 0), textOfBytes),
  );
  for (const key of [...around.writes.keys(), ...keys]) {
    const parsed = parseObjectKey(root, key);
    const named = parsed?.namespace === undefined ? owners.filter(({ name }) => name === parsed?.name) : [];
    const kv = named.length === 0 ? undefined : await around.afterWrites(key);
    if (kv && !isMarkedForDeletion(kv) && named.some(({ uid }) => uid === (uidOf(kv) ?? uid))) return false;
  }
  return true;
}

async function harmOf(
  around: Surroundings,
  change: ObjectChange,
  skipped: Set<string>,
  options: HarmOptions,
): Promise<Harm> {
  const { root, resource, namespace, object, wanted, now } = change;
  if (isMarkedForDeletion(wanted)) return "isMarked";
  const isUnjudged = ({ value }: KeyValue): boolean => options.isForced !== true && hasUnknownFormat(value);
  if (isUnjudged(wanted)) return "unknownFormat";
  if (namespace !== undefined) {
    const home = await around.afterWrites(namespaceKey(root, namespace));
    if (home && isUnjudged(home)) return "unknownFormat";
    if (home ? isMarkedForDeletion(home) : skipped.has(namespaceKey(root, namespace))) return "inMarkedNamespace";
  }
  if (resource === "ipaddresses" && skipped.has(serviceKeyOf(root, wanted))) return "addressTaken";
  if (resource === "services/specs" && object !== undefined) {
    const taken = await around.untouched(root + resource, serviceAddresses);
    if (serviceAddresses(object).some((address) => taken.has(address))) return "addressTaken";
  }
  if (options.isForced === true) return undefined;
  if (options.mayHideMarks === true && !object && !now && markedFirst.includes(resource)) return "mayBeMarked";
  if ((await isKeyInUse(around, change)) === false) return "unknownKey";
  if (resource === "namespaces" && (await hasLostItsOwners(around, change))) return "ownerGone";
  if (resource === "services/specs" && (await hasNewerService(around, change, options.oldRevision))) return "unchecked";
  return await definitionHarm(around, change, options.oldRevision);
}

/** The verdict on an object depends only on those with a lower rank. */
const checkRank = ({ resource, namespace }: ObjectChange): number =>
  ({ [definitions]: 0, namespaces: 2, ipaddresses: 4 })[resource] ?? (namespace === undefined ? 1 : 3);

/** @param writes all writes of the undo, with these objects. */
export async function harmsOf(
  client: Client,
  objects: readonly ObjectChange[],
  writes: readonly KeyDifference[],
  options: HarmOptions,
): Promise<Map<KeyDifference, Skipped["why"]>> {
  const around = new Surroundings(client, writes);
  const skipped = new Set<string>();
  const harms = new Map<KeyDifference, Skipped["why"]>();
  for (const change of objects.toSorted((a, b) => checkRank(a) - checkRank(b))) {
    const why = await harmOf(around, change, skipped, options);
    if (why === undefined) continue;
    harms.set(change, why);
    skipped.add(textOfBytes(change.key));
    around.writes.delete(textOfBytes(change.key));
  }
  return harms;
}
