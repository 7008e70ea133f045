import type { Clock, Logger } from "@quorate/base";
import type { MissingFiles } from "./missing-files.ts";
import type { StallDetector } from "./stall-detector.ts";

/** A look needs several system calls, so writes share one for this time. */
const pollIntervalMs = 100;

const reason =
  "The files of this member were deleted or moved, so it takes no writes. Do not restart it. " +
  "Save its data with `quoratectl snapshot save --consistency s rescue.db`, and run `quoratectl doctor`.";

/**
 * Knows whether the running member has lost its files. Its open files still work, so it would acknowledge writes that
 * its next restart loses. The loss ends if the files are moved back.
 */
export class FileLoss {
  readonly #files: Pick<MissingFiles, "folders">;
  readonly #detector: Pick<StallDetector, "state">;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #folders: readonly string[] = [];
  #polledMs = Number.NEGATIVE_INFINITY;
  /** The time of the last look that has found all files. */
  intactMs: number = Number.NEGATIVE_INFINITY;

  constructor(
    files: Pick<MissingFiles, "folders">,
    detector: Pick<StallDetector, "state">,
    clock: Clock,
    logger: Logger,
  ) {
    this.#files = files;
    this.#detector = detector;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Returns why the member takes no writes, or undefined if it has its files. */
  whyNoWrites(): string | undefined {
    if (this.#clock.nowMs() - this.#polledMs >= pollIntervalMs) this.poll();
    return this.#folders.length > 0 ? reason : undefined;
  }

  /** Returns the folders that have lost files. */
  poll(): readonly string[] {
    // A look blocks the event loop, and a file system that hangs may not answer it.
    if (this.#detector.state.kind !== "working") return this.#folders;
    const wasIntact = this.#folders.length === 0;
    this.#folders = this.#files.folders();
    this.#polledMs = this.#clock.nowMs();
    if (this.#folders.length === 0) {
      this.intactMs = this.#polledMs;
      if (!wasIntact) this.#logger.log("info", "the files are back, and this member takes writes again");
    } else if (wasIntact) {
      this.#logger.log("error", "refusing writes", { folders: this.#folders.join(", "), advice: reason });
    }
    return this.#folders;
  }
}
