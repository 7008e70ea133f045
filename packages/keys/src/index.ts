export { accessChangeLine, applyAccessChange } from "./access/changes.ts";
export { type AccessChange, type AccessPlan, checkNoLockout, planAccess } from "./access/plan.ts";
export { readAccessFile } from "./access/read-file.ts";
export { readAccess } from "./access/rules.ts";
export { accessJson, accessYaml } from "./access/write-file.ts";
export { type Applied, applyPlan, StoppedError } from "./apply.ts";
export { childrenOf } from "./children.ts";
export { KeysError } from "./errors.ts";
export { exportKeys } from "./export.ts";
export { readKeyFile } from "./file/read.ts";
export { fileBytesMax, KeyFileError } from "./file/tree.ts";
export {
  checkImport,
  doublesPrefix,
  doublesSlash,
  type ImportPlan,
  type ImportRequest,
  lacksSlash,
  planImport,
} from "./import.ts";
export { markedNamespaceOf } from "./kubernetes/deletions.ts";
export { defaultRoot, isNamespaceName } from "./kubernetes/key-shapes.ts";
export { NoDeletionError } from "./kubernetes/namespace-past.ts";
export { deletionLines, type NamespacePlan, planNamespaceUndo } from "./kubernetes/namespace-undo.ts";
export { applyUndo, type UndoPlan } from "./kubernetes/object-plan.ts";
export { isEncryptedObject, objectOf } from "./kubernetes/objects.ts";
export { unknownFormatAdvice } from "./kubernetes/warnings.ts";
export { findRoot, NamespaceGrouping } from "./kubernetes/root.ts";
export { clusterPast, copyOfVersion, type KeyPast, type PastVersion, type ReplayRequest } from "./past.ts";
export { Mirror } from "./mirror/mirror.ts";
export type { KeyPlan, Skipped } from "./plan.ts";
export { changesOf, importLines, planLines, planSummary, skipLine } from "./preview.ts";
export { isBinary, jsonText, keyText, keyWord, shortKeyText, toBuffer, valueText } from "./quoting.ts";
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
  rangesAround,
  readKey,
  readKeys,
  type ReadOptions,
} from "./ranges.ts";
export { type Burst, burstsOf, type Deletion } from "./undo/bursts.ts";
export { keysDeletedAfter, lastDeletions } from "./undo/last-deletions.ts";
export { deletionsIn } from "./undo/replayed-deletions.ts";
export { readableRanges } from "./readable-ranges.ts";
export { planRevert, planRevertFrom, type RevertPlan } from "./undo/revert.ts";
export { parseRevisionSpans, revisionSpansText } from "./undo/revision-spans.ts";
export type { Selection } from "./undo/selection.ts";
export { planUndo } from "./undo/undo.ts";
export { NewestVersions } from "./history/newest-versions.ts";
export { historyBytesMax, historyOf, type KeyHistory, previousValuesOf } from "./history/versions.ts";
export { type ScanCost, scanCostOf } from "./scan-cost.ts";
export { ValueChanges } from "./value-changes.ts";
