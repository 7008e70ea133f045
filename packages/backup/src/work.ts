/** What long operations share. */
import { setTimeout } from "node:timers/promises";

export interface LongTask {
  readonly signal: AbortSignal;
  readonly onProgress: (step: string, done: number, all: number, unit: "bytes" | "items") => void;
}

/** Also resolves when the signal fires. */
export const pause = (ms: number, signal?: AbortSignal): Promise<void> =>
  setTimeout(Math.max(0, ms), undefined, { signal }).catch(() => undefined);
