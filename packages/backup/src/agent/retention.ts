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
import { periodText } from "../times.ts";
import { pause } from "../work.ts";
import type { AgentContext } from "./context.ts";
import { Ages, defaultKeepMs, expiryOf } from "./expiry.ts";
import {
  askFor,
  decidePeriod,
  reachesBeyond,
  shorteningNotice,
  shorteningWaitMs,
  type StoredPeriod,
  waitKeyOf,
} from "./shortening.ts";

const roundMsMax = 600_000;
const pollMs = { wake: 250, notes: 5000 } as const;

interface Period extends StoredPeriod {
  /** The target lacks this period, or the other settings of this agent. */
  readonly isNew: boolean;
}

/** Stores the settings, reports retained timelines, and removes expired segments. */
export class Retention {
  /** Set it to end the pause between two rounds. */
  isDue = false;
  readonly #context: AgentContext;
  readonly #ages: Ages = new Ages();
  #roundMs: number = roundMsMax;
  #hasStoredSettings = false;
  /** When this agent has first asked for its period. It stays while a full target refuses the settings. */
  #askedMs: number | undefined;
  #hasAges = false;
  #noteCount = 0;

  constructor(context: AgentContext) {
    this.#context = context;
  }

  /** The removals come before the writes, which a full target refuses. */
  async round(timelines: readonly Timeline[]): Promise<void> {
    const { target } = this.#context;
    this.#report(timelines);
    const period = await this.#readPeriod(timelines);
    const keepMs = period.keepMs ?? (period.nextKeepMs === undefined ? undefined : Infinity);
    const waitMs = this.#reportWait(period, timelines);
    this.#roundMs = Math.min(roundMsMax, (keepMs ?? Infinity) / 2, waitMs ?? Infinity);
    try {
      if (keepMs === undefined)
        throw new BackupError(`${target.store.name} has more than 14 days, and no stored period`, "Add --keep.");
      for (const timeline of timelines) await this.#prune(timeline, timelines, keepMs);
    } finally {
      await this.#storeSettings(period);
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

  /** @returns the time until a shorter period takes effect, if one waits. */
  #reportWait(period: StoredPeriod, timelines: readonly Timeline[]): number | undefined {
    const { clock, metrics, logger } = this.#context;
    const waitedMs = this.#ages.ofKey(waitKeyOf(period), clock.nowMs());
    const notice = shorteningNotice(period, timelines, waitedMs, clock.read().latestMs);
    const leftMs = notice && shorteningWaitMs - waitedMs;
    metrics.shortening_wait_seconds = Math.ceil((leftMs ?? 0) / 1000);
    if (notice !== undefined) logger.log("warn", notice.text, { advice: notice.advice });
    return leftMs;
  }

  /** Also updates the ages. Of several agents, the one that was started last decides. */
  async #readPeriod(timelines: readonly Timeline[]): Promise<Period> {
    const { target, clock, keepMs: givenMs, acceptedKeepMs: acceptedMs } = this.#context;
    const hadStored = this.#hasStoredSettings;
    const ages = await readRecord(target.store, agesFile).catch(emptyIfDamaged);
    const stored: StoredSettings = await readRecord(target.store, settingsFile).catch((error: unknown) => {
      if (hadStored || givenMs === undefined) throw error;
      return emptyIfDamaged(error);
    });
    const asks = !hadStored || (stored.keepMs ?? stored.nextKeepMs) === undefined;
    this.#askedMs ??= clock.read().latestMs;
    const asked = asks ? askFor(stored, givenMs, this.#askedMs) : stored;
    const nowMs = clock.nowMs();
    this.#ages.see(timelines, ages, nowMs, asked.nextKeepMs === undefined ? [] : [waitKeyOf(asked)]);
    this.#hasAges = true;
    const period = decidePeriod(asked, {
      acceptedMs,
      waitedMs: this.#ages.ofKey(waitKeyOf(asked), nowMs),
      wouldDelete: (keepMs) => reachesBeyond(timelines, (segment) => this.#ages.of(segment, nowMs), keepMs),
    });
    const keepMs = period.keepMs ?? (period.nextKeepMs === undefined ? defaultKeepMs(timelines) : undefined);
    return { ...period, ...(keepMs !== undefined && { keepMs }), isNew: asks || period !== asked };
  }

  async #storeSettings({ isNew, ...period }: Period): Promise<void> {
    const { target, intervalMs, snapshotIntervalMs, logger } = this.#context;
    if (!isNew) return;
    await writeRecord(target.store, settingsFile, { ...period, intervalMs, snapshotIntervalMs });
    this.#hasStoredSettings = true;
    logger.log("info", "stored the settings in the target", { keep: periodText(period.keepMs ?? Infinity) });
  }

  /** Also an agent that stops before its first round must leave its period. After a failure, a round stores it. */
  async storeGivenKeep(): Promise<void> {
    const { target, keepMs } = this.#context;
    if (keepMs === undefined || this.#hasStoredSettings) return;
    await target
      .timelines({ isOutline: true })
      .then(async (timelines) => await this.#storeSettings(await this.#readPeriod(timelines)))
      .catch(() => undefined);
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
