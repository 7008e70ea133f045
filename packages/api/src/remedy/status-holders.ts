/** Turns the status of a running cluster into the facts for `remedyFor`. */
import { halvesOf } from "../cluster-status.ts";
import { fenceOfRow } from "../fence.ts";
import type { MemberHealth } from "../gen/quorate.gen.ts";
import type { DataCopy } from "./data-copy.ts";
import { remedyFor } from "./remedy.ts";

export interface StatusHolder<Row> extends DataCopy {
  readonly row: Row;
}

/** Tells whether a member has another disk or timeline. */
function isDiverged(row: MemberHealth): boolean {
  const kind = fenceOfRow(row)?.kind;
  return kind === "lost" || kind === "stopped";
}

/** Tells whether a member is refused because its release is too old. Its data is intact, so an upgrade brings it back. */
export const runsOldRelease = (row: MemberHealth): boolean => fenceOfRow(row)?.kind === "outdated";

/**
 * Returns a holder for each member that runs and is not too old.
 *
 * @param positionOf compares the logs if a member does not tell its last entry, as etcd does not.
 */
export function statusHolders<Row extends MemberHealth>(
  rows: readonly Row[],
  positionOf: (row: Row) => number = ({ lagEntries }) => Number.MAX_SAFE_INTEGER - lagEntries,
): StatusHolder<Row>[] {
  const running = rows.filter(
    (row) => row.state !== "unreachable" && row.state !== "unstarted" && !runsOldRelease(row),
  );
  const isExact = running.every((row) => isDiverged(row) || row.lastTerm > 0);
  const voters = halvesOf(rows).map((half) => half.map(({ id }) => id));
  const learners = rows.flatMap(({ id, role }) => (role === "voter" ? [] : id));
  return running.map((row) => {
    const ofDiverged = row.revision > 1 ? "replaced" : "empty";
    return {
      row,
      id: row.id,
      timeline: Number(isDiverged(row)),
      condition: isDiverged(row) ? ofDiverged : row.state === "fenced" ? "copy" : "intact",
      last: isExact ? { term: row.lastTerm, index: row.lastIndex } : { term: 0, index: positionOf(row) },
      commit: 0,
      hasWrites: row.revision !== 1,
      voters,
      learners,
    };
  });
}

/**
 * Tells what the replacement of a fenced member would quarantine.
 *
 * @returns `all` if only its timeline has keys, and `some` if the others have keys too.
 */
export function writesAtRisk(rows: readonly MemberHealth[], member: MemberHealth): "none" | "some" | "all" {
  if (!isDiverged(member) || member.revision <= 1) return "none";
  return remedyFor(statusHolders(rows)).kind === "choose" ? "some" : "all";
}
