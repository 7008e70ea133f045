export { Storage } from "./storage.ts";
export {
  BootError,
  type BootstrapPlan,
  checkDescription,
  type NewCluster,
  newCluster,
} from "../lifecycle/bootstrap.ts";
export {
  type BackupContent,
  inspectBackup,
  restoreBackup,
  RestoreError,
  type RestoreOptions,
  type RestorePorts,
  verifyBackup,
} from "./restore.ts";
export { asideIn, setAside } from "./setting-aside.ts";
export { storedPeerUrls } from "./stored-urls.ts";
export { diskErrorText } from "./disk-error-text.ts";
export { toBootError } from "./opening.ts";
export { defragmentFile, hashOfFile, MigrationError, migrateStorage, type OfflinePorts } from "./offline.ts";
export { clockRevision, isRecentRevision, restoredRevisionMax, revisionGap } from "./clock-revision.ts";
