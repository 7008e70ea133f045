import type { ChangeFeed } from "@quorate/mvcc";
import { type GroupOptions, WatchGroup } from "./watch-group.ts";
import type { HubWatcher } from "./watcher.ts";

const watchersPerStep = 64;

/**
 * One pass over the history, from the first revision that one of its watchers needs to the current revision.
 *
 * ```
 * watchers join ──► read and deliver ──► watchers leave: they are up to date, or a compaction has removed what they
 * need
 * ```
 */
class Sweep {
  readonly group: WatchGroup;
  readonly #joining: HubWatcher[];
  readonly #joined: HubWatcher[] = [];
  readonly #leave: (watcher: HubWatcher) => void;

  /** @param leave called with each watcher that leaves. */
  constructor(group: WatchGroup, watchers: HubWatcher[], leave: (watcher: HubWatcher) => void) {
    this.#leave = leave;
    this.group = group;
    this.#joining = watchers;
  }

  add(watcher: HubWatcher): void {
    this.group.add(watcher);
    this.#joined.push(watcher);
  }

  /** Does a small part of the work. @returns true after all watchers have left. */
  step(): boolean {
    const { group } = this;
    if (this.#joining.length > 0) this.#joinSome();
    else if (group.isBusy || !(group.isCurrent || group.isOvertaken)) group.step();
    else return this.#leaveSome();
    return false;
  }

  #joinSome(): void {
    for (let i = 0; i < watchersPerStep; i++) {
      const watcher = this.#joining.pop();
      if (watcher === undefined) return;
      if (!watcher.isClosed) this.add(watcher);
    }
  }

  #leaveSome(): boolean {
    for (let i = 0; i < watchersPerStep; i++) {
      const watcher = this.#joined.pop();
      if (watcher === undefined) return true;
      if (watcher.group !== this.group) continue;
      this.group.remove(watcher);
      this.#leave(watcher);
    }
    return this.#joined.length === 0;
  }
}

/** Brings lagging watchers up to date. */
export interface WatcherLane {
  /** The approximate memory of the events that are not delivered yet. */
  readonly gatheredBytes: number;
  readonly isIdle: boolean;
  add(watcher: HubWatcher): void;
  /** Does a small part of the work. */
  step(): void;
}

export interface LaneOptions extends Pick<GroupOptions, "isPinned" | "gatheredBytesMax" | "wanted"> {
  /** Called with each watcher that has left a sweep. It must place the watcher again. */
  readonly leave: (watcher: HubWatcher) => void;
}

/** One sweep serves all watchers that can join it. Watchers that need earlier changes wait for the next sweep. */
export class CatchUpLane implements WatcherLane {
  readonly #feed: ChangeFeed;
  readonly #options: LaneOptions;
  #sweep: Sweep | undefined = undefined;
  #next: HubWatcher[] = [];
  /** The first revision that one of them needs. */
  #nextFrom = Number.POSITIVE_INFINITY;

  constructor(feed: ChangeFeed, options: LaneOptions) {
    this.#feed = feed;
    this.#options = options;
  }

  get gatheredBytes(): number {
    return this.#sweep?.group.gatheredBytes ?? 0;
  }

  get isIdle(): boolean {
    return this.#sweep === undefined && this.#next.length === 0;
  }

  add(watcher: HubWatcher): void {
    if (this.#sweep?.group.covers(watcher.nextRevision) === true) {
      this.#sweep.add(watcher);
      return;
    }
    this.#next.push(watcher);
    this.#nextFrom = Math.min(this.#nextFrom, watcher.nextRevision);
  }

  /** See `WatchGroup.maybeSuspend`. */
  maybeSuspend(): boolean {
    return this.#sweep?.group.maybeSuspend() ?? true;
  }

  step(): void {
    if (this.#sweep === undefined) {
      if (this.#next.length === 0) return;
      const postpone = (watcher: HubWatcher): void => this.add(watcher);
      const options = { ...this.#options, isLive: false, postpone };
      this.#sweep = new Sweep(new WatchGroup(this.#feed, this.#nextFrom, options), this.#next, options.leave);
      this.#next = [];
      this.#nextFrom = Number.POSITIVE_INFINITY;
    }
    if (this.#sweep.step()) this.#sweep = undefined;
  }
}
