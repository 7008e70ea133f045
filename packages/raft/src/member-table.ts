import { compareIds, hexId, type MemberId, noMember } from "@quorate/base";
import type { ConfState } from "./types.ts";

/**
 * One member's row. The last three kinds exist only in a joint configuration (§4.3).
 *
 * ```
 *                      votesBefore  votesAfter  stays
 *   voter                   x           x         x
 *   learner                                       x
 *   becomes a voter                     x         x
 *   becomes a learner       x                     x
 *   leaves                  x
 * ```
 */
export interface Seat {
  readonly id: MemberId;
  readonly votesBefore: boolean;
  readonly votesAfter: boolean;
  readonly stays: boolean;
}

export interface MemberTable {
  /** In the order of the IDs. */
  readonly seats: ReadonlyMap<MemberId, Seat>;
  /** How the joint configuration ends. Undefined if the configuration is not joint. */
  readonly exit: "automatic" | "explicit" | undefined;
}

export function newMemberTable(seats: readonly Seat[], exit: MemberTable["exit"]): MemberTable {
  const sorted = [...seats].sort((a, b) => compareIds(a.id, b.id));
  return { seats: new Map(sorted.map((seat) => [seat.id, seat])), exit };
}

export const hasVote = (seat: Seat | undefined): boolean => seat !== undefined && (seat.votesBefore || seat.votesAfter);

/**
 * Returns the highest value that a majority has reached, both before and after the change (rule 6). Returns 0 without
 * voters. For the few voters of a cluster, counting needs no memory and no sort.
 *
 * @param rows one for each voter. Rows of learners do not count.
 */
export function reachedByQuorum<Row extends { readonly seat: Seat }>(
  rows: readonly Row[],
  measure: (row: Row) => number,
): number {
  let reached = 0;
  for (const row of rows) {
    const value = measure(row);
    if (value <= reached) continue;
    let marginBefore = 0;
    let marginAfter = 0;
    for (const other of rows) {
      const weight = measure(other) >= value ? 1 : -1;
      if (other.seat.votesBefore) marginBefore += weight;
      if (other.seat.votesAfter) marginAfter += weight;
    }
    if (marginBefore > 0 && marginAfter > 0) reached = value;
  }
  return reached;
}

export function toMemberTable(state: ConfState): MemberTable {
  const isJoint = state.votersOutgoing.length > 0;
  const after = new Set(state.voters);
  const before = isJoint ? new Set(state.votersOutgoing) : after;
  const staying = new Set([...after, ...state.learners, ...state.learnersNext]);
  const seats = [...new Set([...before, ...staying])].map(
    (id): Seat => ({ id, votesBefore: before.has(id), votesAfter: after.has(id), stays: staying.has(id) }),
  );
  const exit = state.autoLeave ? "automatic" : "explicit";
  return newMemberTable(seats, isJoint ? exit : undefined);
}

export function toConfState({ seats, exit }: MemberTable): ConfState {
  const ids = (fits: (seat: Seat) => boolean): MemberId[] => [...seats.values()].filter(fits).map(({ id }) => id);
  return {
    voters: ids((seat) => seat.votesAfter),
    learners: ids((seat) => !hasVote(seat)),
    votersOutgoing: ids((seat) => exit !== undefined && seat.votesBefore),
    learnersNext: ids((seat) => seat.votesBefore && !seat.votesAfter && seat.stays),
    autoLeave: exit === "automatic",
  };
}

/** Tells whether changes can lead to `state`. A table cannot hold a contradiction, so a round trip reveals one. */
export function isPossibleConfState(state: ConfState): boolean {
  const table = toMemberTable(state);
  if (state.voters.length === 0 || table.seats.has(noMember)) return false;
  return confStateText(toConfState(table)) === confStateText(state);
}

/** Returns a text such as `voters=(1 2) learners=(a3)`. The order of the IDs in `state` has no effect on it. */
export function confStateText(state: ConfState): string {
  const list = (ids: readonly MemberId[]): string => `(${[...ids].sort(compareIds).map(hexId).join(" ")})`;
  const part = (label: string, ids: readonly MemberId[]): string => (ids.length === 0 ? "" : label + list(ids));
  return [
    `voters=${list(state.voters)}`,
    part("&&", state.votersOutgoing),
    part(" learners=", state.learners),
    part(" learners_next=", state.learnersNext),
    state.autoLeave ? " autoleave" : "",
  ].join("");
}
