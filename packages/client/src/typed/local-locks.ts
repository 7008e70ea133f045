/** Lets the tasks of this process use a name one after the other, in the order in which they asked. */
import { AbortError } from "@quorate/base";
import { throwIfAborted } from "../signals.ts";

/** Ends a turn. Call it once. */
export type ReleaseLocalLock = () => void;

export class LocalLocks {
  /** The names in use, each with the tasks that wait for it. */
  readonly #waiting: Map<string, Set<() => void>> = new Map();

  /** Returns undefined if the name is in use. */
  tryTake(name: string): ReleaseLocalLock | undefined {
    if (this.#waiting.has(name)) return undefined;
    this.#waiting.set(name, new Set());
    return () => this.#pass(name);
  }

  /** @throws AbortError when the signal fires. */
  async take(name: string, signal: AbortSignal): Promise<ReleaseLocalLock> {
    throwIfAborted(signal);
    return (
      this.tryTake(name) ??
      (await new Promise((resolve, reject) => {
        const begin = (): void => {
          signal.removeEventListener("abort", onAbort);
          resolve(() => this.#pass(name));
        };
        const onAbort = (): void => {
          this.#waiting.get(name)?.delete(begin);
          reject(new AbortError("the caller aborted the call", { cause: signal.reason }));
        };
        signal.addEventListener("abort", onAbort, { once: true });
        this.#waiting.get(name)?.add(begin);
      }))
    );
  }

  #pass(name: string): void {
    const waiting = this.#waiting.get(name);
    const [next] = waiting ?? [];
    if (next === undefined) this.#waiting.delete(name);
    else if (waiting?.delete(next) === true) next();
  }
}
