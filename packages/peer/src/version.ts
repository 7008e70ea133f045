/** Versions of etcd in the headers and bodies of the peer protocol. */

export interface ServerVersion {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
}

const identifiers = "[0-9A-Za-z-]+(?:\\.[0-9A-Za-z-]+)*";
const dottedTri = new RegExp(`^(\\d+)\\.(\\d+)\\.(\\d+)(?:-(?:${identifiers})?)?(?:\\+(?:${identifiers})?)?$`);
const int64Max = 0x7fff_ffff_ffff_ffffn;

/**
 * Parses `MAJOR.MINOR.PATCH`. Ignores an optional `-pre` and `+build`. As in etcd, numbers can have leading zeros and
 * up to 63 bits. Numbers above the safe integers are rounded.
 *
 * @returns undefined for other texts.
 */
export function parseServerVersion(text: string): ServerVersion | undefined {
  const match = dottedTri.exec(text);
  if (match === null) return undefined;
  const numbers = match.slice(1, 4).map((digits) => digits.replace(/^0+(?=.)/, ""));
  if (numbers.some((digits) => digits.length > 19 || BigInt(digits) > int64Max)) return undefined;
  const [major, minor, patch] = numbers.map(Number) as [number, number, number];
  return { major, minor, patch };
}

/** Compares major and minor version. The patch version does not matter for compatibility. */
export function compareServerMinor(a: ServerVersion, b: ServerVersion): number {
  return a.major !== b.major ? a.major - b.major : a.minor - b.minor;
}

/** The version of a request or response without a version header. */
export const versionWithoutHeader: ServerVersion = { major: 2, minor: 0, patch: 0 };

/** The lowest compatible version of a cluster, for the header `X-Min-Cluster-Version`. */
export const minClusterVersionText = "3.0.0";
const minClusterVersion: ServerVersion = { major: 3, minor: 0, patch: 0 };

/** Parses a version header. Without a header, the version is 2.0.0. Undefined if it is malformed. */
export function versionOfHeader(value: string | undefined): ServerVersion | undefined {
  return value === undefined || value === "" ? versionWithoutHeader : parseServerVersion(value);
}

/**
 * Returns whether a member with these headers is compatible with the version `local`: it is new enough, and does not
 * require a newer version.
 */
export function isCompatible(
  remote: ServerVersion | undefined,
  remoteMinCluster: ServerVersion | undefined,
  local: ServerVersion,
): boolean {
  if (remote === undefined) return false;
  if (remoteMinCluster === undefined) return false;
  return compareServerMinor(remote, minClusterVersion) >= 0 && compareServerMinor(remoteMinCluster, local) <= 0;
}

/**
 * Returns whether a server has both streams. These are all versions from `local` on, and the released older ones that
 * had them: 2.1 to 2.3, and from 3.0 on.
 */
export function offersStreams(remote: ServerVersion, local: ServerVersion): boolean {
  if (compareServerMinor(remote, local) >= 0) return true;
  if (remote.major === 2) return remote.minor >= 1 && remote.minor <= 3;
  return remote.major >= 3;
}
