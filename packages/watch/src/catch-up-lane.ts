import type { ChangeFeed } from "@quorate/mvcc";
import { WatchGroup } from "./watch-group.ts";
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

/**
 * Brings lagging watchers up to date. One sweep serves all watchers that can join it. Watchers that need earlier
 * changes wait for the next sweep.
 */
export class CatchUpLane {
  readonly #feed: ChangeFeed;
  readonly #leave: (watcher: HubWatcher) => void;
  readonly #isPinned: boolean;
  readonly #gatheredBytesMax: number;
  #sweep: Sweep | undefined = undefined;
  #next: HubWatcher[] = [];
  /** The first revision that one of them needs. */
  #nextFrom = Number.POSITIVE_INFINITY;

  /**
   * @param leave called with each watcher that has left a sweep. It must place the watcher again.
   * @param gatheredBytesMax see `GroupOptions`.
   * @param isPinned whether compactions wait for the watchers of this lane.
   */
  constructor(feed: ChangeFeed, leave: (watcher: HubWatcher) => void, gatheredBytesMax: number, isPinned = false) {
    this.#gatheredBytesMax = gatheredBytesMax;
    this.#feed = feed;
    this.#leave = leave;
    this.#isPinned = isPinned;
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

  /** Does a small part of the work. */
  step(): void {
    if (this.#sweep === undefined) {
      if (this.#next.length === 0) return;
      const postpone = (watcher: HubWatcher): void => this.add(watcher);
      const options = { isLive: false, isPinned: this.#isPinned, gatheredBytesMax: this.#gatheredBytesMax, postpone };
      this.#sweep = new Sweep(new WatchGroup(this.#feed, this.#nextFrom, options), this.#next, this.#leave);
      this.#next = [];
      this.#nextFrom = Number.POSITIVE_INFINITY;
    }
    if (this.#sweep.step()) this.#sweep = undefined;
  }
}
