import { errorText, InvariantError, type Logger, LogThrottle } from "@quorate/base";
import type { Client } from "@quorate/client";
import { BackupError } from "../errors.ts";
import type { BackupTarget } from "../target.ts";
import type { LongTask } from "../work.ts";
import type { AgentClock } from "./agent-clock.ts";
import type { AgentMetrics } from "./metrics.ts";

/** What the parts of an agent share. `signal` stops them. */
export interface AgentContext extends LongTask {
  readonly client: Client;
  readonly target: BackupTarget;
  readonly logger: Logger;
  readonly metrics: AgentMetrics;
  readonly clock: AgentClock;
  /** Undefined for the period that the target has stored. */
  readonly keepMs: number | undefined;
  /** A shorter period that need not wait. */
  readonly acceptedKeepMs: number | undefined;
  /** Between two uploads of events. */
  readonly intervalMs: number;
  /** A watch that is behind, and delivers nothing for this time, is replaced by a snapshot. */
  readonly stallMs: number;
  readonly snapshotIntervalMs: number;
  readonly acceptedClusterId: string | undefined;
}

/** Counts the failures of one job that the agent repeats. It logs the first one, one each minute, and the recovery. */
export class Failures {
  readonly #context: Pick<AgentContext, "logger" | "metrics">;
  readonly #job: string;
  /** Undefined while the job works. */
  #logThrottle: LogThrottle | undefined;

  /** @param job completes "cannot …". */
  constructor(context: Pick<AgentContext, "logger" | "metrics">, job: string) {
    this.#context = context;
    this.#job = job;
  }

  /** @throws an `InvariantError`, which must stop the agent. */
  add(error: unknown): void {
    if (error instanceof InvariantError) throw error;
    this.#context.metrics.failures_total += 1;
    this.#logThrottle ??= new LogThrottle(() => performance.now());
    if (!this.#logThrottle.passes("")) return;
    const advice = error instanceof BackupError ? error.advice : undefined;
    this.#context.logger.log("warn", `cannot ${this.#job}`, { error: errorText(error), ...(advice && { advice }) });
  }

  clear(): void {
    if (this.#logThrottle !== undefined) this.#context.logger.log("info", `can ${this.#job} again`);
    this.#logThrottle = undefined;
  }
}
