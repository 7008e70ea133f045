import { textOfBytes } from "@quorate/base";
import type { WatchEvent } from "@quorate/client";

/** One change of one key. For a deletion, `kv` has only `key` and `modRevision`. */
export type KeyVersion = Pick<WatchEvent, "type" | "kv">;

/** Estimates the memory of a version. */
export const versionBytesOf = ({ kv }: KeyVersion): number => kv.key.length + kv.value.length + 400;

/** Takes versions from the newest to the oldest, until one does not fit its limits. The first one always fits. */
export class NewestVersions {
  readonly kept: KeyVersion[] = [];
  readonly #countMax: number;
  #bytesLeft: number;
  #refused = 0;

  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax;
    this.#bytesLeft = bytesMax;
  }

  get isFull(): boolean {
    return this.#refused > 0;
  }

  hasRoomFor(count: number, bytes: number): boolean {
    return !this.isFull && this.kept.length + count <= this.#countMax && bytes <= this.#bytesLeft;
  }

  add(version: KeyVersion): void {
    const bytes = versionBytesOf(version);
    if (this.kept.length > 0 && !this.hasRoomFor(1, bytes)) this.#refused += 1;
    else {
      this.kept.push(version);
      this.#bytesLeft -= bytes;
    }
  }

  /** Counts the older versions. If some were never added, it is a lower bound: each put tells how many came before it. */
  omitted(compactRevision: number): number {
    if (!this.isFull) return 0;
    const older = new Map<string, number>();
    for (const { type, kv } of this.kept)
      older.set(textOfBytes(kv.key), type === "put" && kv.createRevision >= compactRevision ? kv.version - 1 : 0);
    return Math.max(
      this.#refused,
      [...older.values()].reduce((sum, count) => sum + count, 0),
    );
  }
}
