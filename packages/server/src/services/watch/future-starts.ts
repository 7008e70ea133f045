/**
 * Finds the watchers that resume at a revision of an earlier restore. `mayRepeatRevisions` has the case.
 *
 * Their clients reconnect within seconds, when that revision still lies in the future. But it also does so at a member
 * that lags, so the member first catches up with its leader. The price is that such a cluster ends a watch that is meant
 * to start in the future.
 */
import { type Clock, IdMap, type Timer } from "@quorate/base";
import { mayRepeatRevisions } from "@quorate/datadir";
import type { Member } from "@quorate/member";
import type { HubWatcher } from "@quorate/watch";

/** The pause after the leader could not be asked. */
const retryMs = 500;

/** Checks the watchers of one stream, with one read at a time. */
export class FutureStarts {
  readonly #member: Member;
  readonly #clock: Clock;
  readonly #end: (watcher: HubWatcher) => void;
  /** The watchers that have no verdict yet, by ID. */
  readonly #waiting: IdMap<number, HubWatcher> = new IdMap();
  #isAsking = false;
  #retry: Timer | undefined;

  /** @param end gets each watcher that starts beyond the next revision of the cluster. */
  constructor(
    { member, clock }: { readonly member: Member; readonly clock: Clock },
    end: (watcher: HubWatcher) => void,
  ) {
    this.#member = member;
    this.#clock = clock;
    this.#end = end;
  }

  #isAhead({ startRevision }: HubWatcher): boolean {
    return startRevision > this.#member.stateMachine.store.revision + 1;
  }

  check(watcher: HubWatcher): void {
    if (!this.#isAhead(watcher) || !mayRepeatRevisions(this.#member.stateMachine)) return;
    this.#waiting.set(watcher.id, watcher);
    if (!this.#isAsking) this.#ask();
  }

  forget(id: number): void {
    this.#waiting.delete(id);
  }

  #ask(): void {
    // A later watcher may start after a revision that this read does not include.
    const asked = [...this.#waiting.values()].filter(({ isClosed }) => !isClosed);
    this.#isAsking = asked.length > 0;
    if (!this.#isAsking) return;
    const judge = (): void => {
      for (const watcher of asked.filter(({ isClosed }) => !isClosed)) {
        this.forget(watcher.id);
        if (this.#isAhead(watcher) && mayRepeatRevisions(this.#member.stateMachine)) this.#end(watcher);
      }
      this.#ask();
    };
    this.#member.whenLinearizable().then(judge, () => {
      if (asked.some(({ isClosed }) => !isClosed)) this.#retry = this.#clock.startTimer(retryMs, () => this.#ask());
      else this.#ask();
    });
  }

  close(): void {
    this.#retry?.cancel();
  }
}
