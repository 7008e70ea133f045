export {
  type BackupContent,
  BootError,
  type BootstrapPlan,
  diskErrorText,
  defragmentFile,
  hashOfFile,
  inspectBackup,
  MigrationError,
  migrateStorage,
  type NewCluster,
  newCluster,
  clockRevision,
  isRecentRevision,
  restoredRevisionMax,
  revisionGap,
  type OfflinePorts,
  restoreBackup,
  RestoreError,
  type RestoreOptions,
  type RestorePorts,
  verifyBackup,
  quarantinedIn,
  Storage,
  missingVolume,
  toBootError,
  adviseOther,
  adviseSelf,
  whyNoQuarantine,
} from "./data-dir/index.ts";
export type { DatabaseFacts } from "./inspection/database-facts.ts";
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
export { salvageBackup } from "./inspection/salvage.ts";
export { loggedMemberId, type StoredMember, storedMember } from "./inspection/stored-member.ts";
export { ownFeatures } from "./records/features.ts";
export { clusterIdFor, memberIdFor } from "./records/ids.ts";
export { handshakeFence } from "./peer-rpc/handshake.ts";
export { leasePaths } from "./peer-rpc/lease-paths.ts";
export { checkedPeerUrls } from "./records/member-data.ts";
export { isSpare, isStandby } from "./records/spares.ts";
export { asRequested, isPendingVoter } from "./records/pending-voters.ts";
export { profileOf, zoneOf } from "./records/profiles.ts";
export * from "./lifecycle/index.ts";
export { Member } from "./running/member.ts";
export type { MemberStopReason } from "./running/stop-reason.ts";
export type {
  ClusterDirectory,
  IdentityAnswer,
  Joiner,
  LeaseAnswer,
  MemberOptions,
  MemberPorts,
  MemberStorage,
  OutgoingDatabase,
  PeerLink,
  PeersPort,
  PromoteAnswer,
  RemoteCluster,
  RemoteVersions,
  SameUrls,
  WaitingHost,
} from "./options.ts";
export type { MemberObserver, RemoteMember } from "./data-dir/options.ts";
export type { ApplyListener } from "./running/applying/applier.ts";
export { type Author, newAuthor, type Proposer } from "./running/requests/author.ts";
export { patientCaller, type WriteCaller } from "./running/requests/caller.ts";
export type { ChangeCaller } from "./running/membership/3-proposal/change-queue.ts";
export type { ReadWaiter } from "./running/requests/reads.ts";
export type { Waiter } from "./running/requests/pending-proposals.ts";
export { anonymous, type Requester } from "@quorate/state";
export type { PeerCaller } from "./options.ts";
export { bootstrapRow, compactsNearQuota } from "./records/settings.ts";
export { drainLimitMs } from "./running/membership/3-proposal/removal-notice.ts";
export { provisionalVersion } from "./running/versions/cluster-version-monitor.ts";
export { shutdownLimits } from "./running/policy/shutdown-limits.ts";
