export type { ApplyListener } from "./applying/applier.ts";
export { shutdownLimits } from "./controllers/policy/shutdown-limits.ts";
export { provisionalVersion } from "./controllers/versions/cluster-version-monitor.ts";
export { OwnFence } from "./identity/fencing/own-fence.ts";
export { conflictOf } from "./identity/handshake/conflict.ts";
export {
  covers,
  hasDivergentWrites,
  haveDiverged,
  listsMember,
  runsStart,
  shareMachine,
} from "./identity/handshake/divergence.ts";
export { votersAfter } from "./identity/handshake/own-handshake.ts";
export { branchOutcomeOf, isRecoverySplit } from "./identity/split-brain/decide.ts";
export { keysText, writesText } from "./identity/split-brain/divergent-writes.ts";
export { silentMemberListener } from "./listener.ts";
export { Member } from "./member.ts";
export type { ChangeCaller } from "./membership/3-proposal/change-queue.ts";
export { drainLimitMs } from "./membership/3-proposal/removal-notice.ts";
export type {
  PeerRpcPort,
  IdentityAnswer,
  Joiner,
  KeyTrust,
  LeaseAnswer,
  MemberOptions,
  MemberPorts,
  MemberStorage,
  MissingMembers,
  OutgoingDatabase,
  PeerCaller,
  PeerLink,
  PeersPort,
  PromoteAnswer,
  RecoverySettings,
  RemoteCluster,
  RemovedMember,
  StartMode,
  WaitingHost,
} from "./options.ts";
export type { Branch, DivergentWrites } from "./peer-rpc/branch.ts";
export { handshakeHolder, type HandshakeHolder } from "./peer-rpc/handshake-holders.ts";
export { byNewestLog, type Handshake, handshakeFence, handshakeSchema, isEmpty } from "./peer-rpc/handshake.ts";
export {
  backupPath,
  chunkBytesMax,
  chunkHeadBytes,
  clusterOf,
  type InitialMember,
  type InitPlan,
  type Reservation,
  reservationSchema,
} from "./peer-rpc/init-plan.ts";
export { PeerRpcClient } from "./peer-rpc/client.ts";
export { done, type AdminResponse } from "./peer-rpc/admin.ts";
export { isOfOtherService } from "./peer-rpc/other-pods.ts";
export { type AdminMethod, type ParsedRequest, parseRequest, type RequestOf } from "./peer-rpc/methods.ts";
export { isUnlistedLoopback, loopbackAdvice, reach, unreachableError } from "./peer-rpc/reach.ts";
export type { JoinDecision, JoinerInfo, JoinerStatus } from "./peer-rpc/rejoin-messages.ts";
export {
  type ReportFromUrl,
  callersMax,
  clustersIn,
  type DivergedMember,
  type VacancyCondition,
  isLed,
  type MemberReport,
  ofKind,
  type Report,
  type SeenCluster,
  type WaitingReport,
} from "./peer-rpc/reports.ts";
export { fetchReport, discoverPeers } from "./peer-rpc/peer-discovery.ts";
export { type Author, newAuthor, type Proposer } from "./requests/author.ts";
export { patientCaller } from "./requests/caller.ts";
export type { Waiter } from "./requests/pending-proposals.ts";
export type { ReadWaiter } from "./requests/reads.ts";
export type { MemberStopReason, RestartCause } from "./stop-reason.ts";
