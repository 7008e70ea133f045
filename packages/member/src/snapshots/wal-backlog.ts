import { CorruptError, DiskError, diskReserveBytes, errorText, type LogIndex } from "@quorate/base";
import type { Entry } from "@quorate/raft";
import type { MemberContext } from "../context.ts";

const mib = 1024 * 1024;
/** A receiver may stand still for this time, for example while it opens its database. */
const stillMsMax = 120_000;

export interface BacklogFacts {
  readonly backlogBytes: number;
  readonly snapshotBytes: number;
  /** The time since the receiver has last made progress. */
  readonly stillMs: number;
  /** On the disk of the WAL. */
  readonly freeBytes: number;
}

/** Returns why the leader keeps no further WAL segments for the receiver of a snapshot. */
export function whyReleased({ backlogBytes, snapshotBytes, stillMs, freeBytes }: BacklogFacts): string | undefined {
  if (freeBytes < diskReserveBytes) return `the leader's disk had less than ${diskReserveBytes / mib} MiB free`;
  if (stillMs > stillMsMax) return `the member made no progress for ${stillMsMax / 1000} s`;
  // On a link that is faster than the writes, the backlog stays below the size of the snapshot.
  return backlogBytes > 2 * snapshotBytes + 512 * mib ? "the writes had outrun the link" : undefined;
}

/** Reads the entries after a sent snapshot from the WAL, one message at a time. */
export class WalBacklog {
  /** Why the segments are not retained. They are still read as long as they exist. */
  releasedBecause: string | undefined;
  readonly #context: MemberContext;
  #read: readonly Entry[] | "reading" | { readonly failure: string } = [];

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Returns entries from `first` on if they have been read. Otherwise reads them, and then tells Raft. */
  take(first: LogIndex): readonly Entry[] | "reading" | { readonly failure: string } {
    const read = this.#read;
    if (read === "reading" || "failure" in read) return read;
    this.#read = [];
    if (read[0]?.index === first) return read;
    this.#read = "reading";
    this.#readFrom(first).catch((error: unknown) => this.#context.fail(error));
    return "reading";
  }

  async #readFrom(first: LogIndex): Promise<void> {
    const { node, storage } = this.#context;
    try {
      const entries = await storage.wal.read(first, node.firstIndex);
      const because = this.releasedBecause === undefined ? "" : `, because ${this.releasedBecause}`;
      this.#read = entries ?? { failure: `the entries after the snapshot were purged${because}` };
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof CorruptError)) throw error;
      this.#read = { failure: `the leader cannot read its WAL: ${errorText(error)}` };
    }
    node.onEntriesRead();
    this.#context.schedule();
  }
}
