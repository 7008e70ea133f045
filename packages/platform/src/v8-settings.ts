/**
 * Settings of V8 for a process that only runs a member, a proxy or a backup agent. V8 reads these each time it needs them. Most
 * others cannot change once it runs, and some then crash it.
 */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { returnFreeMemory } from "./free-memory.ts";
import { limitGarbage } from "./garbage-limit.ts";
import { watchLoad } from "./load-level.ts";
import { collectPassingBytes } from "./passing-bytes.ts";
import { residentBytes } from "./process-facts.ts";

const mib = 1024 ** 2;
const roomyBytes = 1024 * mib;
/** Buffers count against the limit of the small heap. By default, they would cause a full collection every 20 MB. */
const roomyGrowthPercent = 200;
/**
 * With a small heap, that growth still leaves little room for the buffers of large values. So it may grow more. This costs
 * little memory, because V8 starts a full collection after 64 MB of new buffers in any case.
 */
const smallHeap = { bytesMax: 40 * mib, growthPercent: 500 } as const;
const lightGrowthPercent = 30;
/** A larger heap takes so long to mark that even rare collections count. */
const lightHeapBytesMax = 64 * mib;
/** What Node allows on a large machine. The young generation takes up to three times the size of a semi-space. */
const semiSpaceBytesMax = 64 * mib;
const lightSemiSpaceBytes = 4 * mib;

/**
 * Node sizes its young generation for the machine or the container, and knows nothing of `--memory-limit`.
 *
 * @returns the size up to which a semi-space may grow.
 */
export function semiSpaceBound(memoryLimitBytes: number, isBusy: boolean): number {
  const bytes = memoryLimitBytes / 64;
  if (!isBusy) return Math.min(bytes, lightSemiSpaceBytes);
  return bytes >= semiSpaceBytesMax ? Number.POSITIVE_INFINITY : bytes;
}

/**
 * Only the factor of growth can still change. V8 resizes the space when it collects garbage, under a flood several
 * times in 100 ms. It also shrinks the space in quiet times, so the check never ends.
 */
function semiSpaceFactor(bytesMax: number): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  const bytes = space === undefined ? 0 : space.space_used_size + space.space_available_size;
  return 2 * bytes <= bytesMax ? 2 : 1;
}

export interface HeapFacts {
  readonly limitBytes: number;
  readonly isBusy: boolean;
  readonly residentBytes: number | undefined;
  readonly heapBytes: number;
}

/**
 * Returns how much the heap may grow until the next full collection. 0 leaves it to V8. A busy process with a small limit
 * collects as rarely as with a large one while it has memory to spare.
 */
export function heapGrowthPercent({ limitBytes, isBusy, residentBytes, heapBytes }: HeapFacts): number {
  if (!isBusy && heapBytes <= lightHeapBytesMax) return lightGrowthPercent;
  if (limitBytes >= roomyBytes) return heapBytes <= smallHeap.bytesMax ? smallHeap.growthPercent : roomyGrowthPercent;
  if (residentBytes === undefined) return 0;
  const grownBytes = residentBytes + (heapBytes * roomyGrowthPercent) / 100;
  return grownBytes <= limitBytes * 0.7 ? roomyGrowthPercent : 0;
}

/** Returns a function that changes a setting of V8, unless the operator has given an option that matches `taken`. */
function setting(name: string, taken: RegExp): (value: number) => void {
  if ([...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].some((option) => taken.test(option)))
    return () => undefined;
  let current: number | undefined;
  return (value) => {
    if (value !== current) setFlagsFromString(`--${name}=${value}`);
    current = value;
  };
}

function adaptToLoad(limitBytes: number): void {
  const setFactor = setting("semi-space-growth-factor", /semi.space/);
  const setGrowth = setting("heap-growing-percent", /heap.growing/);
  let isLight = true;
  watchLoad(({ isYoungBusy, isOldBusy }) => {
    isLight = !isYoungBusy && !isOldBusy;
    setFactor(semiSpaceFactor(semiSpaceBound(limitBytes, isYoungBusy)));
    const heapBytes = getHeapStatistics().used_heap_size;
    setGrowth(heapGrowthPercent({ limitBytes, isBusy: isOldBusy, residentBytes: residentBytes(), heapBytes }));
  });
  returnFreeMemory(() => isLight);
}

/** Defined during `delayV8Settings`. */
let delayed: { memoryLimitBytes?: number } | undefined;

export function tuneV8(memoryLimitBytes: number): void {
  collectPassingBytes();
  if (delayed !== undefined) {
    delayed.memoryLimitBytes = memoryLimitBytes;
    return;
  }
  adaptToLoad(memoryLimitBytes);
  limitGarbage(memoryLimitBytes);
}

/** Lets `tuneV8` take effect only after `ms`, and calls `before` just before that. It does not keep the process alive. */
export function delayV8Settings(ms: number, before: () => void): void {
  delayed = {};
  setTimeout(() => {
    before();
    const bytes = delayed?.memoryLimitBytes;
    delayed = undefined;
    if (bytes !== undefined) tuneV8(bytes);
  }, ms).unref();
}

/** Keeps the young generation at its present size. On a large machine, Node lets it grow to over 100 MB. */
export function limitYoungGeneration(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
}
