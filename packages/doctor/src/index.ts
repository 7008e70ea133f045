export { findAuthors } from "./authors/find-authors.ts";
export { findingCodes } from "./codes.ts";
export { isDenial, mayConnect } from "./each-member.ts";
export { keepsTls } from "./followed-cluster.ts";
export type { CommandStart } from "./rule-context.ts";
export { Diagnosis } from "./diagnosis.ts";
export type { ExaminedDirectory } from "./directory-recovery.ts";
export { directoryReport, type Hashes, isIntact } from "./directory-rules.ts";
export {
  type Amounts,
  type Authorship,
  bySeverity,
  counted,
  type Finding,
  needsAction,
  type DoctorReport,
  sizeText,
  type Top,
  topCells,
  topColumns,
} from "./finding.ts";
export { isSlowToHash, type Observation, type ObservedMember } from "./observation.ts";
export { reportText } from "./print.ts";
export { EndpointProber, startOf } from "./prober.ts";
export { alarmsIn, quotaOf } from "./space-rules.ts";
export { sampleCluster } from "./top/sampling.ts";
export { bytesIn, type UsageQuery } from "./usage/count.ts";
export { withLargestPrefix } from "./usage/evidence.ts";
export { type DatabaseUsage, NoUsageError, usageOfCluster, usageOfFile } from "./usage/sources.ts";
