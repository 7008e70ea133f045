import { bytesOfText, hashedTextMax } from "@quorate/base";
import type { ChangeFeed, WantedChanges } from "@quorate/mvcc";
import { CatchUpLane, type LaneOptions, type WatcherLane } from "./catch-up-lane.ts";
import type { HubWatcher } from "./watcher.ts";

/** The watchers of further ranges share one scan of all rows. */
const rangesMax = 10_000;
/** After so many steps, a range lets the next one continue. */
const stepsPerRange = 64;
/** The name of the lane that scans all rows. */
const anyRange = "";

function nameOf({ key, rangeEnd, skipPuts }: HubWatcher): string {
  const name = `${skipPuts} ${key.length} ${key}${rangeEnd ?? `${key}\0`}`;
  return name.length > hashedTextMax ? anyRange : name;
}

function wantedBy({ key, rangeEnd, skipPuts }: HubWatcher): WantedChanges {
  const to = rangeEnd === "" ? undefined : bytesOfText(rangeEnd ?? `${key}\0`);
  return { from: bytesOfText(key), to, onlyDeletions: skipPuts };
}

/**
 * Gives each watched range a lane of its own, which reads only the changes of that range.
 *
 * The lanes are served round robin, so a quiet range does not wait for the end of a busy one. Only one of them holds
 * events at a time, so together they need the memory of one lane.
 */
export class RangeLanes implements WatcherLane {
  readonly #feed: ChangeFeed;
  readonly #options: LaneOptions;
  readonly #lanes: Map<string, CatchUpLane> = new Map();
  #round: Iterator<[string, CatchUpLane], undefined> | undefined;
  #current: [string, CatchUpLane] | undefined;
  #steps = 0;

  constructor(feed: ChangeFeed, options: LaneOptions) {
    this.#feed = feed;
    this.#options = options;
  }

  get gatheredBytes(): number {
    return this.#current?.[1].gatheredBytes ?? 0;
  }

  get isIdle(): boolean {
    return this.#lanes.size === 0;
  }

  add(watcher: HubWatcher): void {
    let name = nameOf(watcher);
    if (this.#lanes.size >= rangesMax && !this.#lanes.has(name)) name = anyRange;
    let lane = this.#lanes.get(name);
    if (lane === undefined) {
      const wanted = name === anyRange ? undefined : wantedBy(watcher);
      lane = new CatchUpLane(this.#feed, { ...this.#options, wanted });
      this.#lanes.set(name, lane);
    }
    lane.add(watcher);
  }

  step(): void {
    // A round has a fixed list, so that new ranges cannot keep earlier ones waiting.
    this.#round ??= [...this.#lanes].values();
    this.#current ??= this.#round.next().value;
    if (this.#current === undefined) {
      this.#round = undefined;
      return;
    }
    const [name, lane] = this.#current;
    lane.step();
    this.#steps += 1;
    if (lane.isIdle) this.#lanes.delete(name);
    else if (this.#steps < stepsPerRange || this.#lanes.size === 1 || !lane.maybeSuspend()) return;
    this.#current = undefined;
    this.#steps = 0;
    if (this.isIdle) this.#round = undefined;
  }
}
