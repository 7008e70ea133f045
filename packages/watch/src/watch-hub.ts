import { budgets, type Clock, invariant, largestLimits, SharedMemoryBudget, TurnBudget } from "@quorate/base";
import type { KeyChange, ChangeFeed, ChangeListener } from "@quorate/mvcc";
import { CatchUpLane, type WatcherLane } from "./catch-up-lane.ts";
import { RangeLanes } from "./range-lanes.ts";
import { type ChannelHub, WatchChannel, type WatchSink } from "./watch-channel.ts";
import { WatchGroup } from "./watch-group.ts";
import type { HubWatcher } from "./watcher.ts";

const watchersPerStep = 64;
/**
 * Watchers that lag by at most about this number of rows share a lane. So a watcher does not wait for a sweep that is
 * much longer than it needs. The first lane scans its few rows once for all ranges.
 */
const laneRows: readonly number[] = [1000, 30_000, 1_000_000, Number.POSITIVE_INFINITY];
/** The lanes, the lane of the postponed watchers and the live group have equal parts of the memory for events. */
const groupsMax = laneRows.length + 2;

interface WatchMemory {
  readonly watches: SharedMemoryBudget;
  /** For events that are collected, and not delivered yet. */
  readonly eventBytesMax: number;
}

/** Does the same for many watchers, some in each step. */
class WatcherTask {
  readonly #watchers: Iterator<HubWatcher>;
  readonly #act: (watcher: HubWatcher) => void;

  constructor(watchers: Iterable<HubWatcher>, act: (watcher: HubWatcher) => void) {
    this.#watchers = watchers[Symbol.iterator]();
    this.#act = act;
  }

  /** @returns true if nothing is left. */
  step(): boolean {
    for (let i = 0; i < watchersPerStep; i++) {
      const next = this.#watchers.next();
      if (next.done === true) return true;
      this.#act(next.value);
    }
    return false;
  }
}

function* watchersOf(channels: readonly WatchChannel[]): Generator<HubWatcher> {
  for (const channel of channels) yield* channel.watchers;
}

/**
 * Sends each change to its watchers: each revision once, in order, and never split.
 *
 * Most watchers are in the *live* group, which gets each transaction when it is applied. Watchers that need earlier
 * changes read the history in one of a few *lanes*, and then join the live group. If the live group cannot keep up, it
 * reads the history too. Reasons are a very large transaction, very many watchers of one key, or a replaced store. All
 * long work is split into steps within the budget of a turn.
 *
 * With many watchers, a response costs much more than an event. So the live group then *joins* the revisions of one
 * turn, and delivers them in the next one.
 */
export class WatchHub implements ChangeListener, ChannelHub {
  readonly #feed: ChangeFeed;
  readonly #clock: Clock;
  readonly #onFailure: (error: unknown) => void;
  /** The estimated memory of all watchers. */
  readonly memory: SharedMemoryBudget;
  readonly #groupBytesMax: number;
  readonly #channels: Set<WatchChannel> = new Set();
  /** Channels with progress requests that wait for a delivery of the live group. */
  readonly #awaiting: Set<WatchChannel> = new Set();
  #live: WatchGroup;
  readonly #lanes: readonly WatcherLane[];
  #nextLane = 0;
  /** Watchers that did not lag, but must read a very large revision again. Compactions wait for them. */
  readonly #postponed: Set<HubWatcher> = new Set();
  /** The first revision that one of them needs. */
  #postponedFrom = Number.POSITIVE_INFINITY;
  readonly #postponedLane: CatchUpLane;
  #tasks: WatcherTask[] = [];
  /** Watchers that need compacted changes. Their clients do not know it yet. */
  #compacted: HubWatcher[] = [];
  /** While the live group lags, this revision stays readable. Otherwise 0. */
  #pinned = 0;
  #unpin: (() => void) | undefined;
  #isScheduled = false;
  #isStopped = false;
  #watcherCount = 0;
  #eventCount = 0;

  /** @param onFailure called once if the history cannot be read. Then the hub has stopped. */
  constructor(
    feed: ChangeFeed,
    clock: Clock,
    onFailure: (error: unknown) => void,
    memory: WatchMemory = {
      watches: new SharedMemoryBudget(largestLimits.pool),
      eventBytesMax: largestLimits.watchEvents,
    },
  ) {
    this.memory = memory.watches;
    this.#groupBytesMax = memory.eventBytesMax / groupsMax;
    this.#feed = feed;
    this.#clock = clock;
    this.#onFailure = onFailure;
    this.#live = this.#newLive();
    const leave = (watcher: HubWatcher): void => this.place(watcher);
    const options = { leave, gatheredBytesMax: this.#groupBytesMax, isPinned: false };
    this.#postponedLane = new CatchUpLane(feed, { ...options, isPinned: true });
    const far = laneRows.slice(1).map(() => new RangeLanes(feed, options));
    this.#lanes = [new CatchUpLane(feed, options), ...far, this.#postponedLane];
    feed.subscribe(this);
  }

  #newLive(): WatchGroup {
    return new WatchGroup(this.#feed, this.#feed.store.revision + 1, {
      isLive: true,
      isPinned: true,
      gatheredBytesMax: this.#groupBytesMax,
      postpone: (watcher) => this.#postpone(watcher),
      onDelivered: (revision) => this.#answerProgress(revision),
    });
  }

  get channelCount(): number {
    return this.#channels.size;
  }

  get watcherCount(): number {
    return this.#watcherCount;
  }

  /** The number of watchers that are not up to date. */
  get laggingCount(): number {
    return Math.max(0, this.#watcherCount - this.#live.keys.size);
  }

  /** The number of events that were delivered since the start. */
  get eventCount(): number {
    return this.#eventCount;
  }

  /** The number of watchers in the live group with events that are not sent yet. */
  get pendingCount(): number {
    return this.#live.pendingBatches;
  }

  /** The approximate memory of the events that are collected, and not delivered yet. */
  get eventBytes(): number {
    return this.#lanes.reduce((sum, lane) => sum + lane.gatheredBytes, this.#live.gatheredBytes);
  }

  /** Opens a channel for the watchers of one client. The caller must close it. */
  open(sink: WatchSink): WatchChannel {
    const channel = new WatchChannel(this, sink);
    this.#channels.add(channel);
    return channel;
  }

  // Called by the store

  onChanges(changes: readonly KeyChange[] | undefined, revision: number): void {
    if (this.#live.take(changes, revision)) {
      this.#continueLive();
      if (!this.#live.isBusy) return;
    }
    this.#pinHistory();
    this.#schedule();
  }

  /** Does the work of the live group that fits into this turn. Batches that can still grow wait for the next one. */
  #continueLive(): void {
    const live = this.#live;
    if (!live.isBusy || live.isJoining) return;
    const budget = new TurnBudget(this.#clock, budgets.watchers);
    do live.step();
    while (live.isBusy && !live.isJoining && !budget.isOver);
  }

  onStoreReplaced(): void {
    // The pin belongs to the replaced store.
    this.#pin(0);
    this.#pinHistory();
    this.#schedule();
  }

  /**
   * Lets compactions wait until the live group and the postponed watchers have read the changes that they would remove, and
   * the previous values.
   */
  #pinHistory(): void {
    const needed = Math.min(
      this.#live.isCurrent ? Number.POSITIVE_INFINITY : this.#live.deliveredBelow,
      this.#postponedFrom,
    );
    this.#pin(this.#isStopped || needed === Number.POSITIVE_INFINITY ? 0 : needed - 1);
  }

  #postpone(watcher: HubWatcher): void {
    this.#postponed.add(watcher);
    this.#postponedFrom = Math.min(this.#postponedFrom, watcher.nextRevision);
    this.#postponedLane.add(watcher);
    this.#pinHistory();
    this.#schedule();
  }

  forget(watcher: HubWatcher): void {
    if (!this.#postponed.delete(watcher) || this.#postponed.size > 0) return;
    this.#postponedFrom = Number.POSITIVE_INFINITY;
    this.#pinHistory();
  }

  #pin(revision: number): void {
    if (revision === this.#pinned) return;
    this.#unpin?.();
    this.#unpin = revision === 0 ? undefined : this.#feed.store.pin(revision);
    this.#pinned = revision;
  }

  // Called by the channels

  place(watcher: HubWatcher): void {
    const { revision, compactRevision, completeFrom, rowsPerRevision } = this.#feed.store;
    const { nextRevision } = watcher;
    const isCurrent = nextRevision > revision;
    if (this.#postponed.has(watcher) && !isCurrent && nextRevision >= completeFrom && !watcher.isClosed) {
      this.#postponedLane.add(watcher);
      this.#schedule();
      return;
    }
    this.forget(watcher);
    if (watcher.isClosed) return;
    if (isCurrent) {
      this.#live.add(watcher);
      return;
    }
    if (nextRevision < compactRevision) {
      this.#compacted.push(watcher);
    } else {
      const lane = laneRows.findIndex((most) => (revision + 1 - nextRevision) * rowsPerRevision <= most);
      this.#lanes[lane]?.add(watcher);
    }
    this.#schedule();
  }

  placeAll(watchers: HubWatcher[]): void {
    this.#tasks.push(new WatcherTask(watchers, (watcher) => this.place(watcher)));
    this.#schedule();
  }

  get currentRevision(): number | undefined {
    return this.#live.isCurrent ? this.#feed.store.revision : undefined;
  }

  awaitDelivery(channel: WatchChannel): void {
    this.#awaiting.add(channel);
  }

  #answerProgress(revision: number): void {
    if (this.#awaiting.size === 0) return;
    for (const channel of this.#awaiting) if (channel.answerProgress(revision)) this.#awaiting.delete(channel);
  }

  /** Returns the revision up to which a live watcher has all its events. Undefined if it lags, or has not started yet. */
  progressOf(watcher: HubWatcher): number | undefined {
    if (watcher.group !== this.#live || watcher.batch !== undefined) return undefined;
    const { position } = this.#live;
    return position >= watcher.nextRevision && position > watcher.startRevision ? position - 1 : undefined;
  }

  /** Whether the watcher has received all its events up to the current revision. */
  isCurrent(watcher: HubWatcher): boolean {
    return this.progressOf(watcher) === this.#feed.store.revision;
  }

  onWatchers(change: number): void {
    this.#watcherCount += change;
  }

  onEvents(count: number): void {
    this.#eventCount += count;
  }

  onChannelClosed(channel: WatchChannel): void {
    this.#channels.delete(channel);
    this.#awaiting.delete(channel);
    this.#tasks.push(
      new WatcherTask(channel.watchers, (watcher) => {
        watcher.group?.remove(watcher);
        this.forget(watcher);
      }),
    );
    this.#schedule();
  }

  // Work in steps

  #schedule(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#clock.nextTurn(() => {
      try {
        this.#run();
      } catch (error) {
        this.stop();
        this.#onFailure(error);
      }
    });
  }

  #run(): void {
    this.#isScheduled = false;
    if (this.#isStopped) return;
    // The live group may have finished since this turn was scheduled.
    this.#pinHistory();
    const budget = new TurnBudget(this.#clock, budgets.watchers);
    while (this.#step()) {
      if (!budget.isOver) continue;
      this.#schedule();
      return;
    }
  }

  /** Does a small part of each kind of work. Returns false if nothing is left. */
  #step(): boolean {
    const [task] = this.#tasks;
    if (task?.step() === true) this.#tasks.shift();
    const reported = this.#reportCompacted();
    const isLate = !this.#live.isCurrent;
    if (isLate) this.#stepLive();
    return this.#stepLane() || isLate || reported || task !== undefined;
  }

  #reportCompacted(): boolean {
    if (this.#compacted.length === 0) return false;
    const watchers = this.#compacted.splice(0, watchersPerStep);
    for (const watcher of watchers) watcher.channel.reportCompacted(watcher, this.#feed.store.compactRevision);
    return true;
  }

  #stepLive(): void {
    if (this.#live.isOvertaken && !this.#live.isBusy) this.#replaceLive();
    else this.#live.step();
    this.#pinHistory();
  }

  /** Each call serves the next lane with work. */
  #stepLane(): boolean {
    for (let i = 0; i < this.#lanes.length; i++) {
      const lane = this.#lanes[this.#nextLane] as WatcherLane;
      this.#nextLane = (this.#nextLane + 1) % this.#lanes.length;
      if (lane.isIdle) continue;
      lane.step();
      return true;
    }
    return false;
  }

  /** Places all watchers of the live group again, after a snapshot without some of their changes has replaced the store. */
  #replaceLive(): void {
    const before = this.#live;
    this.#live = this.#newLive();
    before.retire();
    const channels = [...this.#channels];
    for (const channel of channels) channel.liveCount = 0;
    const move = (watcher: HubWatcher): void => {
      if (watcher.group !== before) return;
      before.remove(watcher);
      this.place(watcher);
    };
    this.#tasks.push(new WatcherTask(watchersOf(channels), move));
  }

  /** Stops all deliveries. The channels must still be closed. */
  stop(): void {
    this.#isStopped = true;
    this.#pin(0);
  }

  /** Checks the counters, for tests and simulation. @throws InvariantError if one is wrong. */
  verify(): void {
    let watchers = 0;
    for (const channel of this.#channels) {
      watchers += channel.size;
      const live = [...channel.watchers].filter(({ group }) => group === this.#live).length;
      invariant(live === channel.liveCount, "live watchers are counted wrongly", () => {
        return { live, counted: channel.liveCount };
      });
    }
    invariant(watchers > 0 || this.memory.bytes === 0, "the memory of watchers is counted wrongly");
    invariant(watchers === this.#watcherCount, "watchers are counted wrongly", () => {
      return { watchers, counted: this.#watcherCount };
    });
  }
}
