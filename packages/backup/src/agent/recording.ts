import { readHead } from "@quorate/keys";
import type { Tail } from "../format/names.ts";
import { skewMsMax } from "../times.ts";
import { isInDoubt } from "./agent-clock.ts";
import { pause } from "../work.ts";
import { type AgentContext, Failures } from "./context.ts";
import { type BaseSnapshot, snapshotReason } from "./decisions.ts";
import { LeaseTimes } from "./lease-times.ts";
import { revisionsAfter } from "./revisions.ts";
import { Shipper } from "./shipper.ts";
import { saveSnapshot } from "./snapshots.ts";
import { readSettings, readSetup, UserChecks } from "./user-checks.ts";

/** Where a recording begins. */
export interface RecordingStart {
  readonly clusterId: string;
  readonly timeline: string;
  readonly tail: Tail;
  /** As in `SnapshotNeeds`. */
  readonly base: BaseSnapshot | undefined;
}

const pollMs = 50;
const confirmMs = 1000;
const setupCheckMs = 5000;
const snapshotPauseMsMax = 600_000;

export class StalledError extends Error {}

/** The work of an agent while one stream of its watch lasts. So long, the cluster has one timeline. */
export class Recording {
  readonly position: RecordingStart;
  /** The target lacks a segment or the TTL of a lease, and no snapshot was saved since. */
  needsSnapshot: boolean;
  /** By the monotonic clock. */
  endedMs: number | undefined;
  readonly #ended: AbortController = new AbortController();
  /** Its signal also fires when the recording ends. */
  readonly #context: AgentContext;
  readonly #shipper: Shipper;
  /** The agent has received all writes from before this time of the monotonic clock. */
  #followedMs: number = performance.now();
  /** The time of the snapshot for which the target has a note `overdue`. */
  #notedMs: number | undefined;
  #base: BaseSnapshot | undefined;
  /** The shipper's count at `#base`. It is negative if earlier recordings have shipped events since then. */
  #bytesAtBase = 0;

  /** @param last the recording before this one. A lost connection must not change when the next snapshot is due. */
  constructor(context: AgentContext, position: RecordingStart, last?: Recording) {
    this.position = position;
    this.needsSnapshot = last?.needsSnapshot ?? false;
    this.#base = position.base;
    if (last?.position.timeline === position.timeline && last.#base?.lastMs === position.base?.lastMs) {
      this.#base = last.#base;
      this.#bytesAtBase = last.#bytesAtBase - last.#shipper.shippedBytes;
    }
    this.#context = { ...context, signal: AbortSignal.any([context.signal, this.#ended.signal]) };
    const leases = new LeaseTimes(context.client, () => {
      this.needsSnapshot = true;
    });
    // A stopping agent still ships its last events, so this has no signal.
    const users = new UserChecks(async () => (await readSetup(context)).users);
    users.onReceived(position.tail.last);
    this.#shipper = new Shipper(context, position.timeline, position.tail, leases, users);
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
    this.endedMs ??= performance.now();
    this.#ended.abort(reason);
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { signal } = this.#context;
    while (!isDone() && !signal.aborted) await pause(pollMs, signal);
    signal.throwIfAborted();
  }

  async #follow(): Promise<void> {
    const { client, signal, logger, clock } = this.#context;
    const { clusterId, timeline, tail } = this.position;
    let lateUpTo = (await readHead(client, signal)).revision;
    logger.log("info", "following the cluster", { history: timeline, revision: tail.last });
    const onRepeated = (digest: string): void => {
      this.#shipper.previous = digest;
    };
    for await (const revisions of revisionsAfter(this.#context, clusterId, tail, onRepeated)) {
      signal.throwIfAborted();
      const time = clock.read();
      const isUnsure = isInDoubt(time) || performance.now() - this.#followedMs > skewMsMax;
      for (const { revision, changes } of revisions)
        this.#shipper.add({ revision, changes, atMs: time.latestMs, isLate: isUnsure || revision <= lateUpTo });
      if (!this.#shipper.isFull) continue;
      await this.#until(() => !this.#shipper.isFull);
      lateUpTo = (await readHead(client, signal)).revision;
    }
  }

  /** The time of the last write would also age in an idle cluster. So the agent asks whether it has everything. */
  async #confirm(): Promise<void> {
    const { client, signal, metrics, clock, target } = this.#context;
    const lookAtFolder = (): Promise<string> | undefined => target.store.identityOf?.(this.position.timeline);
    const folder = await lookAtFolder();
    let unshipped: { readonly revision: number; readonly atMs: number } | undefined;
    while (!signal.aborted) {
      const askedMs = performance.now();
      const atMs = clock.read().earliestMs;
      const shipped = this.#shipper.tail.last;
      const { clusterId, revision } = await readHead(client, signal);
      // A proxy keeps the stream open across a restore.
      if (clusterId !== this.position.clusterId || revision < shipped) throw new Error("the cluster was replaced");
      await this.#untilReceived(revision);
      this.#followedMs = askedMs;
      const folderNow = await lookAtFolder();
      // The new segments would not fit those that are there.
      if (folderNow !== folder && folderNow !== "")
        throw new Error(`another volume or folder is at ${target.store.name} now`);
      unshipped ??= { revision, atMs };
      if (folderNow !== "" && this.#shipper.tail.last >= unshipped.revision) {
        const isCurrent = this.#shipper.tail.last >= revision;
        metrics.complete_timestamp_seconds = (isCurrent ? atMs : unshipped.atMs) / 1000;
        unshipped = isCurrent ? undefined : { revision, atMs };
      }
      await pause(confirmMs, signal);
    }
  }

  /** It counts its own pauses, so a suspended process does not blame the cluster. @throws StalledError */
  async #untilReceived(revision: number): Promise<void> {
    const shipper = this.#shipper;
    const { stallMs } = this.#context;
    let received = shipper.received;
    let silentMs = 0;
    await this.#until(() => {
      silentMs = shipper.isFull || shipper.received > received ? 0 : silentMs + pollMs;
      received = shipper.received;
      if (silentMs > stallMs)
        throw new StalledError(`revision ${received + 1} did not arrive within ${stallMs / 1000} s`);
      return received >= revision;
    });
  }

  /** A failure leaves a note, by which `verify` knows it. */
  async #replaceSnapshot(base: BaseSnapshot | undefined, reason: string): Promise<BaseSnapshot> {
    const { target, metrics, signal } = this.#context;
    const { timeline } = this.position;
    try {
      return await saveSnapshot(this.#context, async (revision) => {
        // If a snapshot were ahead of the events, a restart of the agent would continue after it, and leave a gap.
        await this.#until(() => this.#shipper.tail.last >= revision);
        return { timeline, lostFrom: 0, reason };
      });
    } catch (error) {
      signal.throwIfAborted();
      metrics.snapshot_overdue = 1;
      if (base !== undefined && this.#notedMs !== base.lastMs) {
        await target.writeNote(timeline, { kind: "overdue", value: base.lastMs });
        this.#notedMs = base.lastMs;
      }
      throw error;
    }
  }

  async #saveSnapshots(): Promise<void> {
    const context = this.#context;
    const shipper = this.#shipper;
    const { signal, clock, snapshotIntervalMs: intervalMs } = context;
    const failures = new Failures(context, "keep the snapshot current");
    while (!signal.aborted) {
      const startedMs = performance.now();
      try {
        const { shippedBytes } = shipper;
        const { setup } = await readSetup(context, { signal });
        const settings = await readSettings(context, { signal });
        const needs = { setup, settings, eventBytes: shippedBytes - this.#bytesAtBase, intervalMs };
        const { needsSnapshot } = this;
        const time = clock.read();
        const usable = needsSnapshot || context.metrics.snapshot_overdue > 0 ? undefined : this.#base;
        const reason = snapshotReason({ ...needs, base: usable, nowMs: time.latestMs });
        if (reason !== undefined && !isInDoubt(time)) {
          this.#base = await this.#replaceSnapshot(this.#base, reason);
          shipper.snapshotMs = this.#base.lastMs;
          this.#bytesAtBase = shippedBytes;
          if (needsSnapshot) this.needsSnapshot = false;
        }
        failures.clear();
      } catch (error) {
        if (!signal.aborted) failures.add(error);
      }
      // Frequent changes of users, or a full target, must not keep a member busy with snapshots.
      const cooldownMs = Math.min(3 * (performance.now() - startedMs), snapshotPauseMsMax);
      await pause(Math.max(Math.min(setupCheckMs, intervalMs), cooldownMs), signal);
    }
  }
}
