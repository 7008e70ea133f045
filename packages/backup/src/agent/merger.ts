import type { Events, Recorded } from "../format/events.ts";
import type { BackupTarget } from "../target.ts";
import { dayMs } from "../times.ts";

/** The size of a segment. Only a single revision can be larger. */
export const segmentBytesMax: number = 8 * 1024 * 1024;
export const mergedSegmentsMax = 300;

/** Includes an estimate for the objects. */
export const revisionMemory = ({ changes }: Pick<Recorded, "changes">): number => changes.length + 200;

/**
 * Writes the segments of some minutes again as one segment, from memory. Two weeks would otherwise have a million files.
 * The small segments stay until the next merge, so that a listing that runs meanwhile sees no gap.
 */
export class Merger {
  readonly #target: BackupTarget;
  readonly #timeline: string;
  readonly #onError: (error: unknown) => void;
  #small: (Events & { readonly path: string })[] = [];
  #bytes = 0;
  #replaced: readonly string[] = [];
  #running: Promise<void> | undefined;

  /** @param onError after an error, the small segments only stay until they expire. */
  constructor(target: BackupTarget, timeline: string, onError: (error: unknown) => void) {
    this.#target = target;
    this.#timeline = timeline;
    this.#onError = onError;
  }

  /** Takes the segment that was written next. A merge runs in the background, and is left out while another one runs. */
  add(events: Events, path: string): void {
    const bytes = events.revisions.reduce((sum, one) => sum + revisionMemory(one), 0);
    const atMs = events.revisions[0]?.atMs ?? 0;
    // With rare writes, a merge would bring back revisions that were pruned. These few segments stay as they are.
    if (atMs - (this.#small[0]?.revisions[0]?.atMs ?? atMs) > dayMs) this.#forgetSmall();
    const isSetBack = atMs < (this.#small.at(-1)?.revisions.at(-1)?.atMs ?? 0);
    if (isSetBack || this.#small.length >= mergedSegmentsMax || this.#bytes + bytes > segmentBytesMax) {
      this.#running ??= this.#merge(this.#small)
        .catch(this.#onError)
        .finally(() => {
          this.#running = undefined;
        });
      this.#forgetSmall();
    }
    this.#small.push({ ...events, path });
    this.#bytes += bytes;
  }

  #forgetSmall(): void {
    this.#small = [];
    this.#bytes = 0;
  }

  async #merge(small: readonly (Events & { readonly path: string })[]): Promise<void> {
    if (small[0] === undefined || small.length === 1) return;
    // A known time replaces an unknown one.
    const leases = new Map(small.flatMap((one) => [...one.leases]).sort(([, a], [, b]) => a - b));
    const snapshotMs = Math.max(...small.map((one) => one.snapshotMs));
    const revisions = small.flatMap((one) => one.revisions);
    await this.#target.writeEvents(this.#timeline, { previous: small[0].previous, snapshotMs, leases, revisions });
    const replaced = this.#replaced;
    this.#replaced = small.map(({ path }) => path);
    for (const path of replaced) await this.#target.store.remove(path);
  }

  async whenIdle(): Promise<void> {
    await this.#running;
  }
}
