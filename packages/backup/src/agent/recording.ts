import { readHead } from "../cluster.ts";
import type { SnapshotFacts, Tail } from "../format/names.ts";
import { pause } from "../work.ts";
import { type AgentContext, Failures } from "./context.ts";
import { snapshotReason } from "./decisions.ts";
import { LeaseTimes } from "./lease-times.ts";
import { revisionsAfter } from "./revisions.ts";
import { Shipper } from "./shipper.ts";
import { readSetup, saveSnapshot } from "./snapshots.ts";

/** Where a recording begins. */
export interface Position {
  readonly clusterId: string;
  readonly history: string;
  readonly tail: Tail;
  /** As in `SnapshotNeeds`. */
  readonly base: SnapshotFacts | undefined;
}

const pollMs = 50;
const confirmMs = 1000;
const setupCheckMs = 5000;
const snapshotPauseMsMax = 600_000;

/** The work of an agent while one stream of its watch lasts. So long, the cluster has one history. */
export class Recording {
  readonly position: Position;
  /** The target lacks a piece or the time of a lease, and no snapshot was saved since. */
  needsSnapshot = false;
  readonly #ended: AbortController = new AbortController();
  /** Its signal also fires when the recording ends. */
  readonly #context: AgentContext;
  readonly #shipper: Shipper;

  constructor(context: AgentContext, position: Position) {
    this.position = position;
    this.#context = { ...context, signal: AbortSignal.any([context.signal, this.#ended.signal]) };
    const leases = new LeaseTimes(context.client, () => {
      this.needsSnapshot = true;
    });
    this.#shipper = new Shipper(context, position.history, position.tail, leases);
    this.#shipper.snapshotMs = position.base?.lastMs ?? 0;
  }

  /** Ships all that it has received before it ends. @throws the reason of the end. */
  async run(): Promise<void> {
    const { signal } = this.#context;
    const jobs = [this.#follow(), this.#shipper.run(signal), this.#saveSnapshots(), this.#confirm()];
    await Promise.all(jobs.map((job) => job.catch((error: unknown) => this.end(error))));
    signal.throwIfAborted();
  }

  end(reason: unknown): void {
    this.#ended.abort(reason);
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { signal } = this.#context;
    while (!isDone() && !signal.aborted) await pause(pollMs, signal);
    signal.throwIfAborted();
  }

  async #follow(): Promise<void> {
    const { client, signal, logger } = this.#context;
    const { clusterId, history, tail } = this.position;
    let lateUpTo = (await readHead(client, signal)).revision;
    let atMs = 0;
    logger.log("info", "following the cluster", { history, revision: tail.last });
    for await (const revisions of revisionsAfter(client, clusterId, tail, signal)) {
      signal.throwIfAborted();
      // The name of a piece has its earliest and its latest time, also if the clock is set back.
      atMs = Math.max(atMs, Date.now());
      for (const { revision, changes } of revisions)
        this.#shipper.add({ revision, changes, atMs, isLate: revision <= lateUpTo });
      if (!this.#shipper.isFull) continue;
      await this.#until(() => !this.#shipper.isFull);
      lateUpTo = (await readHead(client, signal)).revision;
    }
  }

  /** The time of the last write would also age in an idle cluster. So the agent asks whether it has everything. */
  async #confirm(): Promise<void> {
    const { client, signal, metrics } = this.#context;
    while (!signal.aborted) {
      const askedAtMs = Date.now();
      const shipped = this.#shipper.tail.last;
      const { clusterId, revision } = await readHead(client, signal);
      // A proxy keeps the stream open across a restore.
      if (clusterId !== this.position.clusterId || revision < shipped) throw new Error("the cluster was replaced");
      await this.#until(() => this.#shipper.tail.last >= revision);
      metrics.complete_timestamp_seconds = askedAtMs / 1000;
      await pause(confirmMs, signal);
    }
  }

  async #saveSnapshots(): Promise<void> {
    const [context, shipper] = [this.#context, this.#shipper];
    const { signal, snapshotIntervalMs: intervalMs } = context;
    const failures = new Failures(context, "keep the snapshot current");
    // If a snapshot were ahead of the events, a restart of the agent would continue after it, and leave a hole.
    const beforeStoring = (revision: number): Promise<void> => this.#until(() => shipper.tail.last >= revision);
    let { base } = this.position;
    let bytesAtBase = 0;
    while (!signal.aborted) {
      const startedMs = performance.now();
      try {
        const { shippedBytes } = shipper;
        const needs = { setup: await readSetup(context), eventBytes: shippedBytes - bytesAtBase, intervalMs };
        const { needsSnapshot } = this;
        const reason = snapshotReason({ ...needs, base: needsSnapshot ? undefined : base, nowMs: Date.now() });
        if (reason !== undefined) {
          base = await saveSnapshot(context, { history: this.position.history, lostFrom: 0, reason, beforeStoring });
          shipper.snapshotMs = base.lastMs;
          bytesAtBase = shippedBytes;
          if (needsSnapshot) this.needsSnapshot = false;
        }
        failures.clear();
      } catch (error) {
        if (!signal.aborted) failures.add(error);
      }
      // Frequent changes of users, or a full target, must not keep a member busy with snapshots.
      const restMs = Math.min(3 * (performance.now() - startedMs), snapshotPauseMsMax);
      await pause(Math.max(Math.min(setupCheckMs, intervalMs), restMs), signal);
    }
  }
}
