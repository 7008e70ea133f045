import type { GlobalLog, LoggedEntry } from "./global-log.ts";
import { isChange } from "./global-log.ts";
import type { MemberLog } from "../machine/member-log.ts";
import { check } from "./violation.ts";

/** I10: a log holds at most one uncommitted change of members. */
export class OneChange {
  readonly #globalLog: GlobalLog;

  constructor(globalLog: GlobalLog) {
    this.#globalLog = globalLog;
  }

  /** @param log the log before the entry is added. */
  onEntry(name: string, log: MemberLog, entry: LoggedEntry): void {
    if (!isChange(entry) || entry.index <= this.#globalLog.commit) return;
    for (let index = this.#globalLog.commit + 1; index < entry.index; index++) {
      const other = log.entryAt(index);
      if (other === undefined) continue;
      // The first entries of a new cluster add its first members.
      const isBootstrap = entry.term === 1 && other.term === 1 && this.#globalLog.commit === 0;
      check(
        isBootstrap || !isChange(other),
        "I10",
        () =>
          `${name} has the changes of members ${index} and ${entry.index} in its log, neither known to be committed`,
      );
    }
  }
}
