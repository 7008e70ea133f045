/**
 * Features: log entries that some servers cannot apply. A member that meets such an entry stops, and again at each
 * start. So these entries are proposed only after `FeatureCheck` has asked the members.
 *
 * To add one, give it a row in `features`. For a kind of request, also name it in `featureByKind`. For anything else,
 * such as a new kind of configuration change, await `Member.features.require` before the proposal.
 */
import { invariant } from "@quorate/base";
import { compareMinor, RequestKind, type StateMachine, type SemanticVersion } from "@quorate/state";

/** Members announce these names to each other. Never change the meaning of one. */
export type Feature =
  | "auth"
  | "downgrade"
  | "extra-voters"
  | "large-entries"
  | "operations"
  | "pending-voters"
  | "spares";

interface FeatureRule {
  /** The name of the feature in the text of a refusal. */
  readonly description: string;
  /**
   * Tells whether a server that announces nothing has the feature. This is etcd, or the release b358a180, which reports
   * the version 3.6. A feature that b358a180 lacks must not be concluded from this version.
   */
  isImpliedBy(version: SemanticVersion, isFromNode: boolean): boolean;
  /** Tells whether the log may have such entries already. Then a member that does not answer is no obstacle. */
  isInUse(stateMachine: StateMachine): boolean;
}

export const features: Readonly<Record<Feature, FeatureRule>> = {
  auth: {
    description: "users and roles",
    isImpliedBy: (_version, isFromNode) => !isFromNode,
    isInUse: ({ auth }) => auth.revision > 1,
  },
  downgrade: {
    description: "a downgrade",
    isImpliedBy: (version) => compareMinor(version, { major: 3, minor: 5, patch: 0 }) >= 0,
    // An operator must be able to cancel a downgrade after which a member does not start.
    isInUse: ({ downgrade }) => downgrade.isEnabled,
  },
  "large-entries": {
    description: "a request of 10 MiB or more",
    isImpliedBy: () => true,
    // Clusters with a high --max-request-bytes rely on such writes, also while a member is down.
    isInUse: () => true,
  },
  // Only the leader proposes these entries. It checks the handshakes of the members instead of asking them.
  operations: { description: "joint changes of members", isImpliedBy: () => false, isInUse: () => false },
  "extra-voters": {
    description: "pending voters above --max-learners",
    isImpliedBy: () => false,
    isInUse: () => false,
  },
  spares: { description: "spares", isImpliedBy: () => false, isInUse: () => false },
  // Every server applies these entries, but only one with this feature promotes the new member automatically.
  "pending-voters": { description: "pending voters", isImpliedBy: () => false, isInUse: () => false },
};

/** The features of this version. */
export const ownFeatures: readonly string[] = Object.keys(features);

/**
 * The largest request that needs no feature. The WAL of release f625f28 accepts only records below 10 MiB, and a record
 * is slightly larger than its request.
 */
const smallRequestBytesMax = 10 * 1024 * 1024 - 1024;

/**
 * The feature that each kind of request needs. `common`: every release applies the kind. `unused`: Quorate does not
 * propose it. A new kind does not compile without a row.
 */
const featureByKind: Readonly<Record<keyof typeof RequestKind, Feature | "common" | "unused">> = {
  none: "unused",
  v2: "common",
  range: "common",
  put: "common",
  deleteRange: "common",
  txn: "common",
  compaction: "common",
  leaseGrant: "common",
  leaseRevoke: "common",
  alarm: "common",
  leaseCheckpoint: "common",
  header: "unused",
  authEnable: "auth",
  authDisable: "auth",
  authUserAdd: "auth",
  authUserDelete: "auth",
  authUserChangePassword: "auth",
  authUserGrantRole: "auth",
  authUserRevokeRole: "auth",
  authRoleAdd: "auth",
  authRoleDelete: "auth",
  authRoleGrantPermission: "auth",
  authRoleRevokePermission: "auth",
  // A login needs no check: a member without the feature `auth` has stopped before authentication was enabled.
  authenticate: "common",
  authStatus: "unused",
  authUserGet: "unused",
  authUserList: "unused",
  authRoleList: "unused",
  authRoleGet: "unused",
  clusterVersionSet: "common",
  clusterMemberAttrSet: "common",
  downgradeInfoSet: "downgrade",
  downgradeVersionTest: "unused",
};

const featureByNumber = new Map(
  Object.entries(featureByKind).map(([name, feature]) => {
    return [RequestKind[name as keyof typeof RequestKind] as number, feature];
  }),
);

/**
 * Returns the feature that all members need for an entry. Undefined if every release can apply it.
 *
 * @param kind field number of the request in `InternalRaftRequest`.
 * @throws InvariantError if Quorate must not propose this kind.
 */
export function neededFeature(kind: number, requestBytes: number): Feature | undefined {
  const feature = featureByNumber.get(kind) ?? "unused";
  invariant(feature !== "unused", "it is not recorded which members can apply this request", () => ({ kind }));
  if (feature !== "common") return feature;
  return requestBytes > smallRequestBytesMax ? "large-entries" : undefined;
}
