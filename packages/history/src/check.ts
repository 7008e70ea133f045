import { invariant } from "@quorate/base";
import { judgeBySearch } from "./judge-by-search.ts";
import type { ClientHistory } from "./operation.ts";
import { prepareHistory } from "./prepare.ts";
import { judgeByRevision } from "./revision-order.ts";
import type { HistoryVerdict } from "./verdict.ts";

/**
 * Selects the judge. "revision" is faster, "search" gives an independent second opinion, and "both" requires that they
 * agree.
 */
export type JudgeName = "revision" | "search" | "both";

export interface CheckOptions {
  /** Default: "both". */
  readonly judge?: JudgeName;
  /**
   * Number of operations that a judge may try before its verdict is unknown. Default: 5 million, and 20 more per
   * operation.
   */
  readonly stepsMax?: number;
}

function agreed(first: HistoryVerdict, second: HistoryVerdict): HistoryVerdict {
  if (first.outcome === "unknown") return first;
  if (second.outcome === "unknown") return second;
  if (first.outcome !== second.outcome) {
    const reason = `the judges disagree: by revision ${first.outcome}, by search ${second.outcome}`;
    return { outcome: "unknown", reason };
  }
  return first;
}

/**
 * Checks whether a history is linearizable: some sequential order of the operations must explain all responses. Each
 * operation takes effect at one moment between its start and its end, on the state that the earlier ones have left, as
 * etcd defines it.
 *
 * - A serializable read may return an older state.
 * - An operation with an unknown result may take effect at any time after its start, or never.
 * - A failed operation never takes effect. "Compacted" and "future" errors must have been correct at some moment.
 * - Every write creates one revision, and only recorded clients write. A revision without a possible write is a
 *   violation.
 */
export function checkHistory(history: ClientHistory, options: CheckOptions = {}): HistoryVerdict {
  for (const [place, { invoke, return: end, result }] of history.operations.entries()) {
    if (result.status === "unknown") continue;
    invariant(invoke <= end, "an operation returned before it began", () => ({ place, invoke, end }));
  }
  const prepared = prepareHistory(history);
  if ("reason" in prepared) return { outcome: "not-linearizable", violation: prepared };
  const { judge = "both", stepsMax = 5_000_000 + 20 * history.operations.length } = options;
  if (judge === "search") return judgeBySearch(prepared, stepsMax);
  const first = judgeByRevision(prepared, stepsMax);
  return judge === "revision" ? first : agreed(first, judgeBySearch(prepared, stepsMax));
}
