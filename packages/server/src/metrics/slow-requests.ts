import { ElectionMethods, LockMethods } from "@quorate/api";
import { type Clock, type Logger, LogLimit } from "@quorate/base";
import { formatDurationMs } from "../flags/index.ts";
import type { SlowListener } from "./applies.ts";

/** Logs requests that took longer than `slowMs`, with a limit, because clients can cause any number of them. */
export function slowRequestLog(logger: Logger, clock: Clock, slowMs: number): SlowListener {
  const limited = new LogLimit(logger, clock);
  const expected = formatDurationMs(slowMs);
  return (request, ms) => {
    const fields = { took: formatDurationMs(ms), "expected-duration": expected, request };
    limited.log("warn", "apply request took too long", fields);
  };
}

export interface SlowCalls {
  readonly ms: number;
  report(path: string, code: string, tookMs: number): void;
}

/** Logs calls whose clients have waited longer than `ms`. Calls that wait for a lock or an election do not count. */
export function slowCallLog(logger: Logger, clock: Clock, ms: number): SlowCalls {
  const limited = new LogLimit(logger, clock);
  return {
    ms,
    report(path, code, tookMs) {
      if (path === LockMethods.lock || path === ElectionMethods.campaign) return;
      limited.log("warn", "request stats", { "time spent": formatDurationMs(tookMs), "response type": path, code });
    },
  };
}
