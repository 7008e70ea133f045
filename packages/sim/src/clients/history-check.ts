import { type LogIndex, utf8Decode } from "@quorate/base";
import { parseRaftRequest } from "@quorate/state";
import {
  canWrite,
  checkHistory,
  execute,
  hasWritten,
  type ClientHistory,
  type HistoryResponse,
  ModelStore,
  type HistoryOperation,
  type TxnStep,
} from "@quorate/history";
import { isChange, type GlobalLog } from "../invariants/global-log.ts";
import { operationNumberOf } from "./operation-number.ts";
import type { KeyValueModel } from "../invariants/key-value-model.ts";
import { check, Violation } from "../invariants/violation.ts";

/** What a committed operation did, according to the log. */
interface Effect {
  readonly index: LogIndex;
  /** Revision of the store after the operation. */
  readonly revision: number;
  /** Whether the operation changed keys or compacted. */
  readonly changed: boolean;
}

/** Effects by position of the operation in the history, in log order. */
type Effects = ReadonlyMap<number, Effect>;

/** Lease clients write only keys with this prefix. Members delete them when a lease ends. */
const leasedPrefix = "lease/";

/**
 * Represents a write that no client recorded as a transaction with the same effect. Only lease clients and expired
 * leases may cause such writes (G2).
 */
function unrecordedWrite(revision: number, model: KeyValueModel): HistoryOperation {
  const success = model.changedAt(revision).map((key): TxnStep => {
    check(key.startsWith(leasedPrefix), "G2", () => `nobody has asked for the change of ${key} at ${revision}`);
    const version = model.at(key, revision);
    if (version === undefined || version.version === 0) return { kind: "delete", key };
    return { kind: "put", key, value: utf8Decode(version.value), lease: String(version.lease) };
  });
  const request = { kind: "txn", compares: [], success, failure: [] } as const;
  return { client: "unrecorded", invoke: 0, return: 0, request, result: { status: "unknown" } };
}

/**
 * Finds the operations of the clients in the committed log. Each may occur only once (G2).
 *
 * @param operations receives the writes that no client recorded as well.
 */
function effectsOf(operations: HistoryOperation[], globalLog: GlobalLog, model: KeyValueModel): Effects {
  const effects = new Map<number, Effect>();
  const recorded = operations.length;
  for (let index = 1; index <= globalLog.commit; index++) {
    const entry = globalLog.committed(index);
    if (entry === undefined || isChange(entry) || entry.data.length === 0) continue;
    const revision = model.revisionAt(index);
    const wrote = revision > model.revisionAt(index - 1);
    const changed = wrote || model.compactRevisionAt(index) > model.compactRevisionAt(index - 1);
    const place = operationNumberOf(parseRaftRequest(entry.data).body) ?? recorded;
    if (place < recorded) {
      const other = effects.get(place);
      check(other === undefined, "G2", () => `operation ${place} is in the log twice, at ${other?.index} and ${index}`);
      effects.set(place, { index, revision, changed });
    } else if (wrote) {
      effects.set(operations.length, { index, revision, changed });
      operations.push(unrecordedWrite(revision, model));
    }
  }
  return effects;
}

/** Checks that each acknowledged write is in the log and created the revision of its response (G2). */
function checkAnswered(operations: readonly HistoryOperation[], effects: Effects): void {
  for (const [place, { request, result }] of operations.entries()) {
    if (result.status !== "ok" || !canWrite(request)) continue;
    const effect = effects.get(place);
    const { kind } = request;
    check(effect !== undefined, "G2", () => `the acknowledged ${kind} ${place} is not in the committed log`);
    check(
      effect.revision === result.revision || !hasWritten(result.response),
      "G2",
      () => `the ${kind} ${place} was answered at revision ${result.revision}, and made ${effect.revision}`,
    );
  }
}

/** Executes all operations again in log order, to find the responses that were lost. */
function answersOf(operations: readonly HistoryOperation[], effects: Effects): Map<number, HistoryResponse> {
  const store = new ModelStore({ revision: 1, compactRevision: -1, kvs: [] }, false);
  const answers = new Map<number, HistoryResponse>();
  for (const [place, { index, revision }] of effects) {
    const answer = execute(store, (operations[place] as HistoryOperation).request);
    check(
      store.revision === revision,
      "G2",
      () => `entry ${index} made revision ${revision}, and by the rules it makes ${store.revision}`,
    );
    if (typeof answer !== "string") answers.set(place, answer);
  }
  return answers;
}

/**
 * Replaces unknown results by what the log says. An operation that is not in the log has failed, because no member can
 * commit it any more. An operation without effect counts as failed too. Any other operation gets its lost response, but
 * no end time, because its client did not wait for it.
 */
export function resolveUnknown(history: ClientHistory, globalLog: GlobalLog, model: KeyValueModel): ClientHistory {
  const all = [...history.operations];
  const effects = effectsOf(all, globalLog, model);
  checkAnswered(all, effects);
  const answers = answersOf(all, effects);
  const operations = all.map((operation, place): HistoryOperation => {
    if (operation.result.status !== "unknown") return operation;
    const effect = effects.get(place);
    const response = answers.get(place);
    if (effect === undefined || !effect.changed || response === undefined) {
      return { ...operation, result: { status: "failed", error: "it changed nothing" } };
    }
    const { revision } = effect;
    return { ...operation, return: Number.MAX_SAFE_INTEGER, result: { status: "ok", revision, response } };
  });
  return { ...history, operations };
}

/**
 * Checks that the history of the clients is strictly serializable (G1). The log only resolves unknown results, as in
 * etcd's robustness tests. The checker judges all responses by itself.
 */
export function checkClientHistory(history: ClientHistory, globalLog: GlobalLog, model: KeyValueModel): void {
  const verdict = checkHistory(resolveUnknown(history, globalLog, model), { judge: "revision" });
  if (verdict.outcome === "not-linearizable") throw new Violation("G1", verdict.violation.reason);
  if (verdict.outcome === "unknown") throw new Violation("G1", `nobody can tell: ${verdict.reason}`);
}
