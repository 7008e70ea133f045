import type { Term } from "@quorate/base";
import { type Entry, EntryType, type Message } from "@quorate/raft";
import { parseRaftRequest } from "@quorate/state";
import { operationNumberOf } from "../clients/operation-number.ts";
import type { GlobalLog, LoggedEntry } from "./global-log.ts";
import { check } from "./violation.ts";

interface TrackedWrite {
  readonly id: number;
  /** The member that has received it from its client. */
  readonly origin: string;
  /** The terms in which that member has proposed it. */
  readonly terms: Term[];
  /** That member's term when the client gave up or got an error. */
  endedTerm: Term;
  isCommitted: boolean;
}

/** I25 and I26: when a client's write may enter a log. It judges only messages and disks. */
export class ProposalTerms {
  readonly #globalLog: GlobalLog;
  readonly #writes: Map<number, TrackedWrite> = new Map();
  readonly #leaders: Map<Term, string> = new Map();

  constructor(globalLog: GlobalLog) {
    this.#globalLog = globalLog;
  }

  onCall(id: number, origin: string): void {
    this.#writes.set(id, { id, origin, terms: [], endedTerm: Number.POSITIVE_INFINITY, isCommitted: false });
  }

  onCallEnded(id: number, term: Term): void {
    const write = this.#writes.get(id);
    if (write !== undefined) write.endedTerm = Math.min(write.endedTerm, term);
  }

  onLeader(name: string, term: Term): void {
    this.#leaders.set(term, name);
  }

  /** @param senderTerm counts if the message has no term. */
  onForwarded(name: string, senderTerm: Term, { term, entries }: Message): void {
    for (const entry of entries) {
      const write = this.#writeIn(entry);
      if (write?.origin === name) this.#onProposed(write, term || senderTerm);
    }
  }

  onEntry(name: string, entry: LoggedEntry): void {
    const { term } = entry;
    const write = this.#writeIn(entry);
    if (write === undefined || write.terms.includes(term)) return;
    // A sole voter writes entries before it is seen to lead.
    check(
      (this.#leaders.get(term) ?? name) === write.origin,
      "I25",
      () => `operation ${write.id} enters a log in term ${term}, but was proposed in ${write.terms.join(" and ")}`,
    );
    this.#onProposed(write, term);
  }

  onCommitted(entry: LoggedEntry): void {
    const write = this.#writeIn(entry);
    if (write !== undefined) write.isCommitted = true;
  }

  #onProposed({ id, origin, terms, endedTerm, isCommitted }: TrackedWrite, term: Term): void {
    const fault = (why: string) => (): string => `${origin} proposes operation ${id} in term ${term}, although ${why}`;
    const committedTerm = this.#globalLog.committed(this.#globalLog.commit)?.term ?? 0;
    check(term <= endedTerm, "I26", fault(`its call has ended in term ${endedTerm}`));
    check(!isCommitted, "I26", fault("it is committed"));
    check(
      terms.every((earlier) => earlier < committedTerm),
      "I26",
      fault("an earlier copy can still be committed"),
    );
    terms.push(term);
  }

  #writeIn({ type, data }: Pick<Entry, "type" | "data">): TrackedWrite | undefined {
    if (type !== EntryType.normal || data.length === 0) return undefined;
    return this.#writes.get(operationNumberOf(parseRaftRequest(data).body) ?? -1);
  }
}
