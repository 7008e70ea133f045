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
export type Feature = "downgrade" | "extra-voters" | "operations" | "pending-voters" | "spares";

interface FeatureRule {
  /** The name of the feature in the text of a refusal. */
  readonly description: string;
  /** Tells whether this version of etcd has the feature. etcd announces none. */
  isImpliedBy(version: SemanticVersion): boolean;
  /** Tells whether the log may have such entries already. Then a member that does not answer is no obstacle. */
  isInUse(stateMachine: StateMachine): boolean;
}

export const features: Readonly<Record<Feature, FeatureRule>> = {
  downgrade: {
    description: "a downgrade",
    isImpliedBy: (version) => compareMinor(version, { major: 3, minor: 5, patch: 0 }) >= 0,
    // An operator must be able to cancel a downgrade after which a member does not start.
    isInUse: ({ downgrade }) => downgrade.isEnabled,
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

/** 0.12.0 sends a snapshot in compressed frames only to a member with this feature. It concerns no entry. */
const framedSnapshots = "zstd-snapshots";

/** The features that this release announces. */
export const ownFeatures: readonly string[] = [framedSnapshots, ...Object.keys(features)];

/**
 * The feature that each kind of request needs. `common`: every server applies the kind. `unused`: Quorate does not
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
  authEnable: "common",
  authDisable: "common",
  authUserAdd: "common",
  authUserDelete: "common",
  authUserChangePassword: "common",
  authUserGrantRole: "common",
  authUserRevokeRole: "common",
  authRoleAdd: "common",
  authRoleDelete: "common",
  authRoleGrantPermission: "common",
  authRoleRevokePermission: "common",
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
 * Returns the feature that all members need for an entry. Undefined if every server can apply it.
 *
 * @param kind field number of the request in `InternalRaftRequest`.
 * @throws InvariantError if Quorate must not propose this kind.
 */
export function neededFeature(kind: number): Feature | undefined {
  const feature = featureByNumber.get(kind) ?? "unused";
  invariant(feature !== "unused", "it is not recorded which members can apply this request", () => ({ kind }));
  return feature === "common" ? undefined : feature;
}
