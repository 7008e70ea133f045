import type { HistoryOperation } from "./operation.ts";
import { partition } from "./partition.ts";
import { earliest, latest, type Prepared, violation } from "./prepare.ts";
import { madeBy, RevisionModel, StoreModel } from "./search-models.ts";
import type { HistoryVerdict } from "./verdict.ts";
import { type SearchModel, searchOrder } from "./wing-gong.ts";

/** Maximum number of operations in the report of a violation. */
const stuckMax = 12;

interface Search {
  readonly what: string;
  readonly items: readonly number[];
  readonly model: SearchModel;
}

/** Returns all operations that have a response to check or are known to have created a revision. */
function settled({ operations, reads }: Prepared, made: ReadonlyMap<number, number>): number[] {
  const places = [...made.keys(), ...reads];
  return places.filter((place) => operations[place]?.request.kind !== "compact").sort((a, b) => a - b);
}

/**
 * Splits a history into independent searches. The history is linearizable exactly when all of them find an order.
 *
 * When the creator of each revision is known, there is one search for each group of keys, and one for revisions and
 * compactions. Their orders can be merged by revision. Otherwise the choice of creators affects all keys, so there is
 * only one search.
 */
function searchesOf(history: Prepared, made: ReadonlyMap<number, number>): Search[] {
  const known = settled(history, made);
  const { operations, compactions, unknownCompactions, refused, candidates, start } = history;
  const about = [...compactions, ...unknownCompactions, ...refused];
  const revokes = [...made.keys()].some((place) => operations[place]?.request.kind === "revoke");
  if (candidates.size > 0 || revokes) {
    const possibleMakers = new Set([...candidates.values()].flat().filter((place) => !made.has(place)));
    const items = [...known, ...about, ...possibleMakers];
    return [{ what: "the store", items, model: new StoreModel(history, items, "all", made) }];
  }
  const all = [...known, ...about];
  const parts = partition(operations, known, start).map((part): Search => {
    const model = new StoreModel(history, part.places, "own", made, part.start);
    return { what: "the keys that they touch", items: part.places, model };
  });
  return [...parts, { what: "revisions", items: all, model: new RevisionModel(history, all, made) }];
}

/**
 * Returns the start of an operation for the search. A serializable read cannot fit before its revision may exist, so
 * the search need not try it earlier.
 */
function begin(history: Prepared, place: number): number {
  const operation = history.operations[place] as HistoryOperation;
  const time = earliest(operation);
  if (time !== Number.NEGATIVE_INFINITY || operation.result.status !== "ok") return time;
  const maker = history.owners[operation.result.revision - history.start.revision] as number;
  return maker < 0 ? time : (history.operations[maker] as HistoryOperation).invoke;
}

/**
 * Returns the order in which the search tries operations. Lower revisions come first, because their responses show
 * earlier states. Refused operations are tried at once, and unknown ones last.
 */
function ranksOf(history: Prepared, places: readonly number[], made: ReadonlyMap<number, number>): Int32Array {
  const hints = places.map((place) => {
    const { request, result } = history.operations[place] as HistoryOperation;
    const revision = made.get(place);
    if (revision !== undefined) return 3 * revision;
    if (result.status === "failed") return 0;
    if (result.status === "unknown") return Number.MAX_SAFE_INTEGER;
    return 3 * result.revision + (request.kind === "compact" ? 2 : 1);
  });
  const order = places.map((_, item) => item).sort((a, b) => (hints[a] as number) - (hints[b] as number) || a - b);
  const ranks = new Int32Array(places.length);
  for (const [rank, item] of order.entries()) ranks[item] = rank;
  return ranks;
}

/**
 * The second judge. It searches for an order that agrees with the times, and asks a model which operations fit
 * (the algorithm of Wing, Gong and Lowe). It handles each key separately, or each group of keys that operations connect.
 * Revisions and compactions are checked on their own. If several unknown writes can have created a revision, the search
 * covers the whole store at once.
 *
 * It is the only second opinion on a long history. Porcupine (`tests/interop/porcupine`) always searches the whole store,
 * so it cannot decide some histories of 70 operations with many unknown results, nor one of 20,000, in a test's time.
 *
 * @param stepsMax limit for the steps of all searches. Beyond it the verdict is unknown.
 */
export function judgeBySearch(history: Prepared, stepsMax: number): HistoryVerdict {
  const { operations } = history;
  const made = madeBy(history);
  for (const { what, items, model } of searchesOf(history, made)) {
    const at = (item: number): HistoryOperation => operations[items[item] as number] as HistoryOperation;
    const times = {
      invokes: new Float64Array(items.length).map((_, item) => begin(history, items[item] as number)),
      returns: new Float64Array(items.length).map((_, item) => latest(at(item))),
      ranks: ranksOf(history, items, made),
      required: new Uint8Array(items.length).map((_, item) => {
        return at(item).result.status !== "unknown" || made.has(items[item] as number) ? 1 : 0;
      }),
    };
    const outcome = searchOrder(model, times, stepsMax);
    if (outcome.found === "bound") return { outcome: "unknown", reason: `gave up after ${stepsMax} steps of search` };
    if (outcome.found === "nothing") {
      const stuck = outcome.stuck.slice(0, stuckMax).map((item) => items[item] as number);
      const reason = `no order of these operations, after those before them, agrees with ${what}`;
      return { outcome: "not-linearizable", violation: violation("no-order", stuck, reason) };
    }
  }
  return { outcome: "linearizable" };
}
