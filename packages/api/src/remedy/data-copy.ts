/** The facts from which `remedyFor` chooses the way back to a cluster that serves. */
import type { LogIndex, MemberId, Term } from "@quorate/base";

/** The last entry of a log. */
export interface LogEnd {
  readonly term: Term;
  readonly index: LogIndex;
}

export type HolderCondition =
  /** Its member starts and votes. */
  | "intact"
  /** It may be an older copy, so its member waits for the others. */
  | "copy"
  /** Its member starts, but the cluster knows another disk for it. */
  | "replaced"
  /** Its member was removed from the cluster. */
  | "removed"
  /** Its member cannot start, but its files yield the entries up to `last`. */
  | "damaged"
  /** It yields nothing. */
  | "empty";

/** One data directory, of a running or a stopped member. */
export interface DataCopy {
  /** Undefined if the files do not tell it. */
  readonly id: MemberId | undefined;
  /** The same number for all holders whose logs have not forked. */
  readonly timeline: number;
  readonly condition: HolderCondition;
  readonly last: LogEnd;
  readonly commit: LogIndex;
  /** Its member votes for no log that ends before this entry. */
  readonly floor?: LogEnd | undefined;
  /** Whether it may hold the write of a client. */
  readonly hasWrites: boolean;
  /** A leader needs a majority of each list. There are several during a change of voters. The newest one is first. */
  readonly voters: readonly (readonly MemberId[])[];
  /** The other members that it knows. A copy of the only voter waits for them. */
  readonly learners: readonly MemberId[];
}

/** Returns a positive number if `a` is more up to date than `b`: by term, then by index (Raft paper, §5.4.1). */
export const compareLogs = (a: LogEnd, b: LogEnd): number => a.term - b.term || a.index - b.index;

const mildestFirst: readonly HolderCondition[] = ["intact", "copy", "replaced", "removed", "damaged", "empty"];

const isVoter = ({ id, voters }: DataCopy): boolean => voters.flat().some((voter) => voter === id);

/** Returns the holders that yield something, the newest log first. Of equal logs, the easiest one to continue is first. */
export function ranked<One extends DataCopy>(holders: readonly One[]): One[] {
  const sorted = holders
    .filter(({ condition }) => condition !== "empty")
    .sort(
      (a, b) =>
        compareLogs(b.last, a.last) ||
        mildestFirst.indexOf(a.condition) - mildestFirst.indexOf(b.condition) ||
        b.commit - a.commit ||
        Number(isVoter(b)) - Number(isVoter(a)),
    );
  // A removed member counts only if it has committed entries that the remaining members lack.
  const remaining = sorted.find(({ condition }) => condition !== "removed")?.last.index ?? -1;
  return sorted.filter(({ condition, commit }) => condition !== "removed" || commit > remaining);
}
