/** What each form of undo does for objects of Kubernetes: it writes no harmful one, writes in waves, and reads back. */
import { mapAhead, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import { type Applied, applyPlan, waitOnClock, withLiveLeases } from "../apply.ts";
import {
  batchBytesMax,
  type KeyDifference,
  type KeyPlan,
  type Skipped,
  toTransactions,
  type TransactionRule,
} from "../plan.ts";
import { readKey, type ReadOptions } from "../ranges.ts";
import { reserveAddresses } from "./addresses.ts";
import { isSameObject, isTransient, type ObjectChange, Surroundings, substituteTest } from "./changes.ts";
import { type HarmOptions, harmsOf } from "./harms.ts";
import { isMarkedForDeletion } from "./objects.ts";
import { warningsOf } from "./warnings.ts";
import { wavesOf } from "./write-order.ts";

export interface ObjectWrites extends HarmOptions {
  /** Those among the transactions. */
  readonly objects: readonly ObjectChange[];
  /** Also the objects of the old state that need no write. */
  readonly old: readonly ObjectChange[];
}

export interface UndoPlan extends KeyPlan {
  /** Sentences about what cannot come back, and what the user must do. */
  readonly warnings: readonly string[];
  /** Undefined if the plan puts no object of Kubernetes. */
  readonly kubernetes?: ObjectWrites;
}

/** The watches of controllers usually lag by milliseconds. */
const wavePauseMs = 2000;
/** The garbage collector begins at once, but deletes only about 20 objects a second. */
const readBackMs = 5000;
const readsMax = 32;

const toSkipped = (harms: ReadonlyMap<KeyDifference, Skipped["why"]>): Skipped[] =>
  [...harms].filter(([one]) => !isTransient(one)).map(([one, why]) => ({ ...one, why }));

/** An old pod next to its substitute would be one too many. An old ReplicaSet is not: it is the history for a rollback. */
function needlessTest(
  client: Client,
  writes: readonly KeyDifference[],
  old: ObjectWrites["old"],
): (one: KeyDifference) => Promise<boolean> {
  const hasSubstitute = substituteTest(new Surroundings(client, writes), old);
  const pods = new Set<KeyDifference>(old.filter(({ resource, now }) => resource === "pods" && !now));
  return async (one) => pods.has(one) && (await hasSubstitute(one));
}

/**
 * @param others the writes that put no object. They go first.
 * @param absentKey the key of a namespace that returns. Until then, each transaction fails if that key exists.
 */
export async function planObjects(
  client: Client,
  request: ObjectWrites,
  others: readonly KeyDifference[],
  txnOpsMax: number,
  absentKey?: Uint8Array,
): Promise<Omit<UndoPlan, "clusterId" | "basis">> {
  const all = [...others, ...request.objects];
  const isNeedless = needlessTest(client, all, request.old);
  const replaced = new Map<KeyDifference, Skipped["why"]>();
  for (const one of request.objects) if (await isNeedless(one)) replaced.set(one, "replaced");
  const harms = new Map([...(await harmsOf(client, request.objects, all, request)), ...replaced]);
  const skipped = toSkipped(harms);
  const writes = new Set(
    await withLiveLeases(
      client,
      all.filter((one) => !harms.has(one)),
      skipped,
    ),
  );
  const objects = request.objects.filter((one) => writes.has(one));

  const [first = [], ...later] = wavesOf(objects);
  const waves = [[...others.filter((one) => writes.has(one)), ...first], ...later];
  const guardedWaves = absentKey ? 1 + waves.findIndex((wave) => wave.some(({ key }) => key === absentKey)) : 0;
  const steps = waves.flatMap((wave, at) =>
    // The key of the namespace takes one compare.
    toTransactions(wave, Math.max(1, txnOpsMax - Math.sign(guardedWaves)), batchBytesMax).map((keys, part) => ({
      keys,
      rule: { pauseMs: part === 0 && at > 0 ? wavePauseMs : 0, absentKey: at < guardedWaves ? absentKey : undefined },
    })),
  );
  return {
    transactions: steps.map(({ keys }) => keys),
    rules: steps.map(({ rule }) => rule),
    skipped,
    warnings: await warningsOf(new Surroundings(client, [...writes]), objects),
    kubernetes: { ...request, objects },
  };
}

async function lostAmong(
  client: Client,
  objects: readonly ObjectChange[],
  old: ObjectWrites["old"],
): Promise<Skipped[]> {
  const hasSubstitute = substituteTest(new Surroundings(client), old);
  const check = async (one: ObjectChange): Promise<Skipped[]> => {
    const now = await readKey(client, one.key, 0);
    // An encrypted object hides its UID and its mark. But hardly anything but a deletion writes to a namespace.
    const isHidden = one.object === undefined && one.resource !== "namespaces";
    if (now && !isMarkedForDeletion(now) && (isHidden || isSameObject(one.wanted, now))) return [];
    return (await hasSubstitute(one)) ? [] : [{ ...one, now, why: "deletedAgain" }];
  };
  return (await Array.fromAsync(mapAhead(objects, readsMax, check))).flat();
}

/** Like `applyPlan`. The skipped keys include the objects that have not stayed. @throws StoppedError */
export async function applyUndo(client: Client, plan: UndoPlan, options: ReadOptions = {}): Promise<Applied> {
  const { kubernetes } = plan;
  if (kubernetes === undefined) return await applyPlan(client, plan, "undo", options);
  await reserveAddresses(client, kubernetes.objects);
  // The plan has aged while the user read it.
  const writes = plan.transactions.flat();
  const harms = await harmsOf(client, kubernetes.objects, writes, kubernetes);
  let isNeedless = needlessTest(client, writes, kubernetes.old);
  const select = async (keys: readonly KeyDifference[], rule?: TransactionRule): Promise<KeyDifference[]> => {
    // In a namespace that exists, the owners of the last wave have made new pods meanwhile.
    if (rule?.pauseMs) isNeedless = needlessTest(client, writes, kubernetes.old);
    const needed: KeyDifference[] = [];
    for (const one of keys) if (!harms.has(one) && !(await isNeedless(one))) needed.push(one);
    return needed;
  };
  const { revisions, skipped } = await applyPlan(client, plan, "undo", options, select);
  const unwritten = new Set([...harms.keys(), ...skipped].map(({ key }) => textOfBytes(key)));
  const written = kubernetes.objects.filter((one) => !unwritten.has(textOfBytes(one.key)) && !isTransient(one));
  let lost: Skipped[] = [];
  for (let count = written.length > 0 ? -1 : 0; lost.length > count;) {
    count = lost.length;
    await waitOnClock(client, readBackMs);
    lost = await lostAmong(client, written, kubernetes.old);
  }
  return { revisions, skipped: [...toSkipped(harms), ...skipped, ...lost] };
}
