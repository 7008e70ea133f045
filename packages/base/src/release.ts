// This file imports nothing, so that `--version` of the commands loads nothing else.

/** The version of Quorate. */
export const quorateVersion = "0.13.0";

/** The oldest release with which this one forms a cluster. */
export const oldestPeerRelease = "0.12.0";

/** Each handshake asks this, and the comparison is slow. @param release such as `0.9.0`. */
export const isTooOld = (release: string): boolean =>
  release !== quorateVersion && release.localeCompare(oldestPeerRelease, "en", { numeric: true }) < 0;

/** The way out of a cluster with members that are too old. */
export const upgradeAdvice: string =
  `Take all members to Quorate ${oldestPeerRelease} first, one at a time. ` +
  "Or stop all members, and start them with this release. Keep their data directories.";
