import { invariant } from "@quorate/base";
import type { ClientHistory, HistoryRequest, HistoryStart, HistoryOperation, OperationResult } from "./operation.ts";

/** Position of an operation in the history, returned by {@link HistoryRecorder.invoke}. */
export type OperationId = number;

interface Recorded {
  readonly client: string | number;
  readonly invoke: number;
  readonly request: HistoryRequest;
  return: number;
  result: OperationResult;
}

/**
 * Records a history during a run.
 *
 * ```ts
 * const id = recorder.invoke("client 3", clock.now(), request);
 * recorder.finish(id, clock.now(), { status: "ok", revision, response });
 * ```
 *
 * An operation that never finishes has an unknown result.
 */
export class HistoryRecorder {
  readonly #start: HistoryStart | undefined;
  readonly #operations: Recorded[] = [];
  #open = 0;

  constructor(start?: HistoryStart) {
    this.#start = start;
  }

  /** Number of operations. */
  get size(): number {
    return this.#operations.length;
  }

  /** Number of operations without a result. */
  get open(): number {
    return this.#open;
  }

  /** Must be called just before the request is sent. */
  invoke(client: string | number, now: number, request: HistoryRequest): OperationId {
    this.#operations.push({ client, invoke: now, request, return: -1, result: { status: "unknown" } });
    this.#open += 1;
    return this.#operations.length - 1;
  }

  /** Must be called just after the response has arrived. */
  finish(id: OperationId, now: number, result: OperationResult): void {
    const operation = this.#operations[id];
    invariant(operation !== undefined, "the operation was not begun here", () => ({ id }));
    invariant(operation.return === -1, "the operation is finished already", () => ({ id }));
    invariant(now >= operation.invoke, "time ran backwards", () => ({ id, now, invoke: operation.invoke }));
    operation.return = now;
    operation.result = result;
    this.#open -= 1;
  }

  /** Returns a copy of the history so far. Unfinished operations have an unknown result. */
  history(): ClientHistory {
    const operations: HistoryOperation[] = this.#operations.map((operation) => ({
      ...operation,
      return: Math.max(operation.return, operation.invoke),
    }));
    return this.#start === undefined ? { operations } : { start: this.#start, operations };
  }
}
