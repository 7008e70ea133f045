import { type ClusterOptions, type Scope, ServerCluster } from "../../support/index.ts";
import { newDataDir, quotaFlag } from "../bench-data.ts";

/** What one part of `--bounds` gets. */
export interface Trial {
  /** It is closed after the part. */
  readonly scope: Scope;
  /** The number of keys of the part `large`. */
  readonly keys: number;
  /** Records a measurement. The command fails unless `value` is below `bound`. `what` ends with the unit. */
  readonly expectBelow: (what: string, value: number, bound: number) => void;
}

/** Starts members of Quorate with the default timeouts, by default three. */
export function startCluster(scope: Scope, options: Partial<ClusterOptions> = {}): Promise<ServerCluster> {
  return ServerCluster.start(scope, { program: "quorate", dir: newDataDir(scope), flags: [quotaFlag], ...options });
}

/** Returns how long `work` takes, in milliseconds. */
export async function durationMs(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}
