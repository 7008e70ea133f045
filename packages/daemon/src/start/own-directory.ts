/** Chooses the data directory of `quorate start` if `--data-dir` is not given, and `NAME.etcd` holds no member. */
import { shellWord } from "@quorate/api";

/** A directory with the files of a member. */
export interface Candidate {
  readonly path: string;
  /** It is named after this machine. */
  readonly hasOwnName: boolean;
  /** What leads to it. Machines may share notes, with their home. */
  readonly source: "working-directory" | "note";
  /** Where its member has run. `elsewhere` includes another process on this machine. */
  readonly ran: "here" | "elsewhere" | "unknown";
}

/** Returns the directories that may be meant. @param candidates newer notes come first. */
export function ownDirectories(candidates: readonly Candidate[]): Candidate[] {
  const isNear = ({ source }: Candidate): boolean => source === "working-directory";
  const own = candidates.filter(({ hasOwnName, ran }) => hasOwnName || ran === "here");
  const lastNoted = own.find((one) => !isNear(one));
  if (own.length > 0) return own.filter((one) => isNear(one) || one === lastNoted);
  // A container gets a new host name and a new address at once, and keeps only its volume.
  return candidates.filter((one) => isNear(one) && one.ran === "unknown");
}

/** Returns why only `--data-dir` can decide. @param usual the absolute path of `NAME.etcd`. */
export function whyAmbiguous(found: readonly Candidate[], usual: string): string | undefined {
  const paths = found.map(({ path }) => path).join(" and ");
  if (found.length > 1)
    return `${paths} each hold a member that may be this one; set --data-dir to the right one, or to a new directory for a new member`;
  if (found[0]?.source !== "note") return undefined;
  return `${usual} holds no member, but the last start has used ${paths}; to go on with that data, add --data-dir ${shellWord(paths)}; to start empty, add --data-dir ${shellWord(usual)}`;
}
