import { type Clock, durationText, type LogFields, type Logger, LogLimit, type UnaryCall } from "@quorate/base";
import { clientFields, methods } from "@quorate/calls";
import { requestContentOf } from "../traffic/request-content.ts";
import type { SlowListener, SlowSource } from "./applies.ts";

/** Logs requests that took longer than `slowMs`, with a limit, because clients can cause any number of them. */
export function slowRequestLog(logger: Logger, clock: Clock, slowMs: number): SlowListener {
  const limited = new LogLimit(logger, clock);
  const expected = durationText(slowMs);
  return (request, ms, source) =>
    limited.log("warn", "apply request took too long", () => ({
      took: durationText(ms),
      "expected-duration": expected,
      request,
      ...(source !== undefined && sourceFields(source)),
    }));
}

function sourceFields({ path, message, peer, user }: SlowSource): LogFields {
  const { count, bytes, text } = requestContentOf(path, message);
  return { ...clientFields(peer, user), "request count": count, "request size": bytes, "request content": text };
}

export interface SlowCalls {
  readonly ms: number;
  report(call: UnaryCall, code: string, tookMs: number, responseBytes: number): void;
}

/** Logs calls whose clients have waited longer than `ms`, unless they have asked to wait. */
export function slowCallLog(logger: Logger, clock: Clock, ms: number): SlowCalls {
  const limited = new LogLimit(logger, clock);
  return {
    ms,
    report(call, code, tookMs, responseBytes) {
      if (methods.get(call.path)?.waits === true) return;
      limited.log("warn", "request stats", () => ({
        "start time": new Date(clock.wallMs() - tookMs).toISOString(),
        "time spent": durationText(tookMs),
        "response type": call.path,
        code,
        "response count": call.keyCount ?? 0,
        "response size": responseBytes,
        ...sourceFields(call),
      }));
    },
  };
}
