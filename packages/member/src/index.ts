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
  type OfflinePorts,
  restoreBackup,
  RestoreError,
  type RestoreOptions,
  type RestorePorts,
  verifyBackup,
  Storage,
  toBootError,
} from "./data-dir/index.ts";
export { ownFeatures } from "./membership/features.ts";
export { clusterIdFor, memberIdFor } from "./ids.ts";
export { leasePaths } from "./lease-paths.ts";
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
export type { ReadWaiter } from "./reads.ts";
export type { Waiter } from "./pending-proposals.ts";
export { anonymous, type Requester } from "./requests.ts";
