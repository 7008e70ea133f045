export { type Applied, applyPlan, StoppedError } from "./apply.ts";
export { childrenOf } from "./children.ts";
export { KeysError } from "./errors.ts";
export { exportKeys } from "./export.ts";
export { readKeyFile } from "./file/read.ts";
export { KeyFileError } from "./file/tree.ts";
export { checkImport, doublesSlash, type ImportPlan, type ImportRequest, lacksSlash, planImport } from "./import.ts";
export type { KeyPlan, Skipped } from "./plan.ts";
export {
  changesOf,
  importLines,
  jsonText,
  keyText,
  keyWord,
  planLines,
  planSummary,
  shortKeyText,
  skipLine,
  toBuffer,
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
export { historyOf, type KeyHistory, comparedValuesOf } from "./history/versions.ts";
export { type ScanCost, scanCostOf } from "./scan-cost.ts";
