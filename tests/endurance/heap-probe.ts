/** Asks another process of Node how much of its memory survives a full garbage collection. */
import { type Program, waitFor } from "../support/index.ts";

/** V8 frees the dead buffers in the background, so the answer waits a moment for their size. */
const source = `process.on("SIGUSR2", () => {
  gc();
  const { heapUsed } = process.memoryUsage();
  setTimeout(() => console.error("collected:", Date.now(), heapUsed + " " + process.memoryUsage().arrayBuffers), 50);
});`;

/** The options of Node for that process. */
export const heapProbe: readonly string[] = [
  "--expose-gc",
  `--import=data:text/javascript,${encodeURIComponent(source)}`,
];

export async function liveMemoryOf(program: Program): Promise<{ heapBytes: number; bufferBytes: number }> {
  const lastAnswer = (): string | undefined => program.output.match(/collected: .*\n/g)?.at(-1);
  const before = lastAnswer();
  program.signal("SIGUSR2");
  const answer = await waitFor(`the heap of ${program.name}`, () => lastAnswer() !== before && lastAnswer());
  const [heapBytes, bufferBytes] = answer.split(" ").slice(-2).map(Number) as [number, number];
  return { heapBytes, bufferBytes };
}
