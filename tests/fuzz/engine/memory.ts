import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** The coverage and the new inputs of a long run need a few megabytes. */
const growthMax = 64 * 1024 * 1024;

/** Returns the memory that is still in use after a garbage collection. */
function keptBytes(): number {
  setFlagsFromString("--expose_gc");
  const collect = runInNewContext("gc") as () => void;
  // Some objects are freed only by the second collection.
  collect();
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** Finds parsers that leave memory behind. */
export class MemoryWatch {
  readonly #before: number = keptBytes();

  /** Returns a message if the inputs since the creation have left much memory behind. */
  fault(executions: number): string | undefined {
    const growth = keptBytes() - this.#before;
    if (growth < growthMax) return undefined;
    return `${executions} inputs have left ${(growth / 2 ** 20).toFixed(0)} MiB of memory behind`;
  }
}
