import { invariant } from "@quorate/base";
import { lastDigestOf, type Recorded } from "../format/events.ts";
import type { Tail } from "../format/names.ts";
import { pause } from "../work.ts";
import { type AgentContext, Failures } from "./context.ts";
import type { LeaseTimes } from "./lease-times.ts";
import { revisionMemory, Merger, segmentBytesMax } from "./merger.ts";
import { extendSample, noSample, readSample, type RowSample, storeSample } from "./row-sample.ts";
import type { UserChecks } from "./user-checks.ts";

const pauseMsMax = 1000;
/** Above this, the agent stops reading. The cluster's history keeps the further revisions. */
const waitingBytesMax = 2 * segmentBytesMax;

/** The queue between the watch and the target. */
export class Shipper {
  /** The end of what the target has. */
  tail: Tail;
  /** As in `Events`. A name may have no plain digest, so the watch sets it when it repeats the tail. */
  previous: string;
  /** As in `Events`. */
  snapshotMs = 0;
  /** Grows with each segment. */
  shippedBytes = 0;
  readonly #context: AgentContext;
  readonly #timeline: string;
  readonly #leases: LeaseTimes;
  readonly #users: UserChecks;
  readonly #merger: Merger;
  readonly #waiting: Recorded[] = [];
  #sample: RowSample | undefined;

  constructor(context: AgentContext, timeline: string, tail: Tail, leases: LeaseTimes, users: UserChecks) {
    this.tail = tail;
    this.previous = tail.mark;
    this.#context = context;
    this.#timeline = timeline;
    this.#leases = leases;
    this.#users = users;
    const failures = new Failures(context, "merge small segments");
    this.#merger = new Merger(context.target, timeline, (error) => failures.add(error));
    context.metrics.revision = tail.last;
  }

  get isFull(): boolean {
    return this.#context.metrics.waiting_bytes >= waitingBytesMax;
  }

  /** The last revision that was added. */
  get received(): number {
    return this.tail.last + this.#waiting.length;
  }

  add(recorded: Recorded): void {
    invariant(recorded.revision === this.received + 1, "revisions are shipped without gaps");
    this.#waiting.push(recorded);
    this.#users.onReceived(recorded.revision);
    this.#context.metrics.waiting_bytes += revisionMemory(recorded);
  }

  async #shipSegment(): Promise<void> {
    const { target, metrics } = this.#context;
    const revisions: Recorded[] = [];
    let bytes = 0;
    for (const recorded of this.#waiting) {
      if (bytes > 0 && bytes + revisionMemory(recorded) > segmentBytesMax) break;
      // The name of a segment has its earliest and its latest time, even if the clock is set back.
      if (recorded.atMs < (revisions.at(-1)?.atMs ?? 0)) break;
      revisions.push(recorded);
      bytes += revisionMemory(recorded);
    }
    const [leases, stamped] = await Promise.all([this.#leases.of(revisions), this.#users.stamp(revisions)]);
    const events = { previous: this.previous, snapshotMs: this.snapshotMs, leases, revisions: stamped };
    const segment = await target.writeEvents(this.#timeline, events);
    this.#waiting.splice(0, revisions.length);
    this.tail = segment;
    this.previous = lastDigestOf(revisions);
    this.shippedBytes += bytes;
    metrics.waiting_bytes -= bytes;
    metrics.revision = segment.last;
    this.#leases.onShipped(segment.lastMs);
    this.#merger.add(events, segment.path);
    if (target.recipients.length > 0) await this.#extendSample(revisions);
  }

  async #extendSample(revisions: readonly Recorded[]): Promise<void> {
    const { target } = this.#context;
    const before = this.#sample ?? (await readSample(target, this.#timeline).catch(() => noSample));
    this.#sample = extendSample(before, revisions, target.marks);
    if (this.#sample !== before) await storeSample(target, this.#timeline, this.#sample);
  }

  /** Waits for the next upload. It asks for the leases meanwhile, because the cluster may be gone by then. */
  async #collect(dueMs: number, watchEnded: AbortSignal): Promise<void> {
    let asked = 0;
    while (this.#context.metrics.waiting_bytes < segmentBytesMax && performance.now() < dueMs && !watchEnded.aborted) {
      const fresh = this.#waiting.slice(asked);
      asked += fresh.length;
      await this.#leases.of(fresh);
      await pause(Math.max(0, Math.min(pauseMsMax, dueMs - performance.now())), watchEnded);
    }
  }

  /**
   * Ships until the watch has ended and the queue is empty. The queue may be all that is left of a cluster, so only a
   * stop of the agent drops it.
   */
  async run(watchEnded: AbortSignal): Promise<void> {
    const { signal, intervalMs } = this.#context;
    const failures = new Failures(this.#context, "write to the target");
    while (!watchEnded.aborted || this.#waiting.length > 0) {
      const dueMs = performance.now() + intervalMs;
      try {
        if (this.#waiting.length > 0) await this.#shipSegment();
        failures.clear();
        await this.#collect(dueMs, watchEnded);
      } catch (error) {
        failures.add(error);
        if (signal.aborted) break;
        await pause(pauseMsMax, signal);
      }
    }
    await this.#merger.whenIdle();
  }
}
