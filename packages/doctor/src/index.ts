export { findingCodes } from "./codes.ts";
export type { CommandStart } from "./case.ts";
export { Diagnosis } from "./diagnosis.ts";
export type { Directory } from "./directory-recovery.ts";
export { directoryReport, type Hashes, isWhole } from "./directory-rules.ts";
export {
  type Amounts,
  counted,
  type Finding,
  needsAction,
  type Report,
  sizeText,
  type Top,
  topCells,
  topColumns,
} from "./finding.ts";
export { type Look, type Patient, startOf } from "./look.ts";
export { reportText } from "./print.ts";
export { Prober } from "./prober.ts";
export { alarmsIn, quotaOf } from "./space-rules.ts";
export { sampleCluster } from "./top/sampling.ts";
export { bytesIn, type UsageQuery } from "./usage/count.ts";
export { withLargestPrefix } from "./usage/evidence.ts";
export { type DatabaseUsage, NoUsageError, usageOfCluster, usageOfFile } from "./usage/sources.ts";
