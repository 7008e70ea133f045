import { emptyBytes, type LogIndex } from "@quorate/base";
import { type ChangeFault, changeInEntry, tableAfter } from "./member-change.ts";
import type { NodeState } from "./node-state.ts";
import { type Entry, EntryType, isConfChange, newEntry } from "./types.ts";

type ReplaceReason = ChangeFault | "changePending" | "malformed";

/** An accepted proposal can still be lost. `replaced` says why the leader appended an empty entry for a change. */
export type ProposeResult =
  | { readonly kind: "accepted"; readonly forwarded: boolean; readonly replaced: ReplaceReason | undefined }
  | {
      readonly kind: "dropped";
      readonly reason: "noLeader" | "transferring" | "notInConfiguration" | "tooManyUncommittedBytes";
    };

/** The part of the log that a leader writes in its own term. It decides what may enter, and what may be committed. */
export class OwnEntries {
  readonly #node: NodeState;
  /** The last index of the earlier terms. */
  readonly #inherited: LogIndex;
  /** The next membership change waits until this index is applied (rule 3). */
  #barrier: LogIndex;
  #uncommittedBytes = 0;

  /** Opens the term with an empty entry, whose commit also commits the inherited ones (§6.4). */
  constructor(node: NodeState) {
    this.#node = node;
    this.#inherited = this.#barrier = node.log.lastIndex;
    this.#append(EntryType.normal, emptyBytes);
  }

  get hasCommitted(): boolean {
    return this.#node.log.commit > this.#inherited;
  }

  /** Tells whether a joint configuration waits for its automatic exit, also one of an earlier leader (rule 6). */
  get owesExit(): boolean {
    return this.#node.members.exit === "automatic" && this.#node.feed.applied >= this.#barrier;
  }

  appendExit(): void {
    this.#append(EntryType.confChangeV2, emptyBytes);
  }

  /** Appends all proposals or none. Only their types and data count. */
  propose(proposals: readonly Entry[]): ProposeResult {
    let bytes = 0;
    for (const { data } of proposals) bytes += data.length;
    const held = this.#uncommittedBytes;
    if (held > 0 && bytes > 0 && held + bytes > this.#node.config.uncommittedBytesMax) {
      return { kind: "dropped", reason: "tooManyUncommittedBytes" };
    }
    let replaced: ReplaceReason | undefined;
    for (const proposal of proposals) {
      const objection = isConfChange(proposal) ? this.#objectionTo(proposal) : undefined;
      if (objection === undefined) this.#append(proposal.type, proposal.data);
      else this.#append(EntryType.normal, emptyBytes);
      replaced ??= objection;
    }
    return { kind: "accepted", forwarded: false, replaced };
  }

  /** Commits up to an index that a quorum has stored, unless that entry is inherited (rule 2, §3.6.2). */
  onStoredByQuorum(index: LogIndex): void {
    const { log } = this.#node;
    if (index <= this.#inherited) return;
    for (let i = Math.max(log.commit, this.#inherited) + 1; i <= index; i++) {
      this.#uncommittedBytes -= log.at(i).data.length;
    }
    log.raiseCommit(index);
  }

  #objectionTo(proposal: Entry): ReplaceReason | undefined {
    const { feed, members } = this.#node;
    const change = changeInEntry(proposal);
    if (change === undefined) return "malformed";
    if (feed.applied < this.#barrier) return "changePending";
    if (change.changes.length === 0 && members.exit === undefined) return "notJoint";
    const outcome = tableAfter(members, change);
    return typeof outcome === "string" ? outcome : undefined;
  }

  #append(type: EntryType, data: Uint8Array): void {
    const { log, term } = this.#node;
    log.push(newEntry(type, term, log.lastIndex + 1, data));
    this.#uncommittedBytes += data.length;
    if (type !== EntryType.normal) this.#barrier = log.lastIndex;
  }
}
