import { hexId, LogThrottle, TaskGroup, errorText } from "@quorate/base";
import { throwUncaught } from "../bugs.ts";
import type { PeerContext } from "../context.ts";

/** A larger difference between the clocks is logged. */
const clockDriftMs = 1_000;

/** The result of the last probe of a peer. */
export interface ProbeResult {
  /** Undefined until a probe has succeeded. */
  readonly roundTripMs: number | undefined;
  /** How far the clock of the peer is ahead. The error is at most half the round trip time. */
  readonly clockAheadMs: number | undefined;
}

/** Regularly measures the round trip time and the clock of one peer. The results are only shown and logged. */
export class Prober {
  readonly #peer: PeerContext;
  readonly #tasks: TaskGroup;
  #result: ProbeResult = { roundTripMs: undefined, clockAheadMs: undefined };
  #failing = false;
  /** Limits log lines, because a wrong clock is noticed at each probe. */
  readonly #logThrottle: LogThrottle;

  constructor(peer: PeerContext) {
    this.#peer = peer;
    this.#tasks = new TaskGroup(peer.clock, throwUncaught);
    this.#logThrottle = new LogThrottle(() => peer.clock.nowMs());
  }

  result(): ProbeResult {
    return this.#result;
  }

  start(): void {
    this.#tasks.repeat(this.#peer.limits.probeIntervalMs, () => this.#probe());
  }

  stop(): void {
    this.#tasks.stop();
  }

  async #probe(): Promise<void> {
    const { urls, dialer, clock, limits, logger, peerId } = this.#peer;
    const url = urls.current;
    if (url === undefined) return;
    try {
      const sentMs = clock.nowMs();
      const answer = await dialer.exchange(url, "GET", "/raft/probing", {
        timeoutMs: limits.readTimeoutMs,
        repeatable: true,
      });
      const roundTripMs = clock.nowMs() - sentMs;
      const theirMs = probedTime(answer.body);
      if (theirMs === undefined) throw new Error(`cannot parse the response to the probe (status ${answer.status})`);
      const clockAheadMs = theirMs + roundTripMs / 2 - clock.wallMs();
      this.#result = { roundTripMs, clockAheadMs };
      this.#failing = false;
      this.#peer.onRoundTrip?.(peerId, roundTripMs);
      // The peer has read its clock at some time during the round trip, which a pause of either process makes long.
      if (Math.abs(clockAheadMs) - roundTripMs / 2 > clockDriftMs && this.#logThrottle.passes("clock drift")) {
        logger.log("warn", "prober found high clock drift", {
          "remote-peer-id": hexId(peerId),
          "clock-drift": `${clockAheadMs.toFixed(3)}ms`,
          rtt: `${roundTripMs.toFixed(3)}ms`,
        });
      }
    } catch (cause) {
      if (this.#tasks.isStopped || this.#failing) return;
      this.#failing = true;
      logger.log("warn", "prober detected unhealthy status", {
        "remote-peer-id": hexId(peerId),
        error: errorText(cause),
      });
    }
  }
}

/** Parses `{"OK":true,"Now":"..."}`. The names are not case sensitive. */
function probedTime(body: string): number | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body);
  } catch {
    return undefined;
  }
  if (typeof parsed !== "object" || parsed === null) return undefined;
  const fields = new Map(Object.entries(parsed).map(([key, value]) => [key.toLowerCase(), value as unknown]));
  const now = fields.get("now");
  const at = typeof now === "string" ? Date.parse(now) : Number.NaN;
  return fields.get("ok") === true && !Number.isNaN(at) ? at : undefined;
}
