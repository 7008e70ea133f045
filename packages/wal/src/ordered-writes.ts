import type { DiskFile } from "@quorate/base";
import type { FrameBuffer } from "./frame.ts";

/** Shorter writes with only one part are synchronous, because passing them to a thread would take longer. */
const threadBytesMinDefault = 256 * 1024;

/** Receives the size and the duration of each write. */
export interface WriteObserver {
  nowMs(): number;
  onWrite(bytes: number, ms: number): void;
}

/** Consecutive frames for one write in a thread. */
interface MergedWrite {
  readonly file: DiskFile;
  readonly position: number;
  readonly parts: Uint8Array[];
  length: number;
}

/**
 * Writes frames in order. Short ones are written synchronously, and long ones in a thread, because a busy disk would
 * block the event loop. During a write in a thread, all later frames wait. So a killed process leaves no gap in the
 * file. Waiting frames share the next write, because each change of threads takes long on a busy host.
 */
export class OrderedWrites {
  readonly #threadBytesMin: number;
  readonly #onFailure: (error: unknown) => void;
  #last: Promise<void> | undefined;
  /** The last write, until it begins. */
  #waiting: MergedWrite | undefined;

  readonly #observer: WriteObserver | undefined;

  /** @param onFailure called when a write in a thread fails. Later frames are then never written. */
  constructor(
    onFailure: (error: unknown) => void,
    threadBytesMin: number = threadBytesMinDefault,
    observer?: WriteObserver,
  ) {
    this.#observer = observer;
    this.#onFailure = onFailure;
    this.#threadBytesMin = threadBytesMin;
  }

  /**
   * Removes all frames from `frames`, and writes them.
   *
   * @throws DiskError if a synchronous write fails.
   */
  write(file: DiskFile, frames: FrameBuffer, position: number): void {
    const observer = this.#observer;
    const { length } = frames;
    if (this.#last === undefined && length < this.#threadBytesMin && frames.parts().length === 1) {
      const startedMs = observer?.nowMs() ?? 0;
      file.writeAt(frames.bytes(), position);
      observer?.onWrite(length, observer.nowMs() - startedMs);
      frames.clear();
      return;
    }
    const parts = frames.take();
    const waiting = this.#waiting;
    if (waiting?.file === file && waiting.position + waiting.length === position) {
      for (const part of parts) waiting.parts.push(part);
      waiting.length += length;
    } else this.#queue({ file, position, parts, length });
  }

  #queue(merged: MergedWrite): void {
    const observer = this.#observer;
    this.#waiting = merged;
    const write = async (): Promise<void> => {
      if (this.#waiting === merged) this.#waiting = undefined;
      const startedMs = observer?.nowMs() ?? 0;
      await merged.file.writeAllAt(merged.parts, merged.position);
      observer?.onWrite(merged.length, observer.nowMs() - startedMs);
    };
    const done = this.#last === undefined ? write() : this.#last.then(write);
    this.#last = done;
    done.then(
      () => {
        if (this.#last === done) this.#last = undefined;
      },
      (error: unknown) => this.#onFailure(error),
    );
  }

  /** Resolves when all frames are written, and rejects if a write fails. Undefined if no write is running. */
  get running(): Promise<void> | undefined {
    return this.#last;
  }
}
