/** Backups and compaction. */
import { open, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { newPartPath } from "@quorate/platform/part-files";
import { syncName } from "@quorate/platform/small-files";
import { checkedSnapshot } from "../checked-snapshot.ts";
import { within } from "../limits.ts";
import type { Calls } from "./calls.ts";
import { InputError } from "./errors.ts";
import { type CallLimits, checkName, checkOptions, demand } from "./input.ts";

export interface SavedSnapshot {
  readonly path: string;
  readonly bytes: number;
}

export class Maintenance {
  readonly #calls: Calls;

  /** @internal */
  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Saves a backup for `quorateutl snapshot restore` and `etcdutl`. It has all writes that were acknowledged before, so
   * it needs a quorum. The file appears only when it is complete, checked and synced. By default, there is no timeout.
   */
  async saveSnapshot(path: string, options: CallLimits = {}): Promise<SavedSnapshot> {
    checkName("the path of the snapshot", path);
    checkOptions("saveSnapshot", options);
    // The complete file replaces an existing one. For root, this could be /dev/null.
    if ((await stat(path).catch(() => undefined))?.isFile() === false)
      throw new InputError(`${path} is not a regular file`);
    if ((await stat(dirname(path)).catch(() => undefined))?.isDirectory() !== true) {
      throw new InputError(`cannot save ${path}, because the directory ${dirname(path)} does not exist`);
    }
    const part = await newPartPath(path);
    const calls = this.#calls;
    try {
      const bytes = await calls.traced("saveSnapshot", path, () =>
        within(calls, options, (end) => this.#receive(part, end)),
      );
      await rename(part, path);
      await syncName(path);
      return { path, bytes };
    } finally {
      await rm(part, { force: true });
    }
  }

  async #receive(path: string, signal: AbortSignal): Promise<number> {
    const { client } = this.#calls;
    // A linearizable read selects a member that works, and lets it catch up. The copy comes from the same one.
    await client.range({ key: Uint8Array.of(0), countOnly: true }, this.#calls.request({ signal }));
    const file = await open(path, "wx", 0o600);
    try {
      let bytes = 0;
      for await (const { blob } of checkedSnapshot(client.snapshot({ signal }))) {
        await file.writeFile(blob);
        bytes += blob.length;
      }
      await file.sync();
      return bytes;
    } finally {
      await file.close();
    }
  }

  /** Drops the history before a revision. */
  async compact(revision: number, options?: CallLimits): Promise<void> {
    demand(Number.isSafeInteger(revision) && revision > 0, "the revision", "an integer above 0", revision);
    checkOptions("compact", options);
    await this.#calls.write("compact", "", options, (request) => this.#calls.client.compact({ revision }, request));
  }
}
