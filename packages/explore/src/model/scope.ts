/** The bounds of one search. The members are m1, m2 and so on. Each run begins with a healthy cluster that m1 leads. */
export interface Scope {
  /** The number of machines. Those after the voters and the learners wait to be added. */
  readonly members: number;
  readonly voters: number;
  readonly learners?: number;
  /** A leader may propose a change if the changes in its log then begin one of these lists. `changes.ts` has the words. */
  readonly plans?: readonly (readonly string[])[];
  /** The number of terms after the first one. */
  readonly terms: number;
  /** The numbers of the only members that may campaign. By default, all may. */
  readonly candidates?: readonly number[];
  /** The most puts in one log. */
  readonly puts: number;
  /** The numbers of the only members that may propose changes and puts when they lead. By default, all may. */
  readonly proposers?: readonly number[];
  /** The most crashes in one run. */
  readonly crashes: number;
  /** The number of the only member that may crash, or stop syncing. By default, any member may. */
  readonly crasher?: number;
  /** An election begins with a pre-vote. */
  readonly preVote?: boolean;
  /** The network may delay one message of a run, and deliver it at any later time, also more than once. */
  readonly hasLateMessage?: boolean;
  /** A leader may compact its log once, so that a member that lags needs a snapshot. */
  readonly hasSnapshot?: boolean;
  /** One member of a run may return with an empty disk, or with a copy from the start of the run. */
  readonly loss?: DiskLoss;
  /** The number of the only member that may do so. By default, any member may. */
  readonly loser?: number;
  /** That member calls all peers at its start, and gets at most one report of each. By default, it can ask again. */
  readonly asksOnce?: boolean;
  /** That member takes part in Raft at once, as a member of etcd does. */
  readonly lacksFencing?: boolean;
}

export type DiskLoss = "wiped" | "rolled back";

/** The term in which m1 leads at the start. */
export const firstTerm = 2;
