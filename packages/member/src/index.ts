export {
  type BackupContent,
  BootError,
  type BootstrapPlan,
  checkDescription,
  defragmentFile,
  hashOfFile,
  inspectBackup,
  MigrationError,
  migrateStorage,
  type NewCluster,
  newCluster,
  type DatabaseFacts,
  type DirectoryInspection,
  inspectDirectory,
  type LogFacts,
  type Unreadable,
  type OfflinePorts,
  restoreBackup,
  RestoreError,
  type RestoreOptions,
  type RestorePorts,
  verifyBackup,
  setAside,
  Storage,
  storedPeerUrls,
  toBootError,
} from "./data-dir/index.ts";
export { ownFeatures } from "./membership/features.ts";
export { clusterIdFor, memberIdFor } from "./requests/ids.ts";
export { leasePaths } from "./leases/lease-paths.ts";
export { checkedPeerUrls } from "./membership/member-data.ts";
export { asRequested, isPendingVoter } from "./membership/pending-voters.ts";
export { unreachable, whyUnreachable } from "./operations/peer-check.ts";
export { profileOf, zoneOf } from "./membership/profiles.ts";
export { Member, type StopReason } from "./member.ts";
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
  PromoteAnswer,
  RemoteCluster,
  RemoteMember,
  RemoteVersions,
  SameUrls,
} from "./options.ts";
export type { ReadWaiter } from "./requests/reads.ts";
export type { Waiter } from "./requests/pending-proposals.ts";
export { anonymous, type Requester } from "@quorate/state";
