export {
  type BackupContent,
  BootError,
  type BootstrapPlan,
  diskErrorText,
  checkDescription,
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
  asideIn,
  setAside,
  Storage,
  storedPeerUrls,
  toBootError,
} from "./data-dir/index.ts";
export type { DatabaseFacts } from "./recovery/database-facts.ts";
export { clusterIdOf, forkOf } from "./recovery/forks.ts";
export { type DirectoryHolder, holdersOf } from "./recovery/holders.ts";
export {
  type DirectoryInspection,
  inspectDirectory,
  isUnreadable,
  type LogFacts,
  partsOf,
  type Unreadable,
} from "./recovery/inspection.ts";
export { salvageBackup } from "./recovery/salvage.ts";
export { ownFeatures } from "./membership/features.ts";
export { clusterIdFor, memberIdFor } from "./requests/ids.ts";
export { leasePaths } from "./leases/lease-paths.ts";
export { checkedPeerUrls } from "./membership/member-data.ts";
export { isSpare, isStandby } from "./policy/spares.ts";
export { asRequested, isPendingVoter } from "./membership/pending-voters.ts";
export { unreachable } from "./operations/peer-check.ts";
export { whyUnreachable } from "./operations/reach.ts";
export { profileOf, zoneOf } from "./membership/profiles.ts";
export * from "./lifecycle/index.ts";
export { Member } from "./member.ts";
export type { StopReason } from "./stop-reason.ts";
export type {
  ClusterDirectory,
  IdentityAnswer,
  Joiner,
  LeaseAnswer,
  MemberObserver,
  MemberOptions,
  MemberPorts,
  OutgoingDatabase,
  PeerLink,
  PeersPort,
  PromoteAnswer,
  RemoteCluster,
  RemoteMember,
  RemoteVersions,
  SameUrls,
  WaitingHost,
} from "./options.ts";
export type { ReadWaiter } from "./requests/reads.ts";
export type { Waiter } from "./requests/pending-proposals.ts";
export { anonymous, type Requester } from "@quorate/state";
