export { backupPath } from "../asking/founding.ts";
export { findCluster, type InitBackup, initCluster, type InitResult } from "./init.ts";
export { LifecycleError, type ToolPorts } from "./orders.ts";
export type { RecoveryPlan } from "./recover-verdict.ts";
export { planRecovery, recoverCluster } from "./recover.ts";
