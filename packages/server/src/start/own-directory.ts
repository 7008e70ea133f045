/** Chooses the data directory of `quorate start` if `--data-dir` is not given, and `NAME.etcd` holds no member. */

/** A directory with the files of a member. */
export interface Candidate {
  readonly path: string;
  /** It is named after this machine. */
  readonly hasOwnName: boolean;
  /** Otherwise only a note of an earlier start leads to it. Machines may share these notes, with their home. */
  readonly isInWorkingDirectory: boolean;
  /** Where its member has run. `elsewhere` includes another process on this machine. */
  readonly ran: "here" | "elsewhere" | "unknown";
}

/** Returns the directories that may be meant. A machine uses none of several. */
export function ownDirectories(candidates: readonly Candidate[]): string[] {
  const own = candidates.filter(({ hasOwnName, ran }) => hasOwnName || ran === "here");
  // A container gets a new host name and a new address at once, and keeps only its volume.
  const near = candidates.filter(({ isInWorkingDirectory, ran }) => isInWorkingDirectory && ran === "unknown");
  return (own.length > 0 ? own : near).map(({ path }) => path);
}
