/** Membership changes as pure functions. Peers of etcd apply the same entries, and must get the same result (rule 7). */
import { CorruptError, noMember } from "@quorate/base";
import { decodeConfChange, decodeConfChangeV2 } from "./codec/index.ts";
import { type MemberTable, newMemberTable, type Seat } from "./member-table.ts";
import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type Entry,
  EntryType,
} from "./types.ts";

/** `joint`: only the exit is allowed now. `notJoint`: there is nothing to exit. `impossible`: no voters, or no such edit. */
export type ChangeFault = "joint" | "notJoint" | "impossible";

export function toChangeV2(change: ConfChange | ConfChangeV2): ConfChangeV2 {
  if ("changes" in change) return change;
  return { transition: ConfChangeTransition.auto, changes: [change], context: change.context };
}

/** Returns the change in an entry of either version, or undefined if it is malformed. */
export function changeInEntry({ type, data }: Entry): ConfChangeV2 | undefined {
  try {
    return type === EntryType.confChange ? toChangeV2(decodeConfChange(data)) : decodeConfChangeV2(data);
  } catch (error) {
    if (error instanceof CorruptError) return undefined;
    throw error;
  }
}

/** Returns the table after a change. A direct change is a joint one that ends at once. */
export function tableAfter(table: MemberTable, { transition, changes }: ConfChangeV2): MemberTable | ChangeFault {
  const isAuto = transition === ConfChangeTransition.auto;
  const isExit = isAuto && changes.length === 0;
  if (table.exit !== undefined) return isExit ? completed([...table.seats.values()]) : "joint";
  if (isExit) return "notJoint";

  const edited = new Map(table.seats);
  for (const { type, nodeId: id } of changes) {
    if (id === noMember || type === ConfChangeType.updateNode) continue;
    const votesAfter = type === ConfChangeType.addNode;
    const stays = votesAfter || type === ConfChangeType.addLearnerNode;
    if (!stays && type !== ConfChangeType.removeNode) return "impossible";
    edited.set(id, { id, votesBefore: table.seats.get(id)?.votesBefore === true, votesAfter, stays });
  }
  const seats = [...edited.values()].filter((seat) => seat.stays || seat.votesBefore);
  if (!seats.some((seat) => seat.votesAfter)) return "impossible";
  if (isAuto && changes.length === 1) return completed(seats);
  if (!seats.some((seat) => seat.votesBefore)) return "impossible";
  return newMemberTable(seats, transition === ConfChangeTransition.jointExplicit ? "explicit" : "automatic");
}

function completed(seats: readonly Seat[]): MemberTable {
  const staying = seats
    .filter(({ stays }) => stays)
    .map(({ id, votesAfter }): Seat => ({ id, votesBefore: votesAfter, votesAfter, stays: true }));
  return newMemberTable(staying, undefined);
}
