import { KvError } from "@quorate/api";
import type { Backend } from "@quorate/backend";
import { AbortError, Coalescer, type Timer } from "@quorate/base";
import type { StoragePorts } from "../options.ts";

/** The storage whose database is defragmented. */
export interface DefragmentedStorage {
  /** The current database. A received snapshot can replace it. */
  readonly backend: Backend;
  readonly options: { readonly quotaBytes: number };
  readonly isClosed: boolean;
  /** Resolves when no compaction runs and no received snapshot is replacing the database. */
  whenCompacted(): Promise<void>;
}

/** A run waits at most this time for a compaction. The wait is short because clients time out after 5 s. */
const compactionWaitMs = 1000;

/**
 * Defragments the database on request, one run at a time. Requests during a run share the next run. So a client that
 * retries its request after a deadline does not queue more work.
 */
export class Defragmentation {
  readonly #storage: DefragmentedStorage;
  readonly #ports: StoragePorts;
  readonly #runs: Coalescer<void>;

  constructor(storage: DefragmentedStorage, ports: StoragePorts) {
    this.#storage = storage;
    this.#ports = ports;
    this.#runs = new Coalescer(ports.scheduler);
  }

  get isRunning(): boolean {
    return this.#runs.isRunning;
  }

  /**
   * Resolves at the end of a run that started after this call.
   *
   * @throws KvError "stopped" if the member stops, `NoSpaceError` or `DiskError` if the disk fails. The database is
   *   then unchanged.
   */
  run(): Promise<void> {
    return this.#runs.ask("", () => this.#run());
  }

  async #run(): Promise<void> {
    for (;;) {
      await this.#waitForCompaction();
      if (this.#storage.isClosed) throw new KvError("stopped");
      try {
        const tookMs = await defragmentAndLog(this.#storage.backend, this.#ports, this.#storage.options.quotaBytes);
        this.#ports.observer?.onDefragmented?.(tookMs);
        return;
      } catch (error) {
        // The member stops, or a snapshot has replaced the database. The new database may need defragmentation too.
        if (!(error instanceof AbortError)) throw error;
      }
    }
  }

  /** Waits because a run would copy the rows that the compaction is about to delete. */
  async #waitForCompaction(): Promise<void> {
    let timer: Timer | undefined;
    const late = new Promise<void>((resolve) => {
      timer = this.#ports.clock.startTimer(compactionWaitMs, resolve);
    });
    try {
      await Promise.race([this.#storage.whenCompacted(), late]);
    } finally {
      timer?.cancel();
    }
  }
}

/**
 * Defragments a database and logs its sizes before and after.
 *
 * @param quotaBytes 0 or less means no quota.
 * @returns the time that it took.
 */
export async function defragmentAndLog(
  backend: Backend,
  { clock, logger }: Pick<StoragePorts, "clock" | "logger">,
  quotaBytes = 0,
): Promise<number> {
  const { path } = backend;
  const startedMs = clock.nowMs();
  const sizes = { size: backend.size(), inUse: backend.sizeInUse() };
  logger.log("info", "defragmenting", {
    path,
    "current-db-size-bytes": sizes.size,
    "current-db-size-in-use-bytes": sizes.inUse,
  });
  try {
    await backend.defragment({ quotaBytes });
  } catch (error) {
    logger.log("warn", "failed to defragment the database", { path, error: String(error) });
    throw error;
  }
  const tookMs = clock.nowMs() - startedMs;
  logger.log("info", "finished defragmenting directory", {
    path,
    "current-db-size-bytes-diff": backend.size() - sizes.size,
    "current-db-size-bytes": backend.size(),
    "current-db-size-in-use-bytes-diff": backend.sizeInUse() - sizes.inUse,
    "current-db-size-in-use-bytes": backend.sizeInUse(),
    took: `${tookMs.toFixed(3)}ms`,
  });
  return tookMs;
}
