import { InvariantError } from "@quorate/base";

/** Throws `cause` again if it is a bug in Quorate, so that it is not treated as a network error. */
export function rethrowBug(cause: unknown): void {
  if (cause instanceof InvariantError) throw cause;
}

/** Throws `cause` where nothing catches it. */
export function throwUncaught(cause: unknown): void {
  process.nextTick(() => {
    throw cause instanceof Error ? cause : new Error(String(cause));
  });
}

/** Runs `work` without waiting for it. It must handle all expected errors. Any other error ends the process. */
export function inBackground(work: Promise<void>): void {
  work.catch(throwUncaught);
}
