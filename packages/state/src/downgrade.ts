import { utf8Decode, utf8Encode } from "@quorate/base";
import type { StateTable } from "./ports.ts";

const rowKey = utf8Encode("downgrade");

/**
 * The downgrade that an operator has started. While it runs, members of the target version may join, and the leader does
 * not raise the cluster version.
 */
export class Downgrade {
  readonly #cluster: StateTable;
  #targetVersion = "";

  /** @param cluster the bucket `cluster`. */
  constructor(cluster: StateTable) {
    this.#cluster = cluster;
    const row = cluster.get(rowKey);
    if (row === undefined) return;
    const { enabled, "target-version": target } = JSON.parse(utf8Decode(row)) as Record<string, unknown>;
    if (enabled === true && typeof target === "string") this.#targetVersion = target;
  }

  /** For example `3.5.0`. Empty if there is no downgrade. */
  get targetVersion(): string {
    return this.#targetVersion;
  }

  get isEnabled(): boolean {
    return this.#targetVersion !== "";
  }

  /** Starts a downgrade, or ends it with an empty version. */
  set(targetVersion: string): void {
    this.#targetVersion = targetVersion;
    const row = { "target-version": targetVersion, enabled: this.isEnabled };
    this.#cluster.put(rowKey, utf8Encode(JSON.stringify(row)));
  }
}
