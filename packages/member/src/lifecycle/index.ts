export { backupPath } from "../asking/founding.ts";
export { checkDescription } from "./bootstrap.ts";
export { findCluster, type InitBackup, initCluster, type InitResult } from "./init.ts";
export { LifecycleError, type ToolPorts } from "./tool.ts";
export type { RecoveryPlan } from "./recover-verdict.ts";
export { planRecovery, recoverCluster } from "./recover.ts";
export { checkRunsOnce } from "./runs-once.ts";
export { openMember } from "./start-opening.ts";
export { DirectoryChanged } from "./waiting-machine.ts";
