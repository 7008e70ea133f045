export { Storage } from "./storage.ts";
export { BootError } from "./boot-error.ts";
export { type BootstrapPlan, type NewCluster, newCluster } from "./first-log.ts";
export {
  type BackupContent,
  inspectBackup,
  restoreBackup,
  RestoreError,
  type RestoreOptions,
  type RestorePorts,
  verifyBackup,
} from "./restore.ts";
export { quarantinedIn, whyNoQuarantine } from "./removing.ts";
export { missingVolume } from "./missing-volume.ts";
export { diskErrorText } from "./disk-error-text.ts";
export { toBootError } from "./opening.ts";
export { adviseOther, adviseSelf } from "./own-machine.ts";
export { defragmentFile, hashOfFile, MigrationError, migrateStorage, type OfflinePorts } from "./offline.ts";
export { clockRevision, isRecentRevision, restoredRevisionMax, revisionGap } from "./clock-revision.ts";
