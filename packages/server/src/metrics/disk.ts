import { resolve } from "node:path";
import { type Disk, type FreeSpace, freeSpaceOf } from "@quorate/base";
import { quarantinedIn } from "@quorate/datadir";
import type { ServerConfig } from "@quorate/config";
import type { FileLoss } from "../disk/file-loss.ts";
import type { StallDetector } from "../disk/stall-detector.ts";
import { zeroOrOne, type MetricsWriter, type Sample } from "./exposition.ts";

/** The free space of the member's disks, their quarantined and missing folders, and whether they hang. */
export class DiskMetrics {
  readonly #disk: Disk;
  readonly #detector: StallDetector;
  readonly #paths: readonly [data: string, wal: string];
  readonly #fileLoss: FileLoss;
  #quarantined: readonly string[] = [];
  #free: readonly FreeSpace[] = [];

  constructor(disk: Disk, detector: StallDetector, { dataDir, walDir }: ServerConfig, fileLoss: FileLoss) {
    this.#fileLoss = fileLoss;
    this.#disk = disk;
    this.#detector = detector;
    this.#paths = [resolve(dataDir), resolve(walDir || dataDir)];
  }

  write(w: MetricsWriter): void {
    const { state } = this.#detector;
    // The question blocks the event loop, and a file system that hangs may not answer it.
    if (state.kind === "working") {
      this.#free = freeSpaceOf(this.#disk, this.#paths);
      this.#quarantined = quarantinedIn(this.#disk, this.#paths[0]);
    }
    w.own(
      "quorate_disk_set_aside",
      this.#quarantined.map((path): Sample => [{ path }, 1]),
    );
    w.own(
      "quorate_disk_free_bytes",
      this.#free.map(({ path, bytes }): Sample => [{ path }, bytes]),
    );
    w.own(
      "quorate_disk_files_missing",
      this.#fileLoss.poll().map((path): Sample => [{ path }, 1]),
    );
    w.own("quorate_disk_stalled", zeroOrOne(state.kind === "stalled"));
  }
}
