import { EventKind, type EventScheduler } from "../time/scheduler.ts";
import { Violation } from "../invariants/violation.ts";

/** A condition that a scenario waits for. */
interface Wait {
  readonly holds: () => boolean;
  readonly deadlineUs: number;
  readonly what: string;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Waits in virtual time. */
export class Waits {
  readonly #scheduler: EventScheduler;
  #waits: Wait[] = [];

  constructor(scheduler: EventScheduler) {
    this.#scheduler = scheduler;
  }

  /** Resolves when `holds` returns true. Rejects after `ms`. */
  until(what: string, holds: () => boolean, ms: number): Promise<void> {
    const deadlineUs = this.#scheduler.nowUs + ms * 1000;
    this.#scheduler.at(deadlineUs, EventKind.script, undefined, () => undefined);
    return new Promise((resolve, reject) => {
      this.#waits.push({ holds, deadlineUs, what, resolve, reject });
    });
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#scheduler.after(ms * 1000, EventKind.script, undefined, resolve);
    });
  }

  /** Checks all conditions. Must be called after each event. */
  check(): void {
    if (this.#waits.length === 0) return;
    const { nowUs } = this.#scheduler;
    this.#waits = this.#waits.filter((wait) => {
      if (wait.holds()) {
        wait.resolve();
        return false;
      }
      if (nowUs < wait.deadlineUs) return true;
      wait.reject(new Violation("script", `waited in vain for: ${wait.what}`));
      return false;
    });
  }
}
