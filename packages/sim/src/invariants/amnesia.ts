import { hexId, type LogIndex, type MemberId, type Term } from "@quorate/base";
import type { GlobalLog } from "./global-log.ts";
import type { MemberLog } from "../machine/member-log.ts";
import { check } from "./violation.ts";

/**
 * I12: a member that votes still has all committed entries that it ever acknowledged. Entries that were never committed
 * may have been replaced.
 */
export class Amnesia {
  readonly #globalLog: GlobalLog;
  /** The last committed entry that each member acknowledged. */
  readonly #kept: Map<MemberId, LogIndex> = new Map();
  /** Acknowledged entries that were not committed at the last check. */
  readonly #open: Map<MemberId, { readonly index: LogIndex; readonly term: Term }[]> = new Map();

  constructor(globalLog: GlobalLog) {
    this.#globalLog = globalLog;
  }

  /** A member tells a leader that its log is durable up to `index`, where it has an entry of `term`. */
  onAcknowledge(id: MemberId, index: LogIndex, term: Term): void {
    if (index <= (this.#kept.get(id) ?? 0)) return;
    const open = this.#open.get(id) ?? [];
    const last = open.at(-1);
    if (last !== undefined && last.index === index && last.term === term) return;
    open.push({ index, term });
    this.#open.set(id, this.#settle(id, open));
  }

  /** Removes the entries that have been committed or replaced since. */
  #settle(
    id: MemberId,
    open: { readonly index: LogIndex; readonly term: Term }[],
  ): { readonly index: LogIndex; readonly term: Term }[] {
    return open.filter(({ index, term }) => {
      const committed = this.#globalLog.committed(index);
      if (committed === undefined) return true;
      if (committed.term === term && index > (this.#kept.get(id) ?? 0)) this.#kept.set(id, index);
      return false;
    });
  }

  /** A fault has taken acknowledged entries from the member's disk. I3 and I21 check that the cluster keeps them. */
  forget(id: MemberId): void {
    this.#kept.delete(id);
    this.#open.delete(id);
  }

  onVote(name: string, id: MemberId, log: MemberLog): void {
    const open = this.#open.get(id);
    if (open !== undefined) this.#open.set(id, this.#settle(id, open));
    const index = this.#kept.get(id) ?? 0;
    const entry = this.#globalLog.committed(index);
    if (entry === undefined || log.written.base >= index) return;
    check(
      log.termAt(index) === entry.term,
      "I12",
      () => `${name} (${hexId(id)}) votes, and has lost the committed entry ${index} that it acknowledged`,
    );
  }
}
