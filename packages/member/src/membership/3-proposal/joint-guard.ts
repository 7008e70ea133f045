import type { LogIndex, MemberId } from "@quorate/base";
import { decodeConfChangeV2, EntryType, type Entry, type Message } from "@quorate/raft";
import { marksIn } from "@quorate/state";
import type { Feature } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import { supports } from "../facts/support.ts";

const isJointEntry = ({ type }: Entry): boolean => type === EntryType.confChangeV2;

const featureOf = ({ data }: Entry): Feature =>
  marksIn(decodeConfChangeV2(data).context).isPending === true ? "extra-voters" : "operations";

/**
 * Keeps joint entries and joint snapshots from members that have not proved that they can apply them (ADR 13). etcd
 * would crash at once, and again at each start.
 */
export class JointGuard {
  readonly #context: MemberContext;
  /** The last joint entry that was appended here. */
  #appended: LogIndex;
  #applied: LogIndex;

  constructor(context: MemberContext) {
    this.#context = context;
    const { entries, applied } = context.storage.initial;
    const joint = [...(context.storage.skipped?.landmarks ?? []), ...entries]
      .filter(isJointEntry)
      .map(({ index }) => index);
    this.#appended = joint.at(-1) ?? 0;
    this.#applied = joint.filter((index) => index <= applied).at(-1) ?? 0;
  }

  /** Call this before the entries are sent. */
  onAppended(entries: readonly Entry[]): void {
    for (const entry of entries) if (isJointEntry(entry)) this.#appended = entry.index;
  }

  onApplied(index: LogIndex): void {
    this.#applied = index;
  }

  /** A snapshot at this index or later lets etcd open the data directory again. 0 while no snapshot can do so. */
  get wantedSnapshot(): LogIndex {
    return this.#context.membership.joint === undefined ? this.#applied : 0;
  }

  /** Tells whether the log in memory has a joint entry. Otherwise no message needs a check. */
  get isActive(): boolean {
    return this.#appended >= this.#context.node.firstIndex;
  }

  allows({ to, entries }: Pick<Message, "to" | "entries">): boolean {
    return entries.every((entry) => !isJointEntry(entry) || supports(this.#context, to, featureOf(entry)));
  }

  allowsSnapshot(to: MemberId): boolean {
    return this.#context.membership.joint === undefined || supports(this.#context, to, "operations");
  }
}
