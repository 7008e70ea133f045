import { durationText } from "@quorate/base";
import { BackupError } from "../errors.ts";
import {
  eventsOf,
  type Timeline,
  type TimelineNote,
  noteName,
  parseSegment,
  type Segment,
  snapshotsOf,
} from "../format/names.ts";
import {
  agesFile,
  emptyIfDamaged,
  readRecord,
  settingsFile,
  type StoredSettings,
  writeRecord,
} from "../format/records.ts";
import { retainedAdvice, retainedTimelines, retainedText } from "../restore/retained.ts";
import { namesIn } from "../stores/store.ts";
import { pause } from "../work.ts";
import type { AgentContext } from "./context.ts";
import { Ages, defaultKeepMs, expiryOf } from "./expiry.ts";

const roundMsMax = 600_000;
const pollMs = { wake: 250, notes: 5000 } as const;

const keepText = (keepMs: number): string => (keepMs === Infinity ? "forever" : durationText(keepMs));

/** Stores the settings, reports retained timelines, and removes expired segments. */
export class Retention {
  /** Set it to end the pause between two rounds. */
  isDue = false;
  readonly #context: AgentContext;
  readonly #ages: Ages = new Ages();
  #roundMs: number = roundMsMax;
  #hasStoredSettings = false;
  #hasAges = false;
  #noteCount = 0;

  constructor(context: AgentContext) {
    this.#context = context;
  }

  /** The removals come before the writes, which a full target refuses. */
  async round(timelines: readonly Timeline[]): Promise<void> {
    const { target, clock } = this.#context;
    this.#report(timelines);
    const stored = await readRecord(target.store, agesFile).catch(emptyIfDamaged);
    this.#ages.see(timelines, stored, clock.nowMs());
    this.#hasAges = true;
    const keepMs = await this.#keepMs(timelines);
    this.#roundMs = Math.min(roundMsMax, (keepMs ?? Infinity) / 2);
    try {
      if (keepMs === undefined)
        throw new BackupError(`${target.store.name} has more than 14 days, and no stored period`, "Add --keep.");
      for (const timeline of timelines) await this.#prune(timeline, timelines, keepMs);
    } finally {
      await this.#storeSettings(keepMs);
      await this.storeAges();
    }
  }

  #report(timelines: readonly Timeline[]): void {
    const { target, metrics, logger } = this.#context;
    const retained = retainedTimelines(timelines);
    metrics.held_histories = retained.length;
    this.#noteCount = timelines.flatMap(({ notes }) => notes).filter(({ kind }) => kind === "released").length;
    for (const timeline of retained)
      logger.log("error", retainedText(timeline), { advice: retainedAdvice(target, timeline) });
  }

  /** Of several agents, the one that was last started with `--keep` decides. */
  async #keepMs(timelines: readonly Timeline[]): Promise<number | undefined> {
    const { target, keepMs } = this.#context;
    if (keepMs !== undefined && !this.#hasStoredSettings) return keepMs;
    const stored: StoredSettings = await readRecord(target.store, settingsFile);
    if (stored.keepMs === undefined) this.#hasStoredSettings = false;
    return stored.keepMs ?? keepMs ?? defaultKeepMs(timelines);
  }

  async #storeSettings(keepMs: number | undefined): Promise<void> {
    const { target, intervalMs, snapshotIntervalMs, logger } = this.#context;
    if (this.#hasStoredSettings) return;
    await writeRecord(target.store, settingsFile, {
      ...(keepMs !== undefined && { keepMs }),
      intervalMs,
      snapshotIntervalMs,
    });
    this.#hasStoredSettings = true;
    logger.log("info", "stored the settings in the target", { keep: keepText(keepMs ?? Infinity) });
  }

  /** Also an agent that stops before its first round must leave its period. After a failure, a round stores it. */
  async storeGivenKeep(): Promise<void> {
    if (this.#context.keepMs !== undefined) await this.#storeSettings(this.#context.keepMs).catch(() => undefined);
  }

  async storeAges(): Promise<void> {
    const { target, clock } = this.#context;
    if (this.#hasAges) await writeRecord(target.store, agesFile, this.#ages.toRecord(clock.nowMs()));
  }

  async #prune(timeline: Timeline, timelines: readonly Timeline[], keepMs: number): Promise<void> {
    const { target, clock, signal, logger } = this.#context;
    const { name, segments, unfinished, notes } = timeline;
    const nowMs = clock.nowMs();
    const isExpired = expiryOf(timeline, timelines, (segment) => this.#ages.of(segment, nowMs), keepMs);
    let count = 0;
    const remove = async (some: readonly Segment[]): Promise<void> => {
      for (const { path } of some.filter(isExpired)) {
        signal.throwIfAborted();
        await target.store.remove(path);
        count += 1;
      }
    };
    // Snapshots go first, so that no gap appears.
    await remove([...snapshotsOf(segments), ...unfinished]);
    if (!timeline.isFolded) await remove(eventsOf(segments));
    else if (eventsOf(segments).some((segment) => isExpired({ ...segment, last: segment.first })))
      for await (const page of target.store.pages(name))
        await remove(page.flatMap((one) => parseSegment(name, one) ?? []));
    const isSpent = ({ kind, value }: TimelineNote): boolean =>
      segments.every(isExpired) ||
      (kind === "overdue" && !snapshotsOf(segments).some(({ lastMs }) => lastMs === value));
    for (const note of notes.filter(isSpent)) await target.store.remove(noteName(name, note));
    if (count > 0) logger.log("info", "removed expired segments", { pieces: count });
  }

  /** Waits for the next round. An operator's agreement ends the wait, so that the alert ends soon. */
  async pause(): Promise<void> {
    const { signal, metrics, target } = this.#context;
    for (let waitedMs = pollMs.wake; !this.isDue && !signal.aborted; waitedMs += pollMs.wake) {
      await pause(pollMs.wake, signal);
      if (waitedMs >= this.#roundMs) break;
      if (metrics.held_histories === 0 || waitedMs % pollMs.notes !== 0) continue;
      const names = await namesIn(target.store, "").catch(() => []);
      if (names.filter((name) => name.includes(".released-")).length > this.#noteCount) break;
    }
  }
}
