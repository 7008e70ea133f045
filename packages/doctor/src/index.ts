export { findingCodes } from "./codes.ts";
export type { CommandStart } from "./case.ts";
export { Diagnosis } from "./diagnosis.ts";
export { type Directory, directoryReport, type Hashes, isWhole } from "./directory-rules.ts";
export { counted, type Finding, type Report, sizeText } from "./finding.ts";
export { type Look, type Patient, startOf } from "./look.ts";
export { reportText } from "./print.ts";
export { Prober } from "./prober.ts";
export { alarmsIn, quotaOf } from "./space-rules.ts";
