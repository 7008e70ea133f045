/** Leaves the history out of a snapshot. The segments of the target have it. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Backend } from "@quorate/backend";
import { copyBytes, equalBytes, type Steps } from "@quorate/base";
import { copyCompacted } from "@quorate/mvcc";
import { databaseTail, keyBucket, metaBucket } from "./database.ts";

/** The agent ships events meanwhile. */
const turnMs = 10;

function* copySteps(source: Backend, { batch: to }: Backend): Steps<void> {
  const from = source.batch;
  const names: Uint8Array[] = [];
  from.forEachBucket((name) => names.push(name));
  for (const name of names) {
    const bucket = to.createBucket(name);
    if (equalBytes(name, keyBucket)) continue;
    const cursor = from.cursor(name);
    for (let has = cursor.first(); has; has = cursor.next()) {
      to.put(bucket, cursor.key, cursor.value);
      yield;
    }
  }
  const [fromKeys, toKeys] = [source.bucket(keyBucket), to.createBucket(keyBucket)];
  yield* copyCompacted(
    {
      get: (key) => from.get(fromKeys, key),
      range: (first, end, visit, limit) => from.range(fromKeys, first, end, visit, limit),
    },
    {
      // Each of the scattered rows would otherwise keep its page in memory.
      rows: { put: (key, row) => to.put(toKeys, key, copyBytes(row)) },
      meta: { get: (name) => to.get(metaBucket, name), put: (name, value) => to.put(metaBucket, name, value) },
    },
    databaseTail(source).last,
  );
}

/** Fills the empty database `copy` with `source`, compacted to its own revision. @throws CorruptError */
export async function writeCompacted(source: Backend, copy: Backend, signal: AbortSignal): Promise<void> {
  let turnStartedMs = performance.now();
  for (const _step of copySteps(source, copy)) {
    if (copy.isFull) await copy.commit();
    if (performance.now() - turnStartedMs < turnMs) continue;
    await nextTurn(undefined, { signal });
    turnStartedMs = performance.now();
  }
}
