import { invariant, type LogIndex, type MemberId } from "@quorate/base";
import { entrySize, messageEntriesMax } from "./codec/index.ts";
import type { NodeState } from "./node-state.ts";
import type { Entry } from "./types.ts";

/** The entries of one append, and their encoded size. */
export interface AppendPayload {
  readonly first: LogIndex;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

/** Cuts the log into appends during one turn. Replicas at the same position get the same array. */
export class AppendPayloads {
  readonly #node: NodeState;
  readonly #shared: AppendPayload[] = [];

  constructor(node: NodeState) {
    this.#node = node;
  }

  /** Returns at least the entry at `first`. The other results are those of `RaftConfig.storedEntries`. */
  startingAt(first: LogIndex, to: MemberId): AppendPayload | "reading" | undefined {
    if (first < this.#node.log.firstIndex) return this.#fromDisk(first, to);
    for (const payload of this.#shared) if (payload.first === first) return payload;
    const payload = this.#fromMemory(first);
    this.#shared.push(payload);
    return payload;
  }

  #fromMemory(first: LogIndex): AppendPayload {
    const { log, config } = this.#node;
    const lastMax = Math.min(log.lastIndex, first + messageEntriesMax - 1);
    let bytes = entrySize(log.at(first));
    let last = first;
    for (; last < lastMax; last++) {
      const withNext = bytes + entrySize(log.at(last + 1));
      if (withNext > config.sizePerMessageMax) break;
      bytes = withNext;
    }
    return { first, entries: log.between(first - 1, last), bytes };
  }

  #fromDisk(first: LogIndex, to: MemberId): AppendPayload | "reading" | undefined {
    const { log, config } = this.#node;
    const entries = config.storedEntries?.(to, first);
    if (entries === undefined || entries === "reading") return entries;
    invariant(entries.length > 0, "the list of stored entries is empty");
    let bytes = 0;
    let index = first;
    for (const entry of entries) {
      invariant(entry.index === index++, "a stored entry has another index than requested");
      // A WAL also holds entries that were replaced.
      invariant(entry.term === log.termAt(entry.index), "a stored entry has another term than the log");
      bytes += entrySize(entry);
    }
    return { first, entries, bytes };
  }
}
