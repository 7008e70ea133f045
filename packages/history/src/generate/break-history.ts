import { SeededRandom } from "@quorate/base";
import { execute } from "../execute.ts";
import { ModelStore } from "../model-store.ts";
import type {
  ClientHistory,
  HistoryResponse,
  OkResult,
  HistoryOperation,
  OperationResult,
  SeenKeyValue,
} from "../operation.ts";
import { eachSeen, hasWritten } from "../requests.ts";

/** Errors that a faulty store could make. */
export const breakages = [
  "stale-read",
  "future-read",
  "lost-write",
  "duplicated-write",
  "reordered-revisions",
  "wrong-previous-value",
  "phantom-read",
  "missing-key",
  "revision-regression",
  "skipped-revision",
  "wrong-count",
  "wrong-branch",
  "torn-range",
  "failure-that-happened",
  "wrong-version",
  "untrue-compacted",
  "unnoticed-compaction",
] as const;

export type Breakage = (typeof breakages)[number];

/** Puts an error into one or several operations. Returns undefined when the history has no operation for it. */
type Break = (operations: readonly HistoryOperation[], random: SeededRandom) => HistoryOperation[] | undefined;

function answered(operation: HistoryOperation): operation is HistoryOperation & { readonly result: OkResult } {
  return operation.result.status === "ok";
}

function choose(
  operations: readonly HistoryOperation[],
  random: SeededRandom,
  fits: (one: HistoryOperation) => boolean,
): number {
  const places = operations.map((_, place) => place).filter((place) => fits(operations[place] as HistoryOperation));
  return places.length === 0 ? -1 : (places[random.below(places.length)] as number);
}

function withResult(
  operations: readonly HistoryOperation[],
  place: number,
  result: OperationResult,
): HistoryOperation[] {
  return operations.map((operation, at) => (at === place ? { ...operation, result } : operation));
}

/** Changes the response of one suitable operation. */
function change(
  fits: (one: HistoryOperation) => boolean,
  by: (result: OkResult, random: SeededRandom) => OkResult,
): Break {
  return (operations, random) => {
    const place = choose(operations, random, (one) => answered(one) && fits(one));
    const operation = operations[place];
    if (operation === undefined || !answered(operation)) return undefined;
    return withResult(operations, place, by(operation.result, random));
  };
}

const isWrite = (one: HistoryOperation): boolean => answered(one) && hasWritten(one.result.response);
const isRead = (one: HistoryOperation): boolean => one.request.kind === "range" && (one.request.revision ?? 0) === 0;
const shows = (one: HistoryOperation): boolean => answered(one) && seenIn(one).length > 0;

function seenIn(operation: HistoryOperation): SeenKeyValue[] {
  const seen: SeenKeyValue[] = [];
  if (answered(operation)) eachSeen(operation.request, operation.result.response, (kv) => seen.push(kv));
  return seen;
}

/** Replaces or removes each key-value of a response. */
function mapSeen(response: HistoryResponse, by: (kv: SeenKeyValue) => SeenKeyValue | null): HistoryResponse {
  switch (response.kind) {
    case "put":
      return response.prevKv === undefined || response.prevKv === null
        ? response
        : { ...response, prevKv: by(response.prevKv) };
    case "range":
      return { ...response, kvs: response.kvs.map(by).filter((kv) => kv !== null) };
    case "delete":
      return response.prevKvs === undefined
        ? response
        : { ...response, prevKvs: response.prevKvs.map(by).filter((kv) => kv !== null) };
    case "txn":
      return { ...response, responses: response.responses.map((inner) => mapSeen(inner, by) as typeof inner) };
    case "compact":
      return response;
  }
}

/** Changes one key-value of a response. */
function changeSeen(by: (kv: SeenKeyValue) => SeenKeyValue | null): Break {
  return change(shows, (result, random) => {
    let count = 0;
    mapSeen(result.response, (kv) => {
      count += 1;
      return kv;
    });
    let left = random.below(Math.max(1, count));
    return {
      ...result,
      response: mapSeen(result.response, (kv) => {
        left -= 1;
        return left === -1 ? by(kv) : kv;
      }),
    };
  });
}

/** Returns the store after all successful writes in the order of their revisions. */
function replayed(operations: readonly HistoryOperation[]): ModelStore {
  const store = new ModelStore({ revision: 1, compactRevision: -1, kvs: [] }, false);
  const writes = operations.filter((one) => isWrite(one)) as (HistoryOperation & { readonly result: OkResult })[];
  for (const { request, result } of writes.sort((a, b) => a.result.revision - b.result.revision)) {
    store.revision = Math.max(store.revision, result.revision - 1);
    execute(store, request);
  }
  return store;
}

/** Answers a read with the state `back` revisions earlier, or later if negative. */
function misread(back: (random: SeededRandom) => number): Break {
  return (operations, random) => {
    const store = replayed(operations);
    const place = choose(operations, random, (one) => answered(one) && isRead(one));
    const operation = operations[place];
    if (operation === undefined || !answered(operation) || operation.request.kind !== "range") return undefined;
    const revision = Math.max(1, Math.min(store.revision, operation.result.revision - back(random)));
    const response = execute(store, { ...operation.request, revision });
    if (typeof response === "string" || revision === operation.result.revision) return undefined;
    return withResult(operations, place, { status: "ok", revision, response });
  };
}

/** Executes all operations again in order, and treats one of them wrongly. */
function rerun(what: "lose" | "double" | "deny"): Break {
  return (operations, random) => {
    const place = choose(operations, random, isWrite);
    if (place < 0) return undefined;
    const at = (one: HistoryOperation): number => (answered(one) ? one.result.revision : Number.POSITIVE_INFINITY);
    const order = operations
      .map((_, i) => i)
      .sort((a, b) => {
        const left = operations[a] as HistoryOperation;
        const right = operations[b] as HistoryOperation;
        if (at(left) === at(right)) return Number(isWrite(right)) - Number(isWrite(left)) || a - b;
        return at(left) < at(right) ? -1 : 1;
      });
    const store = new ModelStore({ revision: 1, compactRevision: -1, kvs: [] }, false);
    const results = new Map<number, OperationResult>();
    for (const i of order) {
      const { request, result } = operations[i] as HistoryOperation;
      if (result.status !== "ok") continue;
      const mark = store.mark();
      const response = execute(store, request);
      if (typeof response === "string") results.set(i, { status: "failed", error: response });
      else results.set(i, { status: "ok", revision: store.revision, response });
      if (i !== place) continue;
      if (what === "lose") store.undo(mark);
      if (what === "double") execute(store, request);
      if (what === "deny") results.set(i, { status: "failed", error: "denied" });
    }
    return operations.map((operation, i) => ({ ...operation, result: results.get(i) ?? operation.result }));
  };
}

const table: Readonly<Record<Breakage, Break>> = {
  "stale-read": misread((random) => 1 + random.below(3)),
  "future-read": misread((random) => -1 - random.below(3)),
  "lost-write": rerun("lose"),
  "duplicated-write": rerun("double"),
  "failure-that-happened": rerun("deny"),
  "reordered-revisions": (operations, random) => {
    const first = choose(operations, random, isWrite);
    const second = choose(operations, random, (one) => isWrite(one) && one !== operations[first]);
    const a = operations[first]?.result;
    const b = operations[second]?.result;
    if (a?.status !== "ok" || b?.status !== "ok") return undefined;
    const swapped = withResult(operations, first, { ...a, revision: b.revision });
    return withResult(swapped, second, { ...b, revision: a.revision });
  },
  "wrong-previous-value": change(
    (one) => answered(one) && one.result.response.kind === "put" && one.result.response.prevKv !== undefined,
    (result) => {
      const { prevKv } = result.response as { readonly prevKv: SeenKeyValue | null };
      const wrong = prevKv === null ? { key: "k0", value: "never" } : { ...prevKv, value: `${prevKv.value}?` };
      return { ...result, response: { kind: "put", prevKv: wrong } };
    },
  ),
  "phantom-read": changeSeen((kv) => ({ ...kv, value: "phantom" })),
  "missing-key": changeSeen(() => null),
  "wrong-version": changeSeen((kv) => ({ ...kv, version: (kv.version ?? 0) + 1 })),
  "revision-regression": change(
    () => true,
    (result, random) => ({ ...result, revision: Math.max(1, result.revision - 1 - random.below(3)) }),
  ),
  "skipped-revision": (operations, random) => {
    const from = 2 + random.below(operations.length);
    return operations.map((operation) => {
      const { result } = operation;
      if (result.status !== "ok" || result.revision < from) return operation;
      return { ...operation, result: { ...result, revision: result.revision + 1 } };
    });
  },
  "wrong-count": change(
    (one) => answered(one) && (one.result.response.kind === "range" || one.result.response.kind === "delete"),
    (result) => {
      const { response } = result;
      if (response.kind === "range") return { ...result, response: { ...response, count: (response.count ?? 0) + 1 } };
      return { ...result, response: { ...response, deleted: (response as { deleted: number }).deleted + 1 } as never };
    },
  ),
  "wrong-branch": change(
    (one) => one.request.kind === "txn" && one.request.compares.length > 0,
    (result) => ({
      ...result,
      response: { ...result.response, succeeded: !(result.response as { succeeded: boolean }).succeeded } as never,
    }),
  ),
  "torn-range": (operations, random) => {
    const store = replayed(operations);
    const place = choose(operations, random, (one) => isRead(one) && seenIn(one).length > 1);
    const operation = operations[place];
    if (operation === undefined || !answered(operation) || operation.result.response.kind !== "range") return undefined;
    const { response, revision } = operation.result;
    const kvs = response.kvs.map((kv, i) => {
      const older = store.range(kv.key, undefined, revision - 2)[0];
      return i === 0 && older !== undefined ? older : kv;
    });
    return withResult(operations, place, { status: "ok", revision, response: { ...response, kvs } });
  },
  "untrue-compacted": (operations, random) => {
    const past = (one: HistoryOperation): boolean => one.request.kind === "range" && (one.request.revision ?? 0) > 0;
    const place = choose(operations, random, (one) => answered(one) && (past(one) || one.request.kind === "compact"));
    return place < 0 ? undefined : withResult(operations, place, { status: "failed", error: "compacted" });
  },
  "unnoticed-compaction": (operations, random) => {
    const store = replayed(operations);
    const place = choose(
      operations,
      random,
      ({ result }) => result.status === "failed" && result.error === "compacted",
    );
    const operation = operations[place];
    if (operation === undefined || operation.request.kind !== "range") return undefined;
    const response = execute(store, operation.request);
    if (typeof response === "string") return undefined;
    return withResult(operations, place, { status: "ok", revision: store.revision, response });
  },
};

/**
 * Puts one error into a history.
 *
 * @returns undefined when the history has no operation for it. Not every error makes a history wrong: a read may miss a
 * write that was still running.
 */
export function breakHistory(history: ClientHistory, breakage: Breakage, seed: number): ClientHistory | undefined {
  const operations = table[breakage](history.operations, new SeededRandom(seed));
  return operations === undefined ? undefined : { ...history, operations };
}
