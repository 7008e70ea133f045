import type { StreamCall } from "@quorate/base";

/** Resolves when a stream takes messages again, or when the signal fires. */
export function whenDrained(stream: StreamCall, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      signal.removeEventListener("abort", end);
      resolve();
    };
    stream.onDrain(end);
    signal.addEventListener("abort", end);
  });
}
