/** Compacts old revisions regularly, as `--auto-compaction-mode` and `--auto-compaction-retention` ask for. */
import { KvError } from "@quorate/api";
import { type Clock, errorText, type Logger, type TaskGroup } from "@quorate/base";
import type { AutoCompaction } from "@quorate/config";

const hourMs = 3_600_000;
/** The revision mode compacts this often. */
const revisionIntervalMs = 300_000;
/** The periodic mode looks this many times between two compactions, so that a retry or a new leader waits little. */
const pollsPerPause = 10;

export interface CompactionHost {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Only the leader compacts. */
  readonly isLeader: boolean;
  /** The present revision. */
  readonly revision: number;
  compact(revision: number): Promise<void>;
}

/** Compacts to `revision`. Returns false if the next attempt should try again. */
async function compactTo(host: CompactionHost, mode: string, revision: number): Promise<boolean> {
  const { logger } = host;
  const startedMs = host.clock.nowMs();
  logger.log("info", `starting auto ${mode} compaction`, { revision });
  try {
    await host.compact(revision);
  } catch (error) {
    // Somebody else may have compacted further.
    if (!(error instanceof KvError) || error.code !== "compacted") {
      logger.log("warn", `failed auto ${mode} compaction`, { revision, error: errorText(error) });
      return false;
    }
  }
  const took = `${(host.clock.nowMs() - startedMs).toFixed(3)}ms`;
  logger.log("info", `completed auto ${mode} compaction`, { revision, took });
  return true;
}

/** What a mode keeps, and how often it acts. */
interface Retention {
  readonly pollMs: number;
  /** The least time between two successful compactions. */
  readonly pauseMs: number;
  /** Returns the oldest revision that must stay readable. It is called at each look, also on a follower. */
  horizon(): number;
}

function byCount(host: CompactionHost, revisions: number): Retention {
  return { pollMs: revisionIntervalMs, pauseMs: 0, horizon: () => host.revision - revisions };
}

/** Revisions have no times. So each look gives the present revision an expiry, and the horizon is the last expired one. */
function byAge(host: CompactionHost, ageMs: number): Retention {
  const expiries = new Map([[host.revision, host.clock.nowMs() + ageMs]]);
  let expired = 0;
  const horizon = (): number => {
    const nowMs = host.clock.nowMs();
    if (!expiries.has(host.revision)) expiries.set(host.revision, nowMs + ageMs);
    for (const [revision, expiryMs] of expiries) {
      if (expiryMs > nowMs) break;
      expiries.delete(revision);
      expired = revision;
    }
    return expired;
  };
  const pauseMs = Math.min(ageMs, hourMs);
  return { pollMs: pauseMs / pollsPerPause, pauseMs, horizon };
}

/** Starts the automatic compaction in `tasks`, unless it is off. */
export function startAutoCompaction(tasks: TaskGroup, host: CompactionHost, setting: AutoCompaction): void {
  if (setting.mode === "off") return;
  const retention = setting.mode === "revision" ? byCount(host, setting.retention) : byAge(host, setting.retentionMs);
  let done = { revision: 0, cooldownEndMs: 0 };
  tasks.repeat(retention.pollMs, async () => {
    const revision = retention.horizon();
    if (!host.isLeader || revision <= done.revision || host.clock.nowMs() < done.cooldownEndMs) return;
    if (await compactTo(host, setting.mode, revision))
      done = { revision, cooldownEndMs: host.clock.nowMs() + retention.pauseMs };
  });
}
