import type { HubWatcher } from "./watcher.ts";

/** Inserts `watcher` before `first`, the first watcher of a list. */
export function link(watcher: HubWatcher, first: HubWatcher | undefined): void {
  watcher.nextSame = first;
  if (first !== undefined) first.previousSame = watcher;
}

/** Removes `watcher` from its list. */
export function unlink(watcher: HubWatcher): void {
  const { previousSame, nextSame } = watcher;
  if (previousSame !== undefined) previousSame.nextSame = nextSame;
  if (nextSame !== undefined) nextSame.previousSame = previousSame;
  watcher.previousSame = undefined;
  watcher.nextSame = undefined;
}
