export { BootError } from "./files/boot-error.ts";
export { readCheckedJson, writeCheckedJson } from "./files/checked-json.ts";
export { holdsClientWrite, isWriteEntry } from "./files/client-entries.ts";
export { clockRevision, isRecentRevision, restoredRevisionMax, revisionGap } from "./files/clock-revision.ts";
export { readOnlyTablesOf, rowsOf } from "./files/database.ts";
export { diskErrorText } from "./files/disk-error-text.ts";
export { type FirstLogPlan, initialLog, newCluster, type NewCluster } from "./files/first-log.ts";
export {
  type DiskRecord,
  diskRows,
  type EntryPosition,
  type Floor,
  type Incarnation,
  isKnownAsLost,
  isKnownAsStopped,
  type DiskLossRecord,
  publishedDisk,
  successorOf,
  supersedes,
} from "./files/identity-file.ts";
export { makeDurableDirectory, type OpenedLog } from "./files/log-opening.ts";
export { finalMembership, possibleMemberships } from "./files/logged-state.ts";
export { missingVolume } from "./files/missing-volume.ts";
export { defragmentFile, hashOfFile, migrateStorage, MigrationError, type OfflinePorts } from "./files/offline.ts";
export {
  checkDirectory,
  checkOwner,
  checkPairing,
  isDamage,
  pathsOf,
  prepareDirectory,
  toBootError,
} from "./files/opening.ts";
export { adviseOther, adviseSelf, ownMachine } from "./files/own-machine.ts";
export {
  type FormerMember,
  formerMemberSchema,
  readRemovalMarker,
  type RemovalMarker,
  writeRemovalMarker,
} from "./files/removal-marker.ts";
export {
  discard,
  quarantine,
  quarantinedIn,
  removeLeftovers,
  removeOwn,
  unfinishedRestore,
  whyNoQuarantine,
} from "./files/removing.ts";
export {
  type BackupContent,
  createMember,
  inspectBackup,
  restoreBackup,
  RestoreError,
  type RestoreOptions,
  type RestorePorts,
  verifyBackup,
} from "./files/restore.ts";
export { jumpEntry, revisionFloorKey } from "./files/revision-jump.ts";
export { Storage } from "./files/storage.ts";
export {
  emptyWitnessFile,
  readWitnessFile,
  type WitnessFile,
  witnessFilePath,
  writeWitnessFile,
} from "./files/witness-file.ts";
export { changesOnlyKeys } from "./files/commit-delay.ts";
export type { DatabaseFacts } from "./inspection/database-facts.ts";
export { type DatabaseSize, readDatabaseSize } from "./inspection/database-size.ts";
export { clusterIdOf, forkOf } from "./inspection/forks.ts";
export { type DirectoryHolder, holdersOf } from "./inspection/holders.ts";
export {
  type DirectoryInspection,
  inspectDirectory,
  isUnreadable,
  type LogFacts,
  partsOf,
  type Unreadable,
} from "./inspection/inspection.ts";
export { countLaterWrites, salvageBackup } from "./inspection/salvage.ts";
export { loggedMemberId, storedMember } from "./inspection/stored-member.ts";
export type { MemberObserver, RemoteMember, Sha256, StorageOptions, StoragePorts } from "./options.ts";
export { type Feature, features, neededFeature, ownFeatures } from "./records/features.ts";
export { clusterIdFor, memberIdFor, RequestIds } from "./records/ids.ts";
export {
  boolean,
  count,
  fromJson,
  fromJsonValue,
  id64,
  type JsonSchema,
  listOrEmpty,
  maybe,
  memberId,
  memberIdList,
  object,
  spans,
  strings,
  toJson,
  toJsonValue,
} from "./records/json.ts";
export {
  areBootstrappedApart,
  differAt,
  forkPointIndex,
  lastCommonRevision,
  type LogRelation,
  type LogSummary,
  relationOf,
} from "./records/lineage.ts";
export { areAttributesTooLong, arePeerUrlsTooLong, checkedPeerUrls, isPeerUrlOfEtcd34 } from "./records/member-data.ts";
export {
  clusterFault,
  jointChangeFault,
  memberBytesMax,
  membershipFault,
  parseConfChange,
  removedMembersMax,
  snapshotMembersMax,
  toMembershipChange,
  unsupportedText,
} from "./records/membership-entries.ts";
export { explainedHistory, recordChange, recordedMembers } from "./records/operation-history.ts";
export {
  allOperations,
  findOperation,
  rowOfOperation,
  runningOperation,
  storedOperations,
} from "./records/operation-store.ts";
export { asRequested, isPendingVoter, listedForPeers } from "./records/pending-voters.ts";
export {
  plannedZoneKey,
  type Profile,
  profileOf,
  type ProfileOptions,
  profileRow,
  type Reserve,
  zoneOf,
} from "./records/profiles.ts";
export {
  type Ancestor,
  ancestorOf,
  ancestorSchema,
  type DroppedLog,
  droppedLogSchema,
  type DropRecord,
  dropRecordSchema,
  dropsOf,
  dropsRow,
  evictedPeersOf,
  evictedPeersRows,
  recoveryOf,
  type RecoveryRecord,
  recoveryRecordSchema,
  recoveryRow,
} from "./records/recoveries.ts";
export { forcedKey, forcedPrefix, replacedKey, replacingKey } from "./records/row-keys.ts";
export {
  bootstrapRow,
  changedSettings,
  checkSettings,
  compactsNearQuota,
  listSettings,
  settingRow,
  type Settings,
  settingsOf,
  votersDefault,
} from "./records/settings.ts";
export {
  isPinned,
  isSpare,
  isSpareWith,
  isStandby,
  pinnedTermKey,
  pinRow,
  pinsAfter,
  stopIndexOf,
  stoppingRow,
} from "./records/spares.ts";
export { largestOdd, spread, votersInZoneOf } from "./records/spreading.ts";
export { mayRepeatRevisions } from "./records/repeated-revisions.ts";
