/**
 * Keeps garbage from taking a process above its memory limit.
 *
 * V8 begins a full collection after 64 MB of new buffers, and marks the heap in small steps while the program goes on.
 * With thousands of connections or watches that takes so long that a flood leaves another 100 MB of dead buffers
 * meanwhile. No budget counts them, and `malloc` keeps their pages afterwards. An earlier start does not help, because the
 * marking is no faster. So near its limit, the process stops for the collection, which also holds the flood back.
 *
 * The price is high: after a forced collection, V8 keeps starting its own ones more often, and large puts need half as
 * much CPU again. So a process with a small heap never pauses.
 */
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { collectGarbage } from "./collector.ts";
import { isFullCollection } from "./load-level.ts";
import { anonymousBytes } from "./process-facts.ts";

/** With this much free memory, or with this part of a small limit, the process has room for the garbage that V8 leaves. */
const roomyBytes = 128 * 1024 ** 2;
const roomyPart = 3 / 8;
/** Garbage may take this part of the limit, so that some work is done between two collections. */
const garbagePart = 1 / 32;
/** V8 marks a smaller heap in time. A member with few clients has about 22 MiB, because its keys are outside the heap. */
const heapBytesMin = 30 * 1024 ** 2;
/** With a larger heap, the pause could cause an election. */
const heapBytesMax = 192 * 1024 ** 2;

export interface MemoryFacts {
  readonly limitBytes: number;
  /** The memory that the kernel cannot drop. */
  readonly usedBytes: number;
  /** The heap after the last full collection. */
  readonly heapBytes: number;
  /** By how much the heap and the buffers exceed their lowest size since the last pause. */
  readonly grownBytes: number;
}

const mayPause = ({ limitBytes, usedBytes, heapBytes }: Omit<MemoryFacts, "grownBytes">): boolean =>
  limitBytes - usedBytes <= Math.min(roomyBytes, limitBytes * roomyPart) &&
  heapBytes >= heapBytesMin &&
  heapBytes <= heapBytesMax;

/** Tells whether the process must pause for a full collection. */
export const isCollectionDue = (facts: MemoryFacts): boolean =>
  mayPause(facts) && facts.grownBytes > facts.limitBytes * garbagePart;

function allocated(): { readonly heapBytes: number; readonly bytes: number } {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return { heapBytes: used_heap_size, bytes: used_heap_size + external_memory };
}

/**
 * Reads the used memory after each collection of V8. Large buffers cause few of those, so near the limit, it also
 * counts the garbage in each turn of the event loop.
 */
export function limitGarbage(limitBytes: number): void {
  let lowestBytes = allocated().bytes;
  let facts = { limitBytes, usedBytes: 0, heapBytes: allocated().heapBytes };
  let nextTurn: NodeJS.Immediate | undefined;
  const check = (): void => {
    const { bytes } = allocated();
    lowestBytes = Math.min(lowestBytes, bytes);
    if (isCollectionDue({ ...facts, grownBytes: bytes - lowestBytes })) {
      collectGarbage("major");
      // Another thread frees the dead buffers. The next collection waits for it.
      collectGarbage("minor");
      lowestBytes = allocated().bytes;
    }
    clearImmediate(nextTurn);
    // Without a reference, it does not wake an idle process.
    nextTurn = mayPause(facts) ? setImmediate(check).unref() : undefined;
  };
  new PerformanceObserver((list) => {
    const heapBytes = list.getEntries().some(isFullCollection) ? allocated().heapBytes : facts.heapBytes;
    facts = { limitBytes, usedBytes: anonymousBytes() ?? 0, heapBytes };
    check();
  }).observe({ type: "gc" });
}
