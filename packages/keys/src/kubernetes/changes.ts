/** The writes of an undo that put an object of Kubernetes, and the objects that will surround them. */
import type { KeyValue } from "@quorate/api";
import { bytesOfText, equalBytes, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import type { KeyDifference } from "../plan.ts";
import { rangeOfPrefix, readKey, readKeys } from "../ranges.ts";
import { type ObjectKey, parseObjectKey } from "./key-shapes.ts";
import { isMarkedForDeletion, objectOf, type StoredObject } from "./objects.ts";

export interface ObjectChange extends ObjectKey, KeyDifference {
  readonly root: string;
  readonly wanted: KeyValue;
  /** Undefined if it is encrypted, or has an unknown format. */
  readonly object: StoredObject | undefined;
}

/** Events expire, and Kubernetes keeps the others up to date by itself. Nobody misses them. */
export const transientResources: readonly string[] = ["events", "ipaddresses", "services/endpoints"];
/** If such an object has an owner, it holds no data of its own, and a controller makes a new one for a missing one. */
export const derivedResources: readonly string[] = ["pods", "replicasets", "controllerrevisions", "endpointslices"];

const isObjectChange = (change: KeyDifference): change is ObjectChange => "resource" in change;

const isDerived = ({ resource, object }: ObjectChange): boolean =>
  derivedResources.includes(resource) && (object?.owners.length ?? 0) > 0;

export const isTransient = (change: KeyDifference): boolean =>
  isObjectChange(change) && transientResources.includes(change.resource);

/** Returns undefined for a key of another shape. */
export function toObjectChange(root: string, wanted: KeyValue, now?: KeyValue): ObjectChange | undefined {
  const parsed = parseObjectKey(root, textOfBytes(wanted.key));
  if (parsed === undefined) return undefined;
  const change = { ...parsed, root, key: wanted.key, wanted, now, object: objectOf(wanted) };
  return { ...change, isOptional: isTransient(change) || isDerived(change) };
}

export const uidOf = (kv: KeyValue): string | undefined => objectOf(kv)?.texts("uid")[0];

export const isSameObject = (a: KeyValue, b: KeyValue): boolean =>
  equalBytes(a.value, b.value) || (uidOf(a) !== undefined && uidOf(a) === uidOf(b));

/** Tells whether an earlier undo has returned the object, and Kubernetes has begun to delete it again. */
export const isMarkedAgain = (wanted: KeyValue, now: KeyValue): boolean =>
  isMarkedForDeletion(now) && now.createRevision !== wanted.createRevision && isSameObject(wanted, now);

/** The current keys, and how some writes would change them. Keys are texts as from `textOfBytes`. */
export class Surroundings {
  readonly client: Client;
  /** A check takes a write out if it must be skipped. */
  readonly writes: Map<string, KeyDifference>;
  readonly #answers = new Map<string, Promise<unknown>>();

  constructor(client: Client, writes: readonly KeyDifference[] = []) {
    this.client = client;
    this.writes = new Map(writes.map((one) => [textOfBytes(one.key), one]));
  }

  /** Many objects lead to the same question, so each answer is kept. */
  once<Answer>(question: string, ask: () => Promise<Answer>): Promise<Answer> {
    return this.#answers.getOrInsertComputed(question, ask) as Promise<Answer>;
  }

  async afterWrites(key: string): Promise<KeyValue | undefined> {
    const write = this.writes.get(key);
    return write ? write.wanted : await this.once(`key ${key}`, () => readKey(this.client, bytesOfText(key), 0));
  }

  current(folder: string): AsyncGenerator<KeyValue, void> {
    return readKeys(this.client, rangeOfPrefix(bytesOfText(`${folder}/`)), 0);
  }

  /** Returns what `pick` finds in the readable objects of a folder that the writes leave alone. Each folder has one `pick`. */
  untouched(folder: string, pick: (object: StoredObject) => readonly string[]): Promise<Set<string>> {
    return this.once(`folder ${folder}`, async () => {
      const found = new Set<string>();
      for await (const kv of this.current(folder)) {
        const object = this.writes.has(textOfBytes(kv.key)) ? undefined : objectOf(kv);
        for (const one of object ? pick(object) : []) found.add(one);
      }
      return found;
    });
  }
}

/** Returns a test for whether a controller has made a substitute for an object. @param old no substitutes. */
export function substituteTest(
  around: Surroundings,
  old: readonly ObjectChange[],
): (change: KeyDifference) => Promise<boolean> {
  const oldUids = new Set(old.map(({ object }) => object?.texts("uid")[0]));
  // The owner may be a substitute too, which has the old name and another UID.
  const ownersOfNew = (object: StoredObject): string[] =>
    oldUids.has(object.texts("uid")[0]) ? [] : object.texts("ownerNames");
  return async (change) => {
    if (!isObjectChange(change) || !isDerived(change)) return false;
    const owners = await around.untouched(`${change.root}${change.resource}/${change.namespace}`, ownersOfNew);
    return change.object?.texts("ownerNames").some((name) => owners.has(name)) === true;
  };
}
