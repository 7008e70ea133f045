/** Puts all clocks and timers that the client reads on one virtual clock. */
import { SeededRandom, type Timer } from "@quorate/base";
import type { VirtualClock } from "@quorate/base/testing";
import { realTimers } from "@quorate/grpc";

/** A timer in the shape of Node's. */
interface Handle {
  timer: Timer;
  keepsProcess: boolean;
  unref(): Handle;
}

const runMsMax = 600_000;

export class VirtualTime {
  readonly clock: VirtualClock;
  /** The timers that have neither fired nor been cancelled. */
  readonly timers: Set<Handle> = new Set();
  /** What `process.emitWarning` has received. */
  readonly warnings: unknown[] = [];
  /** Added to the wall clock, for example after a suspension of the machine. */
  wallOffsetMs = 0;
  /** Stands in for `Math.random`. */
  random: () => number;
  #interlude: (() => Promise<void>) | undefined;

  constructor(clock: VirtualClock) {
    const seeded = new SeededRandom(1);
    this.clock = clock;
    this.random = () => seeded.below(2 ** 32) / 2 ** 32;
  }

  /** Runs `body`. Time moves to the next timer whenever nothing else is left to do. */
  async run(body: () => Promise<void>): Promise<void> {
    const restore = this.#install();
    let isOver = false;
    const running = body().finally(() => {
      isOver = true;
    });
    running.catch(() => undefined);
    try {
      while (!isOver) {
        await this.clock.runUntil(() => isOver || this.#interlude !== undefined, "the end of the test", runMsMax);
        await this.#interlude?.();
      }
      await running;
    } finally {
      restore();
    }
  }

  /** Runs a step that moves the clock by itself. */
  yieldTo<T>(step: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#interlude = () => {
        this.#interlude = undefined;
        return step().then(resolve, reject);
      };
    });
  }

  #start(fire: () => void, ms: number, repeats: boolean): Handle {
    const onDue = (): void => {
      if (repeats) handle.timer = this.clock.startTimer(ms, onDue);
      else this.timers.delete(handle);
      fire();
    };
    const handle: Handle = {
      timer: this.clock.startTimer(ms, onDue),
      keepsProcess: true,
      unref: () => Object.assign(handle, { keepsProcess: false }),
    };
    this.timers.add(handle);
    return handle;
  }

  #install(): () => void {
    const clear = (handle: Handle): void => {
      handle.timer.cancel();
      this.timers.delete(handle);
    };
    const timers = {
      setTimeout: (fire: () => void, ms: number) => this.#start(fire, ms, false),
      setInterval: (fire: () => void, ms: number) => this.#start(fire, ms, true),
      clearTimeout: clear,
      clearInterval: clear,
      performance: { now: () => this.clock.nowMs() },
    };
    const restores = [
      replace(globalThis, timers),
      replace(realTimers, timers),
      replace(Date, { now: () => this.clock.wallMs() + this.wallOffsetMs }),
      replace(Math, { random: () => this.random() }),
      replace(process, { emitWarning: (warning: unknown) => this.warnings.push(warning) }),
    ];
    return () => {
      for (const restore of restores) restore();
    };
  }
}

function replace(target: object, values: object): () => void {
  const before = Object.fromEntries(Object.keys(values).map((name) => [name, Reflect.get(target, name) as unknown]));
  Object.assign(target, values);
  return () => void Object.assign(target, before);
}
