/** Puts keys at a constant rate. */
import type { Client } from "@quorate/client";
import { pause } from "../../support/index.ts";

const value: Uint8Array = Buffer.alloc(256, "v");
/** Puts are sent in groups with this interval. */
const groupMs = 10;

/** Returns a key of 32 bytes, as everywhere in the benchmark. */
export function keyOf(prefix: string, i: number): Uint8Array {
  return Buffer.from(prefix + String(i).padStart(32 - prefix.length, "0"));
}

/**
 * Puts keys at a constant rate until `isOver`, even if responses are slow.
 *
 * @returns the latency of each put in milliseconds.
 */
export async function putAtRate(
  client: Client,
  { perSecond, keyAt, isOver }: { perSecond: number; keyAt: (i: number) => Uint8Array; isOver: (i: number) => boolean },
): Promise<number[]> {
  const startedMs = performance.now();
  const tookMs: number[] = [];
  const puts: Promise<void>[] = [];
  const put = async (i: number): Promise<void> => {
    const begunMs = performance.now();
    await client.put({ key: keyAt(i), value });
    tookMs.push(performance.now() - begunMs);
  };
  for (let i = 0; !isOver(i);) {
    const due = Math.floor(((performance.now() - startedMs) * perSecond) / 1000);
    while (i < due && !isOver(i)) puts.push(put(i++));
    await pause(groupMs);
  }
  await Promise.all(puts);
  return tookMs;
}

/** Returns the 99th percentile. */
export function p99(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.ceil(sorted.length * 0.99) - 1] ?? Number.NaN;
}
