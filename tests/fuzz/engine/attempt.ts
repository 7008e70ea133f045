import { getHeapStatistics } from "node:v8";
import type { Target } from "./target.ts";

/** Why an input is a finding. Two findings with the same `place` have the same cause. */
export interface Failure {
  readonly place: string;
  readonly text: string;
}

const fixedMs = 50;
const fixedBytes = 48 * 1024 * 1024;
const memoryPerByte = 4096;
/**
 * An input is too slow only if it is slow each time. The CPU time of the process includes the threads that collect garbage
 * and compile, and these are busy during the first runs of new code.
 */
const repetitions = 30;

function usedMemory(): number {
  const { used_heap_size: heap, external_memory: external } = getHeapStatistics();
  return heap + external;
}

/** Returns the CPU time of this process. It does not grow while other processes run. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

export interface AttemptOptions {
  /** Whether a slow input is a finding. That depends on the machine, so tests turn it off. Default: true. */
  readonly limitsTime?: boolean;
}

/** Runs one input. Returns undefined if all is well. */
export async function attempt(
  target: Target,
  input: Uint8Array,
  { limitsTime = true }: AttemptOptions = {},
): Promise<Failure | undefined> {
  const msMax = limitsTime
    ? fixedMs + (input.length * (target.microsecondsPerByte ?? 3)) / 1000
    : Number.POSITIVE_INFINITY;
  const bytesMax = fixedBytes + input.length * memoryPerByte;
  let leastMs = Number.POSITIVE_INFINITY;
  let leastBytes = Number.POSITIVE_INFINITY;
  for (let i = 0; i < repetitions; i++) {
    const bytes = usedMemory();
    // The time of the first run may include that of other processes. But it is read without a system call.
    const nowMs = i === 0 ? (): number => performance.now() : cpuMs;
    const startedMs = nowMs();
    try {
      const later = target.run(input.slice());
      if (later !== undefined) await later;
    } catch (error) {
      return failureOf(error);
    }
    leastMs = Math.min(leastMs, nowMs() - startedMs);
    leastBytes = Math.min(leastBytes, usedMemory() - bytes);
    if (leastMs <= msMax && leastBytes <= bytesMax) return undefined;
  }
  if (leastMs > msMax) {
    const text = `${input.length} bytes took ${leastMs.toFixed(0)} ms of CPU time, and at most ${msMax.toFixed(0)} ms are allowed`;
    return { place: "slow", text };
  }
  return { place: "memory", text: `${input.length} bytes used ${(leastBytes / 2 ** 20).toFixed(0)} MiB of memory` };
}

function failureOf(error: unknown): Failure {
  if (!(error instanceof Error)) return { place: String(error), text: String(error) };
  const frames = (error.stack ?? "").split("\n").filter((line) => /^\s+at /.test(line));
  const frame = frames.find((line) => /packages\//.test(line)) ?? frames[0] ?? "";
  const message = error.message.split("\n", 1)[0] ?? "";
  const place = `${error.name} ${message.replaceAll(/\d+/g, "0")} ${frame.trim()}`;
  return { place, text: `${error.name}: ${error.message}\n${frames.slice(0, 8).join("\n")}` };
}
