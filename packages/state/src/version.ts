/** A semantic version. As in etcd, comparisons ignore pre-release and build parts. */
export interface SemanticVersion {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
}

/**
 * Parses `MAJOR.MINOR.PATCH` with optional `-pre` and `+meta`.
 *
 * @returns undefined if `text` has another format.
 */
export function parseVersion(text: string): SemanticVersion | undefined {
  const match = /^(\d{1,9})\.(\d{1,9})\.(\d{1,9})(?:-[0-9A-Za-z.-]+)?(?:\+[0-9A-Za-z.-]+)?$/.exec(text);
  if (match === null) return undefined;
  return { major: Number(match[1]), minor: Number(match[2]), patch: Number(match[3]) };
}

/** Compares two versions by major and minor number only, like all checks of the cluster version. */
export function compareMinor(a: SemanticVersion, b: SemanticVersion): number {
  return a.major - b.major || a.minor - b.minor;
}

/** The newest cluster version whose log entries and files Quorate can read. */
export const newestClusterVersion: SemanticVersion = { major: 3, minor: 7, patch: 0 };

export const newestVersionText: string = `this release supports the cluster versions of etcd up to ${newestClusterVersion.major}.${newestClusterVersion.minor}`;

/**
 * The oldest target of a downgrade. Members of etcd 3.5 crash when a downgrade to 3.4 begins, and those of etcd 3.4 crash
 * when they read the request for it.
 */
const oldestDowngradeTarget: SemanticVersion = { major: 3, minor: 5, patch: 0 };

/** Tells whether a cluster can be downgraded to this version. */
export const isDowngradeTarget = (version: SemanticVersion): boolean =>
  compareMinor(version, oldestDowngradeTarget) >= 0;

/** Tells whether this member can join a cluster of this version. */
export const understands = (cluster: SemanticVersion): boolean => compareMinor(cluster, newestClusterVersion) <= 0;

/**
 * Returns the version that a member reports. In a newer cluster that the member understands, this is the cluster
 * version. Otherwise the leader would lower the cluster version to that of this member.
 */
export function reportedVersion(own: string, clusterVersion: string): string {
  const mine = parseVersion(own);
  const cluster = parseVersion(clusterVersion);
  if (mine === undefined || cluster === undefined) return own;
  return compareMinor(cluster, mine) > 0 && understands(cluster) ? clusterVersionText(cluster) : own;
}

/** Formats a cluster version: `major.minor.0`. */
export const clusterVersionText = (version: SemanticVersion): string => `${version.major}.${version.minor}.0`;
