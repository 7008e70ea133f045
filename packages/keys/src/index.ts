export { applyPlan, StoppedError } from "./apply.ts";
export { childrenOf } from "./children.ts";
export { KeysError } from "./errors.ts";
export type { Plan, Skipped } from "./plan.ts";
export {
  changesOf,
  importLines,
  keyText,
  keyWord,
  planLines,
  planSummary,
  shortKeyText,
  skipLine,
  valueText,
} from "./preview.ts";
export {
  allKeys,
  type ClusterHead,
  isInRequestRange,
  isCompacted,
  isCompactedError,
  type RequestRange,
  rangeOfPrefix,
  rangesOfPrefixes,
  readHead,
  readKeys,
  type ReadOptions,
} from "./ranges.ts";
export { keysDeletedAfter, lastDeletions } from "./undo/last-deletions.ts";
export type { Selection } from "./undo/selection.ts";
export { planUndo } from "./undo/undo.ts";
export { historyOf, type KeyHistory, type Version } from "./versions.ts";
