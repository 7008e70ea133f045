import { invariant, type LogIndex, type Term } from "@quorate/base";
import { type Entry, newEntry } from "@quorate/raft";
import { type LogCommand, entryOf } from "./log-commands.ts";

/** The log of one leader. */
interface LeaderLog {
  readonly term: Term;
  readonly entries: Entry[];
}

/** The logs of all leaders of a run. Each member's log is a prefix of one of them. */
export class LeaderLogs {
  readonly #logs: LeaderLog[];
  readonly #commands: Map<Entry, LogCommand> = new Map();
  #serial = 1000;

  /** @param initialEntries first entries of every member in the new cluster. */
  constructor(initialEntries: readonly Entry[]) {
    this.#logs = [{ term: 1, entries: [...initialEntries] }];
  }

  get #last(): LeaderLog {
    return this.#logs[this.#logs.length - 1] as LeaderLog;
  }

  get term(): Term {
    return this.#last.term;
  }

  get lastIndex(): LogIndex {
    return this.#last.entries.length;
  }

  /** Starts the next term, with a leader whose log has the entries up to `keep`; by default all. */
  startTerm(term: Term, keep: LogIndex = this.lastIndex): void {
    invariant(term > this.term, "terms grow");
    this.#logs.push({ term, entries: this.#last.entries.slice(0, keep) });
    this.add({ kind: "empty" });
  }

  add(command: LogCommand): Entry {
    this.#serial += 1;
    const { type, data } = entryOf(command, this.#serial);
    const entry = newEntry(type, this.term, this.lastIndex + 1, data);
    this.#commands.set(entry, command);
    this.#last.entries.push(entry);
    return entry;
  }

  /** Returns an entry of the newest leader. */
  entry(index: LogIndex): Entry {
    const entry = this.#last.entries[index - 1];
    invariant(entry !== undefined, "no such entry", () => ({ index }));
    return entry;
  }

  /** Returns entries `[lo, hi)` of the newest leader. */
  entries(lo: LogIndex, hi: LogIndex): Entry[] {
    return this.#last.entries.slice(lo - 1, hi - 1);
  }

  /** Returns the command of an entry, or undefined for the initial entries. */
  command(entry: Entry): LogCommand | undefined {
    return this.#commands.get(entry);
  }

  /** Looks up `index` in the log that the leader of `term` had. Returns that entry's term, or 0 without one. */
  termAt(term: Term, index: LogIndex): Term {
    const log = this.#logs.findLast((one) => one.term <= term);
    return log?.entries[index - 1]?.term ?? 0;
  }

  /** Returns the log that ends with an entry of `term` at `index`, or undefined when no leader had one. */
  logEndingIn(term: Term, index: LogIndex): readonly Entry[] | undefined {
    for (const { entries } of this.#logs) if (entries[index - 1]?.term === term) return entries.slice(0, index);
    return undefined;
  }
}
