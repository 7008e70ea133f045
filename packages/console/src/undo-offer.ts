/** Remembers the last deletion until it is undone. The user can do that with a command too, so the keys are checked. */
import { isDeepStrictEqual } from "node:util";
import type { KeyValue } from "@quorate/api";
import { compareBytes, equalBytes } from "@quorate/base";
import type { DoneChange } from "./actions.ts";
import type { ClusterChange, Undoable } from "./messages.ts";

/** After a check, the next one waits this many times as long. */
const restFactor = 10;

/**
 * Tells whether some deleted keys have their values again, and no other one can still return. It stops at the first key
 * that can, so it usually reads only one page. Both lists are sorted.
 */
export async function areKeysBack(
  deleted: AsyncIterable<KeyValue>,
  present: AsyncIterator<KeyValue, void>,
  isAlive: (lease: bigint) => Promise<boolean>,
): Promise<boolean> {
  let isAnyBack = false;
  let now = (await present.next()).value;
  for await (const { key, value, lease } of deleted) {
    while (now !== undefined && compareBytes(now.key, key) < 0) now = (await present.next()).value;
    if (now !== undefined && equalBytes(now.key, key)) isAnyBack ||= equalBytes(now.value, value);
    else if (lease === 0n || (await isAlive(lease))) return false;
  }
  return isAnyBack;
}

interface Offered extends DoneChange {
  /** The revisions of a deletion mean nothing in a cluster that was restored under another ID. */
  readonly clusterId: bigint | undefined;
  checkAtMs: number;
}

export class UndoOffers {
  readonly #nowMs: () => number;
  #last: Offered | undefined;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  offer(done: DoneChange, clusterId: bigint | undefined): void {
    this.#last = { ...done, clusterId, checkAtMs: 0 };
  }

  dismiss(undo: ClusterChange): void {
    if (isDeepStrictEqual(undo, this.#last?.undo)) this.#last = undefined;
  }

  /** It does not wait for its check, because the page needs the command also while the cluster is down. */
  current(clusterId: bigint | undefined): Undoable | null {
    const last = this.#last;
    if (last === undefined || last.clusterId !== clusterId) return null;
    // oxlint-disable-next-line typescript/no-floating-promises -- it never rejects, and ends when the client closes
    if (this.#nowMs() >= last.checkAtMs) void this.#check(last);
    return { text: last.text, undo: last.undo, command: last.commandNow() };
  }

  async #check(offered: Offered): Promise<void> {
    const startMs = this.#nowMs();
    offered.checkAtMs = Number.POSITIVE_INFINITY;
    if (await offered.isUndone().catch(() => false)) this.dismiss(offered.undo);
    offered.checkAtMs = this.#nowMs() + restFactor * (this.#nowMs() - startMs);
  }
}
