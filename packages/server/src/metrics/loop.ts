import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import { Histogram, type MetricsWriter } from "./exposition.ts";
import { ownMetrics } from "./own-metrics.ts";

const millisecond = 1 / 1000;
/** Upper bounds in seconds. The leader sends a heartbeat every 0.1 s, and no turn should take 0.02 s. */
const turnBounds: readonly number[] = [0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1];

/** Measures the turns of the event loop. A leader whose loop stalls loses its leadership. */
export class LoopMonitor {
  readonly #turns: Histogram = new Histogram(turnBounds);
  readonly #delayMicros: RecordableHistogram = createHistogram();
  #longest = 0;

  /** Called after each turn. */
  onTurn(ms: number): void {
    const seconds = ms * millisecond;
    this.#turns.observe(seconds);
    if (seconds > this.#longest) this.#longest = seconds;
  }

  /** Called for each timer of the member. A timer only for this measurement would wake an idle member too often. */
  onTimer(lateMs: number): void {
    this.#delayMicros.record(Math.max(1, Math.round(lateMs * 1000)));
  }

  write(w: MetricsWriter): void {
    const turns = "quorate_loop_turn_duration_seconds";
    w.histogram(turns, ownMetrics[turns].help, [[{}, this.#turns]]);
    w.own("quorate_loop_turn_longest_seconds", this.#longest);
    const delays = this.#delayMicros;
    w.own(
      "quorate_event_loop_delay_seconds",
      [0.5, 0.99, 0.999, 1].map((share) => [{ quantile: String(share) }, delays.percentile(100 * share) / 1e6]),
    );
  }
}
