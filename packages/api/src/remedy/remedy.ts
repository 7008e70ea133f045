/**
 * Chooses the way back to a cluster that serves. Logs, refusals, the status and both doctors only put it into words.
 *
 * The first row that fits decides. No row drops an entry that one of the holders can still yield.
 *
 * | the holders | remedy |
 * | --- | --- |
 * | yield nothing | `restore-backup` |
 * | have writes in several timelines | `choose` |
 * | elect a leader with the newest log by themselves | `start` |
 * | lack voters that may come back | `bring-back`, and otherwise one of the next rows |
 * | elect such a leader if copies vote | `trust-copy` |
 * | have the newest log on a disk without writes that replaces a lost one | `restore-backup` |
 * | have the newest log in a directory that starts | `force` |
 * | have it in a directory that does not start | `rebuild` |
 */
import { compareIds, invariant, type MemberId } from "@quorate/base";
import { quorumOf } from "../tolerance.ts";
import { compareLogs, type DataCopy, ranked } from "./data-copy.ts";

/** The directories in `replace` are moved away and kept. Their machines return as new members when the cluster serves. */
export type Remedy<One extends DataCopy = DataCopy> =
  | { readonly kind: "start"; readonly start: readonly One[]; readonly replace: readonly One[] }
  /** `needed` of the `missing` voters end the outage without a loss. `otherwise` loses the writes that only they have. */
  | {
      readonly kind: "bring-back";
      readonly missing: readonly MemberId[];
      readonly needed: number;
      readonly otherwise: LastResort<One>;
    }
  | LastResort<One>
  /** Only the operator knows which writes to quarantine. Each timeline has the holders of the others in `replace`. */
  | { readonly kind: "choose"; readonly timelines: readonly TimelineRemedy<One>[] };

export type LastResort<One extends DataCopy = DataCopy> =
  /** `trust` starts once with `--trust-copy`, and `start` as usual. */
  | {
      readonly kind: "trust-copy";
      readonly trust: readonly One[];
      readonly start: readonly One[];
      readonly replace: readonly One[];
    }
  /** `from` starts once with `--force-new-cluster`. */
  | { readonly kind: "force"; readonly from: One; readonly replace: readonly One[] }
  /** A backup is salvaged from the files of `from`, and all members are restored from it. */
  | { readonly kind: "rebuild"; readonly from: One }
  | { readonly kind: "restore-backup" };

export interface TimelineRemedy<One extends DataCopy = DataCopy> {
  /** The newest log is first. */
  readonly holders: readonly One[];
  readonly remedy: Remedy<One>;
}

const has = (holders: readonly DataCopy[], id: MemberId): boolean => holders.some((one) => one.id === id);
const votersOf = ({ voters }: DataCopy): MemberId[] => [...new Set(voters.flat())].sort(compareIds);
const lists = (ids: readonly MemberId[], { id }: DataCopy): boolean => id !== undefined && ids.includes(id);

/** Returns how many votes `voting` lacks for a quorum among the voters of `best`. */
const lackingVotes = (best: DataCopy, voting: readonly DataCopy[]): number =>
  Math.max(0, ...best.voters.map((ids) => quorumOf(ids.length) - ids.filter((id) => has(voting, id)).length));

/** Tells whether the member could elect a leader together with members that `best` does not count on. */
const hasOtherVoters = (one: DataCopy, best: DataCopy): boolean => votersOf(one).join() !== votersOf(best).join();

/** Tells whether enough members report their logs to end the wait of a copy. See `FloorCollector` in `@quorate/member`. */
function endsWaitOfCopies(best: DataCopy, members: readonly DataCopy[], sure: readonly DataCopy[]): boolean {
  const voters = votersOf(best);
  if (best.voters.length === 1 && 2 * sure.length > voters.length) return true;
  return [...voters, ...(voters.length === 1 ? best.learners : [])].every((id) => has(members, id));
}

/** Returns the fewest copies that complete a quorum, newest first. Undefined if there are too few. */
function copiesToTrust<One extends DataCopy>(
  best: One,
  sure: readonly One[],
  copies: readonly One[],
): One[] | undefined {
  for (let count = 1; count <= copies.length; count++) {
    const trust = copies.slice(0, count);
    if (lackingVotes(best, [...sure, ...trust]) === 0) return trust;
  }
  return undefined;
}

function newClusterFrom<One extends DataCopy>(from: One, isMember: boolean, replace: readonly One[]): LastResort<One> {
  // This directory has only replaced lost data, so it refuses a forced start.
  if (from.condition === "replaced" && !from.hasWrites) return { kind: "restore-backup" };
  const canForce = from.condition !== "damaged" && from.condition !== "removed" && isMember;
  return canForce ? { kind: "force", from, replace } : { kind: "rebuild", from };
}

/** @param own the ranked holders of one timeline. */
function remedyWithin<One extends DataCopy>(own: readonly One[], all: readonly One[]): Remedy<One> {
  const [best] = own;
  invariant(best !== undefined, "a timeline has no holder");
  const without = (kept: readonly One[]): One[] => all.filter((one) => !kept.includes(one));
  const isMember = (one: One): boolean => lists([...votersOf(best), ...best.learners], one);
  const members = own
    .filter((one) => (one.condition === "intact" || one.condition === "copy") && isMember(one))
    .filter((one, at, startable) => startable.findIndex(({ id }) => id === one.id) === at);
  const voters = members.filter((one) => lists(votersOf(best), one));
  const isBlocked = ({ floor }: One): boolean =>
    floor !== undefined && compareLogs(floor, voters[0]?.last ?? floor) > 0;
  const sure = voters.filter((one) => one.condition === "intact" && !isBlocked(one));
  const asUsual = { kind: "start", start: members, replace: without(members) } as const;

  // A quorum of intact voters has all committed entries, unless a disk has lost some without a trace.
  const holdsCommitted = own.every(({ commit }) => commit <= (voters[0]?.last.index ?? -1));
  if (lackingVotes(best, sure) === 0 && holdsCommitted) return asUsual;
  const holdsNewest = voters.some(({ last }) => compareLogs(last, best.last) === 0);
  const canElect = holdsNewest && lackingVotes(best, voters) === 0;
  if (canElect && !voters.some(isBlocked) && endsWaitOfCopies(best, members, sure)) return asUsual;

  const copies = voters.filter((one) => !sure.includes(one) && !hasOtherVoters(one, best));
  const trust = canElect ? copiesToTrust(best, sure, copies) : undefined;
  const otherwise: LastResort<One> =
    trust === undefined
      ? newClusterFrom(best, isMember(best), without([best]))
      : { ...asUsual, kind: "trust-copy", trust, start: members.filter((one) => !trust.includes(one)) };
  const missing = votersOf(best).filter((id) => !has(all, id));
  // Each directory without an ID, or with that of another timeline, stands on the machine of a missing voter.
  const unknown = all.filter((one) => one.id === undefined || (one.timeline !== best.timeline && !isMember(one)));
  if (missing.length <= unknown.length) return otherwise;
  const needed = Math.max(1, Math.min(missing.length, lackingVotes(best, sure)));
  return { kind: "bring-back", missing, needed, otherwise };
}

/** A timeline without writes never wins against one with writes, however many members it has. */
export const timelinesToKeep = <One extends Pick<DataCopy, "hasWrites">>(timelines: readonly One[][]): One[][] =>
  timelines.filter((own) => own.some(({ hasWrites }) => hasWrites));

/**
 * Returns the mildest remedy that keeps everything that the holders can yield.
 *
 * @param holders all directories that can be reached. A voter without one counts as missing.
 * @returns a remedy that refers to the given objects.
 */
export function remedyFor<One extends DataCopy>(holders: readonly One[]): Remedy<One> {
  const timelines = [...new Set(holders.map(({ timeline }) => timeline))]
    .map((timeline) => ranked(holders.filter((one) => one.timeline === timeline)))
    .filter((own) => own.length > 0)
    .sort((a, b) => b.length - a.length);
  const written = timelinesToKeep(timelines);
  if (written.length > 1) {
    return { kind: "choose", timelines: written.map((own) => ({ holders: own, remedy: remedyWithin(own, holders) })) };
  }
  const own = written[0] ?? timelines[0];
  return own === undefined ? { kind: "restore-backup" } : remedyWithin(own, holders);
}
