export { ownBinary, realBinary, repositoryRoot } from "./binaries.ts";
export {
  type ClusterOptions,
  initialCluster,
  type MemberAddress,
  memberFlags,
  ServerCluster,
  ServerMember,
  type ServerProgram,
  serverCommand,
} from "./cluster.ts";
export { untilClusterVersion } from "./cluster-version.ts";
export { type CtlOptions, ctl, ctlOk } from "./ctl.ts";
export { bootstrapCluster } from "./bootstrap.ts";
export { type Front, startFront } from "./front.ts";
export {
  copyGoldenSnapshot,
  type GoldenVersion,
  goldenManifest,
  goldenPath,
  hasGoldenSet,
  unpackGolden,
} from "./golden.ts";
export { writeUntilCompacted } from "./log-compaction.ts";
export { PeerNetwork } from "./peer-network.ts";
export { freePort, freePorts } from "./ports.ts";
export {
  cleanEnvironment,
  registryEnvironment,
  type Exit,
  type Outcome,
  Program,
  type ProgramOptions,
  runProgram,
} from "./program.ts";
export { allEtcdVersions, etcdVersions, scaled, seeds, testSeed } from "./scale.ts";
export { Scope } from "./scope.ts";
export { type MemberStatus, statuses } from "./status.ts";
export { pause, type WaitOptions, waitFor } from "./wait.ts";
export { planDevCluster } from "./dev-cluster.ts";
