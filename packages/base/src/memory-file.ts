/**
 * A file of the memory disk. It has its content twice: as processes see it, and as it is on the disk. `unsynced` has the
 * operations that are not on the disk yet.
 */

import { SparseBytes } from "./sparse-bytes.ts";

/** A change of a file. */
export type FileOperation =
  | { readonly kind: "write"; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "resize"; readonly size: number };

/** A file without its names. */
export class MemoryInode {
  readonly kind = "file";
  readonly mode: number;
  modifiedMs: number;
  seen: SparseBytes = new SparseBytes();
  durable: SparseBytes = new SparseBytes();
  unsynced: FileOperation[] = [];
  /** The number of all operations that are on the disk. */
  #syncedCount = 0;
  /** The holder of the advisory lock. */
  holder: object | undefined;

  constructor(mode: number, modifiedMs: number) {
    this.mode = mode;
    this.modifiedMs = modifiedMs;
  }

  perform(operation: FileOperation): void {
    applyTo(this.seen, operation);
    this.unsynced.push(operation);
  }

  /** Returns a mark for `endSync`: an fsync that starts now covers all operations up to it. */
  startSync(): number {
    return this.#syncedCount + this.unsynced.length;
  }

  endSync(mark: number): void {
    const count = mark - this.#syncedCount;
    if (count <= 0) return;
    for (const operation of this.unsynced.splice(0, count)) applyTo(this.durable, operation);
    this.#syncedCount = mark;
  }

  /** Loses all unsynced operations. */
  crash(): void {
    this.#syncedCount += this.unsynced.length;
    this.unsynced = [];
    this.seen = this.durable.fork();
    this.holder = undefined;
  }
}

/** Applies one operation to a file's content. */
export function applyTo(content: SparseBytes, operation: FileOperation): void {
  if (operation.kind === "write") content.write(operation.bytes, operation.position);
  else content.resize(operation.size);
}
